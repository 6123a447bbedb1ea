/*
 * Every runbook on Faultline, and the ways in which a run ends early.
 */

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ownProgram } from "../../../chaos/cluster/own-program.ts";
import { seededRandom } from "../../../chaos/member/random.ts";
import { RunbookRun } from "../../../chaos/runbook/run.ts";
import { restoreSnapshot } from "../../../scenarios/catalog/runbooks/backup.ts";
import { runbooks } from "../../../scenarios/catalog/runbooks/index.ts";
import { loadPlan } from "../../../scenarios/catalog/runbooks/load.ts";
import type { Runbook } from "../../../scenarios/catalog/runbooks/runbook.ts";
import { ownMember } from "../../../scenarios/history/tested.ts";
import { passes, patience, runbookCommand } from "./command.ts";

const onFaultline = runbooks.filter(({ program }) => program !== "etcd");

test.for(onFaultline)("$name passes on Faultline", patience, ({ name }) => passes(name));

test.for(["new-cluster-config-file", "replace-member"])("%s passes with TLS", patience, (name) =>
  passes(name, "--tls"),
);

test("the checks detect a runbook that loses writes although all its answers are right", patience, async () => {
  const { directory } = runbookCommand();
  const runbook: Runbook = {
    ...restoreSnapshot,
    steps: (site) => restoreSnapshot.steps(site).filter(({ local }) => local?.type !== "stopLoad"),
  };
  const random = seededRandom("1");
  const run = await RunbookRun.open({
    tested: ownMember,
    ...{ runbook, random, plan: loadPlan(runbook, { seed: 1, random }), tls: false, stepMs: 240_000 },
    target: ownProgram,
    logFileOf: (member) => join(directory, `${member}.log`),
    onStep: () => {},
    signal: new AbortController().signal,
  });
  onTestFinished(() => run.close());
  expect(await run.proceed()).toBeUndefined();
  expect((await run.check(undefined)).find(({ name }) => name === "linearizable")?.verdict).toBe("violated");
});

const clustersIn = (directory: string) =>
  readdirSync(directory).filter((name) => name.startsWith("faultline-runbook-"));

test.for(["SIGINT", "SIGKILL"] as const)("early end: %s leaves a report and no cluster", patience, async (signal) => {
  const { directory, runbook } = runbookCommand();
  const running = runbook("stop-leader", "--seed=1");
  await new Promise((resolve) =>
    running.stderr.on("data", (text) => String(text).includes("Stop m1") && resolve(text)),
  );
  expect(clustersIn(directory)).toHaveLength(1);
  running.child?.kill(signal);
  expect((await running).exitCode).toBe(signal === "SIGINT" ? 130 : null);
  await expect.poll(() => clustersIn(directory), { timeout: 120_000 }).toEqual([]);
  const verdict = readFileSync(join(directory, "reports/out/runbook-stop-leader-1-faultline/verdict.json"), "utf8");
  expect(JSON.parse(verdict).verdict).toBe("unknown");
});

test(
  "early end: a command that hangs stops the run; --skip passes over it, and --stop removes the cluster",
  patience,
  async () => {
    const { directory, runbook } = runbookCommand();
    writeFileSync(join(directory, "hangs"), "#!/bin/sh\nsleep 3600\n", { mode: 0o755 });
    const stopped = await runbook("new-cluster-flags", "--etcdctl=hangs", "--step-timeout=1", "--keep=5");
    expect(stopped.stderr).toContain("received: no end within --step-timeout");
    const [kept = ""] = clustersIn(directory);
    expect((await runbook("--continue", kept, "--skip")).stderr).toContain("Unexpected answer: List the members");
    expect([(await runbook("--stop", kept)).exitCode, clustersIn(directory)]).toEqual([0, []]);
  },
);
