/*
 * One runbook from its start to its report, with an unexpected answer on the way.
 */

import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { $ } from "zx/core";
import { builtProgram } from "../../kit/build.ts";
import { printedBy } from "../../kit/printed.ts";
import { run as runReports } from "../../kit/run-command.ts";
import { runbookCommand } from "./command.ts";

test("an unexpected answer stops the run, keeps the cluster, and the printed command continues", {
  timeout: 600_000,
}, async () => {
  const { directory, runbook } = runbookCommand();
  const etcdctl = join(directory, "etcdctl");
  const script = `#!/bin/sh
if [ "$2" = get ] && [ ! -e answered ]; then touch answered; echo surprise; exit; fi
exec ${process.execPath} ${builtProgram} etcdctl --command-timeout=120s "$@"
`;
  writeFileSync(etcdctl, script, { mode: 0o755 });
  const stopped = await runbook(
    "new-cluster-systemd",
    "--seed=1",
    "--step-timeout=240",
    "--keep=10",
    "--etcdctl",
    etcdctl,
  );
  const kept = /faultline runbook --continue (\S+)/.exec(stopped.stdout)?.[1] ?? "";
  onTestFinished(async () => {
    if (existsSync(kept)) await runbook("--stop", kept);
  });
  expect(stopped.stderr).toMatch(
    /expected: exit code 0\n +\/runbook\/probe\n +hello\n +received: exit code 0\n +surprise\n/,
  );
  expect(stopped.exitCode).toBe(1);

  const [inspect, step] = [/source \S+/, /etcdctl .* get .*/].map(
    (pattern) => pattern.exec(stopped.stderr + stopped.stdout)?.[0],
  );
  expect((await $`eval ${`${inspect}; ${step}`}`).stdout).toBe("/runbook/probe\nhello\n");

  const continued = await runbook("--continue", kept);
  expect(continued.stderr).toBe(" 15. Read the key through m3\n");
  expect(continued.stdout).toMatch(/^holds +runbook-new-cluster-systemd seed 1 on faultline/m);
  expect([continued.exitCode, existsSync(kept)]).toEqual([0, false]);
  const report = join(directory, "reports/out/runbook-new-cluster-systemd-1-faultline");
  expect(await printedBy(() => runReports(["check", report]))).toMatchObject({ code: 0 });
});
