/*
 * Correct cores get no false alarm in a long search.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { builtProgram, withCertificates } from "../../../kit/build.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

const runs = 10_000;
const options = { timeout: 30 * 60_000 };

function expectHolds(cwd: string, target: string): void {
  const words = ["sim", "--search-runs", String(runs), "--no-keep-going", "--json", "--target", target];
  const { stdout, stderr } = spawnSync(process.execPath, [builtProgram, ...words], {
    ...options,
    cwd,
    encoding: "utf8",
    maxBuffer: Infinity,
  });
  const { command } = JSON.parse(stdout.trim().split("\n").at(-1) ?? "");
  expect(command, stderr).toMatchObject({ verdict: "holds", runs });
}

test("Viewstamped Replication holds", options, () => {
  expectHolds(temporaryFolder(), join(import.meta.dirname, "../../../planted/viewstamped/store.ts"));
});

test("the repaired example holds", options, () => {
  const cwd = temporaryFolder();
  execFileSync(process.execPath, [builtProgram, "init", "--core", "paxos"], { cwd });
  const core = join(cwd, "paxos/core.ts");
  writeFileSync(core, readFileSync(core, "utf8").replace("last.sequence ===", "last.sequence >="));
  expectHolds(cwd, "./paxos/messages.ts");
});

test("the proposer of gryadka holds", options, () => {
  const cwd = temporaryFolder({ "package.json": "{}" });
  copyFileSync(join(import.meta.dirname, "gryadka-core.mjs"), join(cwd, "gryadka-core.mjs"));
  execFileSync("npm", ["install", "--ignore-scripts", "--no-audit", "gryadka@1.61.8"], {
    cwd,
    env: withCertificates(),
  });
  expectHolds(cwd, "./gryadka-core.mjs");
});
