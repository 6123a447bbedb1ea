/*
 * A new row of the table of checks needs subjects, and a line in the manual.
 */
import { expect, test } from "vitest";
import { checkTable, nodeChecks } from "../../../scenarios/drive/checks/table.ts";
import { pages } from "../../tidy/pages.ts";
import { rowNames, subjects } from "./matrix.ts";

test("each row has subjects", () => {
  expect(Object.keys(subjects).sort()).toEqual(rowNames.toSorted());
});

test("the page of store files names each check of nodes, and each part of a check", () => {
  const page = pages.find(({ path }) => path === "chaos/drill/targets/store/README.md");
  const parts = checkTable.flatMap((row) => Object.keys(row.parts ?? {}));
  const names = [...nodeChecks.map(({ name }) => name), ...parts];
  expect(names.filter((name) => !page?.text.includes(`\`${name}\``))).toEqual([]);
});
