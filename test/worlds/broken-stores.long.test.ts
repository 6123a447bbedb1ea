/*
 * Tests the broken stores of subjects.ts with the real commands.
 */
import { testBrokenRows } from "./each-way.ts";

testBrokenRows(({ kind }) => kind === "store");
