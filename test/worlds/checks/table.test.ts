/*
 * A new row of the table of checks needs subjects.
 */
import { expect, test } from "vitest";
import { rowNames, subjects } from "./matrix.ts";

test("each row has subjects", () => {
  expect(Object.keys(subjects).sort()).toEqual(rowNames.toSorted());
});
