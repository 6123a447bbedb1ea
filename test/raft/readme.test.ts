/*
 * Checks that all interaction files, tests, scenarios and planted bugs in this folder's README exist.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { scenarioNamed } from "../../scenarios/catalog/index.ts";
import { smallScenarios } from "../../scenarios/catalog/small/index.ts";
import { root } from "../tidy/sources.ts";

const here = join(root, "test", "raft");
const readme = readFileSync(join(here, "README.md"), "utf8");
const rows = readme.split("\n").filter((line) => /^\| (?!rule|input|-)/.test(line));

const isThere = (name: string): boolean =>
  name.endsWith(".txt")
    ? ["raft", "storage"].some((folder) => existsSync(join(root, "test", folder, "testdata", name)))
    : name.endsWith(".ts")
      ? existsSync(join(here, name))
      : scenarioNamed(name) !== undefined || smallScenarios.some((small) => small.name === name);

test("all tests and planted bugs in the tables exist", () => {
  expect(rows.length).toBeGreaterThan(40);
  for (const row of rows) {
    const [, , evidence = "", planted = ""] = row.split("|");
    const names = [...evidence.matchAll(/`([^`]+)`/g)].map(([, name = ""]) => name);
    expect(names.length, row).toBeGreaterThan(0);
    for (const name of names) expect(isThere(name), name).toBe(true);
    for (const [, bug = ""] of planted.matchAll(/`([^`]+)`/g)) {
      expect(existsSync(join(root, "test", "planted", `${bug}.change`)), bug).toBe(true);
    }
  }
});

test("each quoted test name is in the file before it", () => {
  let quoted = 0;
  for (const row of rows) {
    for (const [, file = "", titles = ""] of row.matchAll(/`([^`]+\.ts)`((?:,? "[^"]+")+)/g)) {
      const source = readFileSync(join(here, file), "utf8");
      for (const [, title = ""] of titles.matchAll(/"([^"]+)"/g)) {
        quoted += 1;
        expect(source.includes(`"${title}"`), `${file}: ${title}`).toBe(true);
      }
    }
  }
  expect(quoted).toBeGreaterThan(20);
});
