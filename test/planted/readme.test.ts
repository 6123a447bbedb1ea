/*
 * Keeps the table of bugs in README.md equal to the `*.change` files. `npx vitest run test/planted/readme.test.ts -u`
 * writes the table again.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { bugsFolder, type PlantedBug, readBugs } from "../../sim/campaign/bugs/planted-bugs.ts";

const readmePath = join(bugsFolder, "README.md");
const readme = readFileSync(readmePath, "utf8");

/** The folder of the first file that a bug changes. */
const folderOf = ({ change }: PlantedBug): string => change.replacements[0]?.path.replace(/\/[^/]+$/, "") ?? "";

const rowOf = (bug: PlantedBug): string => `| ${folderOf(bug)} | ${bug.description} | \`${bug.name}\` |\n`;

test("the README lists every planted bug with its description, by folder", async () => {
  const header = "| folder | what the bug does | name |\n|---|---|---|\n";
  const start = readme.indexOf(header) + header.length;
  expect(start, "the README has the table's header").toBeGreaterThan(header.length);
  const rows = readBugs()
    .toSorted((a, b) => Number(folderOf(a) > folderOf(b)) - Number(folderOf(a) < folderOf(b)))
    .map(rowOf);
  const end = readme.indexOf("\n\n", start) + 1;
  await expect(readme.slice(0, start) + rows.join("") + readme.slice(end)).toMatchFileSnapshot(readmePath);
});
