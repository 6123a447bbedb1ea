import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { smallScenarioNamed } from "../../../scenarios/catalog/small/index.ts";
import { applyCodeChange, type CodeChange } from "../../planted/command/code-change.ts";
import { bugsFolder, readBugs } from "../../planted/command/planted-bugs.ts";
import { root } from "../../tidy/sources.ts";

const bugs = readBugs();
const readSource = (path: string): string => readFileSync(join(root, path), "utf8");

/** Applying throws when the code to replace is missing or ambiguous. */
function expectItChangesTheSources(change: CodeChange): void {
  for (const [path, content] of applyCodeChange(change, readSource)) {
    expect(path).toMatch(/^(?:core|chaos\/member)\//);
    expect(content).not.toBe(readSource(path));
  }
}

test("a source checkout contains the planted bugs", () => {
  expect(bugs.length).toBeGreaterThan(150);
});

test.each(bugs)("$name has a description and a reproduction, and changes the sources", (bug) => {
  expect(bug.description).toMatch(/^[A-Z].*\.$/);
  expect(bug.reproduction, "a line `Reproduction: PATH` names what fails with the bug").toBeDefined();
  expect(existsSync(join(root, bug.reproduction ?? "")), `${bug.reproduction} exists`).toBe(true);
  expectItChangesTheSources(bug.change);
});

test("every small scenario that a bug names exists, and the bug of Figure 8 names one", () => {
  const named = bugs.filter(({ smallScenario }) => smallScenario !== undefined);
  expect(named.length).toBeGreaterThan(4);
  for (const { smallScenario = "" } of named) expect(smallScenarioNamed(smallScenario), smallScenario).toBeDefined();
  expect(named.map(({ name }) => name)).toContain("earlier-terms-commit-by-count");
});

test.each(readBugs(join(bugsFolder, "legal")))("legal/$name says why it is legal, and changes the sources", (legal) => {
  expect(legal.change.about).toMatch(/^Legal: \S/m);
  expectItChangesTheSources(legal.change);
});
