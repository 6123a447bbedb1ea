/*
 * The pages of checks, faults and verdicts agree with the program. FAULTLINE_REWRITE=1 writes their tables again.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { list } from "../../sim/cli/index.ts";
import { printedBy } from "../kit/printed.ts";
import { root, sourceFiles } from "../tidy/sources.ts";
import { generatedPages, withTables } from "./generated-tables.ts";
import { labelMeanings } from "./labels.ts";

const pathOf = (page: string): string => join(root, "docs", page);
const read = (page: string): string => readFileSync(pathOf(page), "utf8");

test.each(generatedPages)("the tables of $page are up to date", ({ page, tables }) => {
  const expected = withTables(read(page), tables);
  if (process.env["FAULTLINE_REWRITE"] === "1") writeFileSync(pathOf(page), expected);
  expect(read(page), "run this test with FAULTLINE_REWRITE=1 to update the page").toBe(expected);
});

test.each(["checks", "faults"])("the manual has each line of faultline list %s", async (kind) => {
  const { stdout } = await printedBy(() => list([kind, "--json"]));
  const rows = stdout
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
  const text = generatedPages.map(({ page }) => read(page)).join("\n");
  // The manual has the aliases in a shorter form.
  const textOf = ({ name, meaning, of }: (typeof rows)[number]) =>
    of === "kinds" ? `\`${name}\`` : `| \`${name}\` | ${meaning} |`;
  expect(rows.filter((row) => !text.includes(textOf(row)))).toEqual([]);
});

test("the table of labels also has those that a source pads by itself", () => {
  const padded = sourceFiles(["scenarios", "sim", "chaos", "reports"])
    .flatMap(({ text }) => text.match(/(?<=[`"])(?=[a-z ]{9}[$a-z])[a-z]{3,7} {2,}(?=[$a-z])/g) ?? [])
    .flatMap((start) => (start.length === 9 ? start.trim() : []));
  expect(padded).toContain("note");
  expect(padded.filter((label) => !Object.hasOwn(labelMeanings, label))).toEqual([]);
});

test("an old table is replaced, and a table without a place is an error", () => {
  const page = (rows: string): string => `before\n<!-- generated: a -->\n\n${rows}\n<!-- end -->\nafter\n`;
  expect(withTables(page("old\n"), { a: "new\n" })).toBe(page("new\n"));
  expect(() => withTables(page("old\n"), { a: "new\n", b: "new\n" })).toThrow();
});
