/*
 * Tests all rows of subjects.ts except the stores with the real commands.
 */
import { testInEachWay } from "./each-way.ts";

testInEachWay(({ kind }) => kind !== "store");
