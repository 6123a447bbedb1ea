/*
 * `faultline drill` as users and scripts run it: bad input, one whole drill, interrupted drills, and what remains
 * afterwards.
 */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, describe, expect, test } from "vitest";
import { run as runHere } from "../../../chaos/cli/drill/drill-command.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import { builtProgram } from "../../kit/build.ts";
import { printedBy } from "../../kit/printed.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { whyNoStockEtcd } from "../cluster/stock-etcd.ts";
import { drillPlanOf, runIn } from "../drill/drill-plan.ts";
import {
  begin,
  createFolders,
  directory,
  drill,
  drillCommand,
  endlessPlan,
  isRecorded,
  nothingIsLeft,
  planFile,
  processesOfOurs,
  temporary,
} from "../drill/drill-process.ts";
import { patientPlanOf } from "../drill/patient-plan.ts";
import { faultsIn } from "../drill/scripted-drill.ts";

beforeEach(createFolders);

describe("a drill refuses wrong arguments with an error that names them", () => {
  test.each([
    [["--network", "wrong"], '--network "wrong" is unknown; use proxy, netns or auto'],
    [
      ["steady", "--network", "netns", "--target", "127.0.0.1:1"],
      "--network netns does not work with a running cluster",
    ],
    [["--member-flag=--data-dir=/x"], '--member-flag: "--data-dir=/x" is a flag that the drill sets itself'],
    [["--release", "/bin/sh"], "--release works with --target etcd only"],
    [["--file-system", "zfs"], '--file-system "zfs" is unknown; use posix or ext4'],
    [["nonsense"], 'no scenario is named "nonsense"; faultline list scenarios shows all'],
    [["leader-kiled"], 'no scenario is named "leader-kiled"; did you mean leader-killed?'],
    [["combind"], "did you mean combined?"],
    [["full-disks"], "the search strategy full-disks runs only in the scenario combined"],
    [["store-faults"], "scenario store-faults needs another store"],
    [["auto-compaction"], "scenario auto-compaction runs only in the simulator: "],
    [["--plan", "/nowhere/plan.json"], "--plan /nowhere/plan.json does not exist; use the plan.json of a run"],
    [["steady", "--plan", builtProgram], "exclude each other; remove one"],
    [["--plan", builtProgram], `--plan ${builtProgram}: `],
  ])("%j", async (args, said) => {
    const { code, stdout, stderr } = await printedBy(() => runHere(args));
    expect(stderr).toContain(said);
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
  });

  test.skipIf(whyNoStockEtcd !== undefined)("a scenario that only Faultline's own members support", async () => {
    const { code, stderr } = await printedBy(() => runHere(["lease-reads", "--target", "etcd"]));
    expect(stderr).toContain("scenario lease-reads works with --target faultline only: etcd has no lease reads");
    expect(code).toBe(2);
  });
});

test("a drill kills and restarts a member, holds, and writes its page", async () => {
  const out = join(directory, "out");
  const plan = patientPlanOf({ voters: 1, faults: [at(200).kill("n1"), at(250).restart("n1")], safetyMs: 300 });
  const { code, stdout, stderr } = await drill("--plan", planFile(plan), "--out", out);
  expect(stdout, stderr).toMatch(/^holds +steady seed 11 on faultline/m);
  expect(code).toBe(0);
  const run = join(out, "steady-11-faultline");
  expect(faultsIn(runIn(run))).toMatchObject(
    ["kill", "restart", "healAll"].map((fault) => ({ fault, result: "done" })),
  );
  expect(readFileSync(join(run, "report.html"), "utf8")).toContain("steady");
  nothingIsLeft();
});

test("a drill shows a fault and its repair on standard error while it still runs", async () => {
  const plan = drillPlanOf([at(200).kill("n1"), at(250).restart("n1")], 240_000, 1);
  const running = begin(drillCommand("--plan", planFile(plan), "--out", join(directory, "out")));
  let shown = "";
  running.child.stderr?.on("data", (bytes) => {
    shown += bytes;
  });
  await waitUntil(
    () => shown.includes("started again\n"),
    () => `the line of the restart in ${shown}`,
  );
  expect(running.child.exitCode).toBeNull();
  running.child.kill("SIGINT");
  expect(shown.match(/(?<=^ +\d+\.\d s {2}).*/gm)).toEqual(["n1 is killed", "n1 is started again"]);
  expect(await running.ended).toMatchObject({ code: 130, stdout: expect.not.stringContaining("is started again") });
});

test("--probe lists each supported fault and starts no member", async () => {
  const { code, stdout } = await drill("--probe");
  expect(code).toBe(0);
  expect(stdout).toContain("--target faultline --network proxy:");
  expect(stdout).toMatch(/cut links {4} yes {2}a proxy in front of each node drops bytes/);
  expect(stdout).toMatch(/power loss {3} yes/);
  nothingIsLeft();
});

test("Ctrl-C ends the run in order: the report is written, and nothing is left behind", async () => {
  const out = join(directory, "out");
  const running = begin(drillCommand("--plan", endlessPlan(), "--out", out));
  await waitUntil(() => isRecorded(join(out, "steady-11-faultline"), '"return"'), "an answer to a client");
  running.child.kill("SIGINT");
  const { code, stdout } = await running.ended;
  expect(stdout).toMatch(/^report .*steady-.*^unknown +1 run, 1 undecided/ms);
  expect(code).toBe(130);
  expect(existsSync(join(out, "steady-11-faultline", "report.html"))).toBe(true);
  nothingIsLeft();
});

test("the members and their files are gone after the drill is killed", async () => {
  const running = begin(drillCommand("--plan", endlessPlan(), "--out", join(directory, "out")));
  await waitUntil(() => processesOfOurs("--data-dir").length === 1, "the member");
  running.child.kill("SIGKILL");
  await waitUntil(() => processesOfOurs().length === 0, "the end of the member");
  await waitUntil(() => !readdirSync(temporary).some((name) => name.startsWith("faultline-drill")), "no files");
});
