/*
 * Keeps the table of bugs in README.md equal to the `*.change` files. `npx vitest run test/planted/readme.test.ts -u`
 * writes the table again; tags are kept, and a new bug gets the tag "–", to be replaced by hand.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { bugsFolder, type PlantedBug, readBugs } from "../../sim/campaign/bugs/planted-bugs.ts";

const readmePath = join(bugsFolder, "README.md");
const readme = readFileSync(readmePath, "utf8");
const tagOf = new Map(
  [...readme.matchAll(/^\| (\S+) \| .* \| `([\w-]+)` \| `[\w/.-]+` \|$/gm)].map((row) => [row[2], row[1]]),
);

function rowOf({ name, description, reproduction = "" }: PlantedBug): string {
  const file = reproduction
    .replace(/^test\/(?:planted\/)?/, "")
    .replace("/testdata/", "/")
    .replace(/\.\w+$/, "");
  return `| ${tagOf.get(name) ?? "–"} | ${description} | \`${name}\` | \`${file}\` |\n`;
}

test("the README lists every planted bug with its description and reproduction", async () => {
  const header = "| tag | what the bug does | name | reproduction |\n|---|---|---|---|\n";
  const start = readme.indexOf(header) + header.length;
  expect(start, "the README has the table's header").toBeGreaterThan(header.length);
  const order = [...tagOf.keys()];
  const placeOf = ({ name }: PlantedBug): number => (order.includes(name) ? order.indexOf(name) : order.length);
  const rows = readBugs()
    .toSorted((a, b) => placeOf(a) - placeOf(b))
    .map(rowOf);
  const end = readme.indexOf("\n\n", start) + 1;
  await expect(readme.slice(0, start) + rows.join("") + readme.slice(end)).toMatchFileSnapshot(readmePath);
});
