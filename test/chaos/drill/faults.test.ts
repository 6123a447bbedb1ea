/*
 * Faults on an unmodified program, and the rules for which faults count.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { Supervisor } from "../../../chaos/cluster/supervisor.ts";
import { checkEffect } from "../../../chaos/drill/faults/effect.ts";
import { isPromised } from "../../../chaos/drill/faults/unpromised.ts";
import { probeMachine } from "../../../chaos/drill/probe-machine.ts";
import type { Target } from "../../../chaos/drill/target.ts";
import { runDrill } from "../../../chaos/drill/world.ts";
import { seededRandom } from "../../../chaos/member/random.ts";
import type { PlannedFault } from "../../../scenarios/plan/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { at } from "../../../scenarios/plan/timeline.ts";
import { stockEtcd, whyNoStockEtcd } from "../stock-etcd.ts";
import { whyNoFuse } from "./disk/why.ts";
import { atMachineSpeed, type Drilled, drillPlanOf, failedChecks } from "./drill-plan.ts";

const files = new Supervisor();
afterAll(() => files.close());

async function drill(plan: Plan, target: Target) {
  const logs = files.temporaryDirectory("faultline-faulttest-");
  return runDrill({
    plan,
    target,
    ...(await probeMachine(target, "proxy")),
    random: seededRandom("fault-test"),
    sink: () => undefined,
    logFileOf: (member) => join(logs, `${member}.log`),
    signal: new AbortController().signal,
  });
}

const madeIn = ({ history }: Drilled): string[] =>
  history.flatMap((event) => (event.type === "fault" && event.result === "done" ? [event.fault] : []));

describe("the check faults", () => {
  const now = at(0);
  const made = ({ fault }: PlannedFault) => ({ fault, result: { members: [], detail: "" } });
  const skipped = ({ fault }: PlannedFault) => ({ fault, result: { members: [], detail: "no", skipped: true } });

  test.each([
    now.healNetwork(),
    now.restart("all"),
    now.mendDisk("n1"),
    now.slowDisk("n1", 0),
    now.copyDisk("n1", "early"),
    now.links({ minDelayMs: 0, maxDelayMs: 0, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 }),
    now.interrupt({ after: "leaderElected", by: "kill" }),
  ])("does not count $fault.fault as a fault that was made", (harmless) => {
    expect(checkEffect([skipped(now.kill("n1")), made(harmless)])).toMatchObject([{ verdict: "unknown" }]);
  });

  test("has no objection to a run with one fault, or to a plan without faults", () => {
    expect(checkEffect([skipped(now.kill("n1")), made(now.pause("n1"))])).toEqual([]);
    expect(checkEffect([made(now.healAll())])).toEqual([]);
  });
});

test("only Faultline's member promises to survive an old disk", () => {
  const plan = drillPlanOf([at(0).copyDisk("n1", "early"), at(1).restoreDisk("early")], 10);
  expect(isPromised(plan, { kind: "faultline" })).toBe(true);
  expect(isPromised(plan, { kind: "etcd", binary: "etcd" })).toBe(false);
});

test("a new member starts again with today's members if one was removed before it could join", async () => {
  const plan = drillPlanOf([at(200).addLearner("n4"), at(200).removeMember("n1")], 500);
  const joiner = { name: "n4", config: {}, clockOffsetMs: 0, clockDriftPpm: 0, joins: true } as const;
  const wasRefused = ({ history }: Drilled): boolean =>
    history.some((event) => event.type === "life" && event.member === "n4" && event.event === "ended");
  const run = await atMachineSpeed(
    { ...plan, members: [...plan.members, joiner], phases: { ...plan.phases, settleMs: 3_000 } },
    (timed) => drill(timed, { kind: "faultline" }),
    wasRefused,
  );
  expect(wasRefused(run)).toBe(true);
  expect(run.checks).toContainEqual(expect.objectContaining({ name: "learners", verdict: "holds" }));
  expect(failedChecks(run)).toEqual([]);
});

const whyNotHere = whyNoStockEtcd ?? whyNoFuse;

describe.skipIf(whyNotHere !== undefined)(`a sole stock etcd ${whyNotHere ?? ""}`, () => {
  const powerLosses = [800, 1_800, 2_800].flatMap((ms) => [at(ms).powerLossOfAll(), at(ms + 1).restart("all")]);

  test("that never syncs fails a drill with power losses", async () => {
    const plan = drillPlanOf(powerLosses, 3_000, 1);
    const members = plan.members.map((member) => ({ ...member, flags: ["--unsafe-no-fsync"] }));
    const run = await atMachineSpeed(
      { ...plan, members },
      (timed) => drill(timed, stockEtcd),
      ({ verdict }) => verdict === "violated",
    );
    expect(run.verdict).toBe("violated");
  });

  test("that still answers after SIGSTOP makes the run undecided", async () => {
    const binary = join(files.temporaryDirectory("faultline-faulttest-"), "etcd");
    // The server runs in a session of its own, as in a container, and ends with this script.
    const server = stockEtcd.kind === "etcd" ? stockEtcd.binary : "";
    writeFileSync(binary, `#!/bin/sh\nsetsid setpriv --pdeathsig KILL ${server} "$@" &\nwait\n`, { mode: 0o755 });
    const plan = drillPlanOf([at(200).pause("n1"), at(400).resume("all")], 500, 1);
    const run = await atMachineSpeed(
      plan,
      (timed) => drill(timed, { kind: "etcd", binary }),
      (it) => !madeIn(it).includes("pause"),
    );
    expect(run.checks.find(({ name }) => name === "faults")?.detail).toContain("pause had no effect on n1");
  });
});

test.skipIf(whyNoFuse !== undefined)(
  `Faultline's member survives faults at a sync, a defragmentation and an election ${whyNoFuse ?? ""}`,
  async () => {
    const faults = [
      at(0).interrupt({ after: "defragmentFinished", by: "pause", forMs: 50 }),
      at(0).defragment("n1"),
      at(300).interrupt({ after: "logSyncStarted", by: "powerLoss", count: 3, forMs: 0 }),
      at(300).interrupt({ after: "leaderElected", by: "slowDisk", forMs: 20 }),
    ];
    const hasAll = (run: Drilled) => ["pause", "kill", "slowDisk"].every((fault) => madeIn(run).includes(fault));
    const run = await atMachineSpeed(
      drillPlanOf(faults, 3_000, 1),
      (timed) => drill(timed, { kind: "faultline" }),
      hasAll,
    );
    expect(failedChecks(run)).toEqual([]);
    expect(hasAll(run)).toBe(true);
  },
);

test.skipIf(whyNoFuse !== undefined).each(["defragmentStarted", "renamed"] as const)(
  `Faultline's member survives a disk error after the moment %s ${whyNoFuse ?? ""}`,
  async (after) => {
    const faults = [
      at(0).interrupt({ after, by: "failDisk" }),
      at(0).defragment("n1"),
      at(1_500).kill("n1"),
      at(1_500).restart("all"),
    ];
    const plan = drillPlanOf(faults, 1_600, 1);
    // The log is truncated soon, so a start from an outdated backend fails.
    const config = { snapshotEntries: 5, snapshotCatchUpEntries: 0, segmentBytesMax: 1_024 };
    const run = await atMachineSpeed(plan, (timed) => {
      const members = timed.members.map((member) => ({ ...member, config: { ...member.config, ...config } }));
      return drill({ ...timed, members }, { kind: "faultline" });
    });
    expect(failedChecks(run)).toEqual([]);
    expect(madeIn(run)).toContain("failFile");
  },
);

describe("the check shutdowns", () => {
  const plan = drillPlanOf([at(100).shutDown("n1", { withinMs: 300 }), at(200).restart("all")], 300, 1);
  const server = stockEtcd.kind === "etcd" ? stockEtcd.binary : "";

  test.skipIf(whyNoStockEtcd !== undefined).each([
    ["shutdown-late", "trap '' TERM; setsid setpriv --pdeathsig KILL SERVER & wait"],
    ["shutdown-error", "trap 'exit 3' TERM; setsid setpriv --pdeathsig KILL SERVER & wait"],
  ])(`reports %s ${whyNoStockEtcd ?? ""}`, async (rule, script) => {
    const binary = join(files.temporaryDirectory("faultline-faulttest-"), "etcd");
    writeFileSync(binary, `#!/bin/sh\n${script.replace("SERVER", () => `${server} "$@"`)}\n`, { mode: 0o755 });
    const { checks } = await drill(plan, { kind: "etcd", binary });
    expect(checks.find(({ name }) => name === "shutdowns")?.violations).toMatchObject([{ rule }]);
  });
});
