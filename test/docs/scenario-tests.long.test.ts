/*
 * Runs the manual's tests of scenarios with vitest, in a project that has the built package.
 */
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { toHold } from "../../check.ts";
import { at, scenario } from "../../index.ts";
import { runScenario } from "../../sim.ts";
import { examples } from "../chaos/package/examples.ts";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { root } from "../tidy/sources.ts";

expect.extend({ toHold });

test("the examples of runScenario pass, and the drill makes its three faults", async () => {
  const own = examples.filter(({ code }) => code.includes("runScenario("));
  const cwd = temporaryFolder(Object.fromEntries(own.map(({ file, code }) => [file, code])));
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync(root, join(cwd, "node_modules/faultline"));
  for (const name of ["vitest", "fast-check"])
    symlinkSync(join(root, "node_modules", name), join(cwd, "node_modules", name));
  // vitest would transform a linked package as if it were a part of the project.
  writeFileSync(
    join(cwd, "vitest.config.mjs"),
    "export default { test: { server: { deps: { external: [/\\.js$/] } } } };",
  );
  const words = [
    "node_modules/vitest/vitest.mjs",
    "run",
    "--reporter=json",
    "--outputFile=tests.json",
    "--maxWorkers=1",
  ];
  const { stderr } = await promisify(execFile)(process.execPath, words, { cwd });
  expect(JSON.parse(readFileSync(join(cwd, "tests.json"), "utf8"))).toMatchObject({ numPassedTests: 3, success: true });
  expect(stderr).not.toContain("warning");
  const { faultCounts } = JSON.parse(
    readFileSync(join(cwd, "reports/out/kill-partition-restore-1-faultline/verdict.json"), "utf8"),
  );
  expect(faultCounts).toMatchObject({ kill: 1, partition: 1, restoreDisk: 1 });
});

test("a failed simulation ends the seeds, and toHold names its page and its plan", async () => {
  const faults = ["n1", "n2", "n3"].flatMap((node) => [at(2_000).copyDisk(node, node), at(6_000).restoreDisk(node)]);
  const runs = await runScenario(scenario({ name: "all-stale", faults, durationMs: 8_000 }), {
    seeds: 3,
    out: temporaryFolder({}),
  });
  expect(runs).not.toHold();
  expect(runs).toHaveLength(1);
  const report = runs[0]?.report ?? "";
  for (const path of [report, join(report, "../plan.json")]) {
    expect(existsSync(path)).toBe(true);
    expect(() => expect(runs).toHold()).toThrow(path);
  }
});
