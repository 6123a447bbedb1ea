/*
 * A later release of Node may add members to its modules, or change its private parts. Neither may give a wrong verdict.
 */

import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { builtProgram } from "../../../kit/build.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { nodePrograms, runLone } from "./lone.ts";
import type { LoneResult } from "./lone-runner.ts";
import { file } from "./relay-runs.ts";

const folder = mkdtempSync(join(tmpdir(), "faultline-script-"));
afterAll(() => rmSync(folder, { recursive: true }));
const escaped = join(folder, "escaped");

/** The function that a node calls, and the name in the refusal. */
const uses = [
  ['require("fs").lutimesSync', "the native fs.later"],
  ['require("fs").lchownSync', "the native fs.LaterJob"],
  ['require("fs").statfsSync', "the native fs.SavedJob.run"],
  ['require("fs").later', "fs.later"],
  ['require("fs").promises.later', "fs/promises.later"],
  ['require("events").later', "events.later"],
  ['require("util").types.later', "util/types.later"],
  ['require("util").tools.write', "util.tools"],
  ['new (require("zlib")._Hidden)().run', "zlib._Hidden"],
  ['require("zlib")._Hidden.now', "zlib._Hidden"],
  ["later", "later"],
  ["crypto.subtle.later", "crypto.subtle.later"],
] as const;
const sources = [
  ...uses.map(([call]) => `try { ${call}(${JSON.stringify(escaped)}); } catch {} console.log("goes on");`),
  'import("fs"); import("events"); import("util"); console.log(require("zlib").LATER_LEVEL, typeof later, __state__.level, Agent.level);',
];
const tasks = sources.map((source, at) => {
  writeFileSync(join(folder, `case-${at}.mts`), source);
  return { file: join(folder, `case-${at}.mts`) };
});

describe.each(nodePrograms)("%s with unknown members", (node) => {
  let results: readonly LoneResult[] = [];
  beforeAll(async () => {
    results = await runLone(node, tasks, { preload: join(import.meta.dirname, "later-node.mjs") });
  });

  test.each(uses.map(([call, name], at) => ({ call, name, at })))("$call is refused", ({ name, at }) => {
    expect(results[at]).toMatchObject({ lines: [], obstacle: expect.stringContaining(`lone uses ${name} at case-`) });
    expect(existsSync(escaped)).toBe(false);
  });

  test("a node that calls none of them runs, and finds the globals of preloaded packages", () => {
    expect(results.at(-1)).toEqual({ lines: ["7 function 1 2"], code: 0, digest: expect.any(String) });
  });
});

/** Runs the command on a Node that this source has changed in each thread. */
function faultlineAfter(change: string, ...words: string[]) {
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, "change.cjs"), change);
  const env = { ...process.env, NODE_OPTIONS: "--require ./change.cjs" };
  return spawnSync(process.execPath, [builtProgram, ...words], { cwd, env, encoding: "utf8" });
}

const withBinding = (name: string, members: string): string => `
  const { binding } = process;
  process.binding = (name) => (name === "${name}" ? { ...binding(name), ...${members} } : binding(name));`;
const changes = {
  "the files": withBinding("fs", "{ kUsePromises: undefined }"),
  "the TCP sockets": withBinding("stream_wrap", "{ streamBaseState: undefined }"),
  "the module node:http": 'delete require("http").OutgoingMessage.prototype._storeHeader;',
  "the function fetch": 'globalThis[Symbol.for("undici.globalDispatcher.99")] = {};',
  "the built-in modules": 'Object.defineProperty(require("stream"), "fixed", { value() {} });',
};
const search = ["sim", "--search-runs", "1", "--jobs", "1", "--target", file];

test.each(Object.entries(changes))("a change of %s ends a search with exit code 2", (part, change) => {
  const { status, stderr } = faultlineAfter(change, ...search);
  expect(stderr).toContain(`the simulator cannot control ${part} of Node ${process.version}: `);
  expect(stderr).toContain("Faultline is tested with Node 26");
  expect(status).toBe(2);
});

test("a native function that node:fs has saved cannot be refused, so no node runs", () => {
  const change = withBinding("natives", '{ "internal/fs/later": "const { rename } = binding;" }');
  expect(faultlineAfter(change, ...search)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining("node:fs has saved the native function rename"),
  });
});

test("a command that needs none of the changed parts runs", () => {
  const change = Object.values(changes).map((each) => `{ ${each} }`);
  expect(faultlineAfter(change.join("\n"), "sim", "steady", "--seed", "1")).toMatchObject({
    status: 0,
    stdout: expect.stringContaining("holds"),
  });
});
