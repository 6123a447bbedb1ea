/*
 * Searches, drills and endless loops of nodes with `inProcess`, and the steps of their guide.
 */

import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { commandFile } from "../../../../reports/host/bundles.ts";
import { runScenario } from "../../../../sim.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { root } from "../../../tidy/sources.ts";
import { expectVerdict, file } from "./relay-runs.ts";

const raft = join(root, "test/planted/ts-raft/kv.mts");

function expectExit(cwd: string, words: readonly string[], code: number, pattern: RegExp): void {
  const { status, stdout, stderr } = spawnSync(process.execPath, words, { cwd, encoding: "utf8" });
  expect({ status, output: stdout + stderr }).toEqual({ status: code, output: expect.stringMatching(pattern) });
}

test.each([
  ["crash", "violated", /relay-server.mjs:10:.*TypeError/],
  ["late", "unknown", /has changed Map.prototype.shared/],
  ["ticks", "violated", /n1 exceeds the budget .*nextTick/],
  ["frames", "violated", /n1 exceeds the budget/],
  ["output", "violated", /n1 exceeds the budget .*"again"/],
  ["loop", "unknown", /n1 computes for 10 s.*for a debugger, run: (npx )?faultline replay \S+\/plan.json --debug/s],
  ["handler", "unknown", /n1 computes for 10 s/],
])("the mode %s is %s", expectVerdict);

test("runScenario finds and shrinks the stale read of a Raft", async () => {
  const runs = await runScenario("store-faults", { target: `${raft}:bug=read`, seeds: 30, out: temporaryFolder() });
  expect(runs.at(-1)?.failure).toMatch(/stale read.*shrunk +from \d{3} to \d\d? parts/s);
});

test("a search shrinks a result of a wrong type, and its plan replays", () => {
  const cwd = temporaryFolder();
  const search = ["sim", "--target", `${file}:mode=late-number`, "--search-runs", "1", "--drills", "0", "--out", "out"];
  expectExit(cwd, [commandFile, ...search], 1, /violates result-types.*shrunk +from \d+ to \d parts/s);
  const [shrunk = ""] = readdirSync(cwd, { recursive: true, encoding: "utf8" }).filter((it) =>
    it.endsWith("shrunk.json"),
  );
  expectExit(cwd, [commandFile, "replay", shrunk], 1, /violates result-types.*it returned 7/);
});

test("a replay names a changed file that a node has loaded by a computed name", () => {
  const cwd = temporaryFolder({
    "package.json": "{}",
    "store.mjs": readFileSync(file, "utf8"),
    "relay-server.mjs": `await import(["./plugin", "mjs"].join(".")); await import(${JSON.stringify(file.replace("relay.", "relay-server."))});`,
    "plugin.mjs": "console.log(1);",
    "short.ts": `import { at, scenario } from "faultline";
      export default scenario({ name: "short", durationMs: 300, faults: [at(290).powerLoss("n1")] });`,
  });
  const run = ["sim", "--from", "./short.ts", "--target", "./store.mjs:mode=unsynced", "--no-shrink", "--drills", "0"];
  expectExit(cwd, [commandFile, ...run, "--seeds", "1", "--out", "out"], 1, /violated/);
  const plan = readdirSync(cwd, { recursive: true, encoding: "utf8" }).find((it) => it.endsWith("plan.json")) ?? "";
  writeFileSync(join(cwd, "plugin.mjs"), "console.log(22);");
  expectExit(cwd, [commandFile, "replay", plan], 1, /plugin.mjs has changed since/);
});

test("the correct Raft holds and repeats, in a Node without addons", () => {
  const words = ["--no-addons", commandFile, "sim", "--target", raft, "--search-runs", "12", "--verify"];
  expectExit(temporaryFolder(), words, 0, /^holds +12 runs/m);
});

test("a correct Raft that changes its voters keeps the promise raft", () => {
  const cwd = temporaryFolder();
  const target = `${join(root, "test/planted/ts-raft-members/store.ts")}:counter=${join(cwd, "changes")}`;
  expectExit(
    cwd,
    [commandFile, "sim", "--target", target, "--search-runs", "6"],
    0,
    /^checked .*\braft\b.*^holds +6 runs/ms,
  );
  expect(new Set(readFileSync(join(cwd, "changes"), "utf8").split("\n")).size).toBeGreaterThan(20);
});

test("the example of init fails in vitest, and holds in both worlds after its repair", () => {
  // vitest would transform a linked package as if it were a part of the project.
  const cwd = temporaryFolder({
    "vitest.config.mjs": "export default { test: { server: { deps: { external: [/\\.js$/] } } } };",
  });
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync(root, join(cwd, "node_modules/faultline"));
  for (const name of ["vitest", "fast-check"])
    symlinkSync(join(root, "node_modules", name), join(cwd, "node_modules", name));
  const edit = (name: string, before: string, after: string): void => {
    const path = join(cwd, "register", name);
    writeFileSync(path, readFileSync(path, "utf8").replace(before, after));
  };
  const vitest = ["node_modules/vitest/vitest.mjs", "run"];
  const search = [commandFile, "sim", "--target", "./register/kv.ts", "--search-runs", "12", "--no-shrink"];
  expectExit(cwd, [commandFile, "init", "--in-process", "register"], 0, /kv.test.ts/);
  edit("kv.test.ts", "numRuns:", "seed: 1, numRuns:");
  expectExit(cwd, vitest, 1, /failure {2}stale read.*shrunk +from \d+ to \d\d? parts/s);
  edit("server.ts", ".catch(() => load(key).value)", "");
  expectExit(cwd, vitest, 0, /1 passed/);
  expectExit(cwd, search, 0, /^holds/m);
  expectExit(cwd, [commandFile, "drill", "rolling-restart", "--target", "./register/kv.ts"], 0, /^holds/m);
  edit("server.ts", "    fs.fsyncSync(folder);", "");
  expectExit(cwd, search, 1, /an acknowledged write was lost/);
});
