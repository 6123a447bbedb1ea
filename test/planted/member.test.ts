/*
 * Keeps the planted bugs of the real member usable: each still fits the sources, and the changed files compile.
 */
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { productFolders, root } from "../tidy/sources.ts";
import { applyCodeChange } from "./command/code-change.ts";
import { bugsFolder, readBugs } from "./command/planted-bugs.ts";

const bugs = readBugs(join(bugsFolder, "member"));
const readSource = (path: string): string => readFileSync(join(root, path), "utf8");

test.each(bugs)("$name names its area and its effect, and changes only the member", ({ description, change }) => {
  expect(description).toMatch(/^[A-Z].*\.$/);
  expect(change.about).toMatch(/^Area: \S.*\nEffect: \S.*\.$/m);
  for (const [path, content] of applyCodeChange(change, readSource)) {
    expect(path).toMatch(/^chaos\/member\//);
    expect(content).not.toBe(readSource(path));
  }
});

test("the files of all planted bugs of the member compile", () => {
  expect(bugs.length).toBeGreaterThanOrEqual(20);
  mkdirSync(join(root, ".tsbuild"), { recursive: true });
  const copy = mkdtempSync(join(root, ".tsbuild", "planted-types-"));
  onTestFinished(() => rmSync(copy, { recursive: true }));
  const options = { recursive: true, filter: (path: string) => path !== join(root, "reports", "out") };
  for (const folder of productFolders) cpSync(join(root, folder), join(copy, folder), options);
  // Each changed file lies beside its original, so one run of the compiler checks all bugs.
  const files = bugs.flatMap(({ name, change }) =>
    [...applyCodeChange(change, readSource)].map(([path, content]) => {
      const file = path.replace(/\.ts$/, `.${name}.ts`);
      writeFileSync(join(copy, file), content);
      return file;
    }),
  );
  const compilerOptions = { types: ["node"], noEmit: true, composite: false, noUnusedLocals: false };
  const config = { extends: join(root, "tsconfig.base.json"), compilerOptions, files };
  writeFileSync(join(copy, "tsconfig.json"), JSON.stringify(config));
  const { stdout, status } = spawnSync(join(root, "node_modules/.bin/tsc"), ["-p", copy], { encoding: "utf8" });
  expect({ stdout, status }).toEqual({ stdout: "", status: 0 });
});
