/*
 * A project loads as Node or its own build loads it, and each start has fresh modules.
 */

import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { compileNode } from "../../../../reports/load/compile-node.ts";
import { nodeScriptOf } from "../../../../sim/targets/store/node-modules.ts";
import { nodePrograms, runLone } from "./lone.ts";
import type { LoneResult } from "./lone-runner.ts";
import { compiledProjects, type Files, plainProjects, withMigration, withoutCompiler } from "./projects.ts";

const root = realpathSync(mkdtempSync(join(tmpdir(), "faultline-loading-")));
afterAll(() => rmSync(root, { recursive: true }));

/** Returns the path of its main file. */
function written(files: Files): string {
  const folder = mkdtempSync(join(root, "project-"));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    if (text.startsWith("-> ")) symlinkSync(text.slice(3), join(folder, name));
    else writeFileSync(join(folder, name), text);
  }
  return join(folder, Object.keys(files).find((name) => basename(name).startsWith("main")) ?? "");
}

const linesOf = (node: string, file: string) => spawnSync(node, [file], { encoding: "utf8" }).stdout.trim().split("\n");

async function compiled(file: string): Promise<string> {
  const [code, path] = [await compileNode(file), `${file}.compiled.mjs`];
  if (code !== undefined) writeFileSync(path, code);
  return code === undefined ? file : path;
}

const plain = Object.entries(plainProjects).map(([name, files]) => ({ name, file: written(files) }));
const typed = Object.entries(compiledProjects).map(([name, [files, ...lines]]) => ({
  name,
  file: written(files),
  lines,
}));
const migration = {
  name: "a migration in TypeScript",
  file: written(withMigration),
  lines: ["[ 'at Module.up (first.ts:2:46)' ]"],
};
const frozen = written({ "main.cjs": "Object.freeze(Object.prototype);" });

describe.each(nodePrograms)("%s", (node) => {
  const files = [frozen, ...[...plain, ...typed, migration].map(({ file }) => file)];
  let results: readonly LoneResult[] = [];
  beforeAll(async () => {
    results = await runLone(
      node,
      files.map((file) => ({ file, starts: 2 })),
    );
  });
  const expectTwice = (file: string, lines: readonly string[]): void =>
    expect(results[files.indexOf(file)]).toEqual({ lines: [...lines, ...lines], code: 0, digest: expect.any(String) });

  test.each(plain)("$name", ({ file }) => expectTwice(file, linesOf(node, file)));

  test.each([...typed, migration])("$name", ({ file, lines }) => expectTwice(file, lines));

  test("a node cannot freeze a shared object", () => {
    expect(results[0]?.obstacle).toContain("locks Object.prototype for all nodes at main.cjs:1:8");
  });
});

test.each(typed)("in a real process, $name", async ({ file, lines }) => {
  expect(linesOf(process.execPath, await compiled(file))).toEqual(lines);
});

test("a real process gets no second instance of a file", async () => {
  const { stderr } = spawnSync(process.execPath, [await compiled(written(withMigration))], { encoding: "utf8" });
  expect(stderr).toMatch(/tables.ts is loaded by a computed name.*dist\/main.js/);
});

describe.each([nodeScriptOf, compileNode])("%o", (compile) => {
  test.each<[Files, RegExp]>([
    [withoutCompiler, /main.ts needs the metadata of its decorators.*dist\/main.js/],
    [
      { "main.ts": "", "tsconfig.json": '{ "compilerOptions": { "plugins": [{ "transform": "typia" }] } }' },
      /tsconfig.json has a plugin that changes the compiled code.*dist\/main.js/,
    ],
    [{ "main.ts": 'import "not-installed";' }, /not-installed is not installed; run: npm install/],
    [{ "main.ts": 'import "./broken";', "broken.js": "\nlet let;" }, /does not compile:\n.*broken.js:2:5/],
  ])("refuses project %#", async (files, message) => {
    await expect(compile(written(files))).rejects.toThrow(message);
  });
});
