/*
 * Tests the stores of subjects.ts with the real commands.
 */
import { testInEachWay } from "./each-way.ts";

testInEachWay(({ kind }) => kind === "store");
