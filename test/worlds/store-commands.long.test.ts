/*
 * Tests the correct stores of subjects.ts with the real commands.
 */
import { testCorrectRows } from "./each-way.ts";

testCorrectRows(({ kind }) => kind === "store");
