/*
 * Tests all rows of subjects.ts except the stores with the real commands.
 */
import { testBrokenRows, testCorrectRows } from "./each-way.ts";

testBrokenRows(({ kind }) => kind !== "store");
testCorrectRows(({ kind }) => kind !== "store");
