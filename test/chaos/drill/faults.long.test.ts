/*
 * Faults on an unmodified program, and the rules for which faults count.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { Supervisor } from "../../../chaos/cluster/process/supervisor.ts";
import { compiledFile } from "../../../chaos/cluster/programs.ts";
import { etcdAt } from "../../../chaos/cluster/stock-etcd.ts";
import { isPromised } from "../../../chaos/drill/faults/unpromised.ts";
import { programTarget } from "../../../chaos/drill/targets/program.ts";
import type { Target } from "../../../chaos/drill/targets/target.ts";
import { probeMachine } from "../../../chaos/drill/targets/target.ts";
import { type DrillOptions, type DrillStage, runDrill } from "../../../chaos/drill/world/world.ts";
import { seededRandom } from "../../../chaos/member/random.ts";
import { checkEffect } from "../../../scenarios/drive/fault-effect.ts";
import type { PlannedFault } from "../../../scenarios/plan/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { at } from "../../../scenarios/plan/timeline.ts";
import { waitMsMax, waitUntil } from "../../kit/wait-until.ts";
import { stockEtcd, whyNoStockEtcd } from "../stock-etcd.ts";
import { whyNoFuse } from "./disk/why.ts";
import { atMachineSpeed, type Drilled, drillPlanOf, etcdTarget, failedChecks, ownTarget } from "./drill-plan.ts";

const files = new Supervisor();
afterAll(() => files.close());

async function drill(plan: Plan, target: Target, more: Partial<DrillOptions> = {}) {
  const logs = files.temporaryDirectory("faultline-faulttest-");
  return runDrill({
    plan,
    target,
    ...(await probeMachine(target, "proxy")),
    random: seededRandom("fault-test"),
    sink: () => undefined,
    logFileOf: (member) => join(logs, `${member}.log`),
    signal: new AbortController().signal,
    ...more,
  });
}

const madeIn = ({ history }: Pick<Drilled, "history">): string[] =>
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
  expect(isPromised(drillPlanOf([at(0).copyDisk("n1", "early"), at(1).restoreDisk("early")], 10))).toBe(false);
  expect(isPromised(drillPlanOf([at(0).kill("n1")], 10))).toBe(true);
  expect([ownTarget, etcdTarget()].map(({ facilities }) => facilities.includes("ownMember"))).toEqual([true, false]);
});

test("a new member starts again with today's members if one was removed before it could join", async () => {
  // The process of n4 gets a list with n1, and begins only when all other members have removed n1.
  const script = `import { readFileSync } from "node:fs";
const hasRemoved = (name) => readFileSync(new URL(name, import.meta.url), "utf8").includes("removed member");
while (process.argv.includes("--name=n4") && !["n2", "n3"].every(hasRemoved)) await new Promise((go) => setTimeout(go, 20));
process.argv.splice(2, 0, "etcd");
await import(${JSON.stringify(compiledFile("faultline.js"))});`;
  onTestFinished(() => void vi.unstubAllEnvs());
  const livesOf = (history: Drilled["history"]): string[] =>
    history.flatMap((event) => (event.type === "life" && event.member === "n4" ? event.event : []));
  const areChangesMade = (run: Pick<Drilled, "history">): boolean => madeIn(run).includes("removeMember");
  const prologue = async ({ makeFault, recorder }: DrillStage): Promise<void> => {
    for (const { fault } of [at(0).kill("n1"), at(0).addLearner("n4"), at(0).removeMember("n1")]) {
      await makeFault(fault);
      // The operator gives up if a busy machine keeps no leader.
      if (!madeIn(recorder).includes(fault.fault)) return;
    }
    await waitUntil(() => livesOf(recorder.history).length >= 3, "the second start of n4");
  };
  const drillWithNewLogs = (timed: Plan) => {
    const folder = files.temporaryDirectory("faultline-faulttest-");
    writeFileSync(join(folder, "member.mjs"), script);
    vi.stubEnv("FAULTLINE_MEMBER", join(folder, "member.mjs"));
    return drill(timed, ownTarget, {
      logFileOf: (member) => join(folder, member),
      prologue: (stage) => prologue(stage).then(() => timed),
    });
  };
  const plan = drillPlanOf([], 300);
  const joiner = { name: "n4", config: {}, clockOffsetMs: 0, clockDriftPpm: 0, joins: true } as const;
  const run = await atMachineSpeed({ ...plan, members: [...plan.members, joiner] }, drillWithNewLogs, areChangesMade);
  expect(livesOf(run.history).slice(0, 3)).toEqual(["started", "ended", "started"]);
  expect(run.checks).toContainEqual(expect.objectContaining({ name: "learners", verdict: "holds" }));
  expect(failedChecks(run)).toEqual([]);
});

test("the role follower names another member from fault to fault", async () => {
  const faults = Array.from({ length: 12 }, () => [at(0).clogLinks("follower"), at(0).healNetwork()]).flat();
  const plan = drillPlanOf(faults, 100);
  // Without an election, the leader stays the same.
  const members = plan.members.map((member) => ({ ...member, config: { tickMs: 200, electionTicks: 10 } }));
  const { history } = await drill({ ...plan, members }, ownTarget);
  const hit = history.flatMap((event) => (event.type === "fault" && event.fault === "clogLinks" ? event.members : []));
  expect(new Set(hit).size).toBeGreaterThan(1);
});

test("a paced fault whose turn comes after the fault phase is recorded as skipped", async () => {
  const plan = drillPlanOf([at(60_000).kill("n1"), at(61_000).restart("n1")], 100, 1);
  const run = await drill({ ...plan, phases: { ...plan.phases, awaitsRestarts: true } }, ownTarget);
  expect(run.history.filter((event) => event.type === "fault" && event.result === "skipped")).toMatchObject([
    { fault: "kill", members: ["n1"], detail: "the fault phase ended before its turn" },
  ]);
  expect(run.verdict).toBe("unknown");
  expect(run.tooBusy).toBeUndefined();
});

test.skipIf(whyNoStockEtcd !== undefined)(
  `a flag that only the second release lacks is recorded when a member changes to it ${whyNoStockEtcd ?? ""}`,
  async () => {
    const binary = join(files.temporaryDirectory("faultline-faulttest-"), "etcd");
    const script = `case $1 in
  --version) echo "etcd Version: 3.4.99" ;;
  *max-txn-ops*) echo "flag provided but not defined" >&2 ;;
  *) exec ${stockEtcd.binary} "$@" ;;
esac`;
    writeFileSync(binary, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    const plan = drillPlanOf([at(0).changeRelease("n1", "3.4.99")], 100, 1);
    const members = plan.members.map((member) => ({ ...member, flags: ["--max-txn-ops=200"] }));
    const { history } = await drill({ ...plan, members }, programTarget(etcdAt(stockEtcd.binary, [binary])));
    expect(history.filter(({ type }) => type === "flag")).toEqual([
      { type: "flag", atMs: expect.any(Number), given: "--max-txn-ops=200", program: "etcd 3.4.99" },
    ]);
  },
);

const whyNotHere = whyNoStockEtcd ?? whyNoFuse;

describe.skipIf(whyNotHere !== undefined)(`a sole stock etcd ${whyNotHere ?? ""}`, () => {
  const powerLosses = [800, 1_800, 2_800].flatMap((ms) => [at(ms).powerLossOfAll(), at(ms + 1).restart("all")]);

  test("that never syncs fails a drill with power losses", async () => {
    const plan = drillPlanOf(powerLosses, 3_000, 1);
    const members = plan.members.map((member) => ({ ...member, flags: ["--unsafe-no-fsync"] }));
    const run = await atMachineSpeed(
      { ...plan, members },
      (timed) => drill(timed, etcdTarget()),
      ({ verdict }) => verdict === "violated",
    );
    expect(run.verdict).toBe("violated");
  });

  test("that still answers after SIGSTOP makes the run undecided", async () => {
    const binary = join(files.temporaryDirectory("faultline-faulttest-"), "etcd");
    // The server runs in a session of its own, as in a container, and ends with this script.
    const server = stockEtcd.binary;
    writeFileSync(binary, `#!/bin/sh\nsetsid setpriv --pdeathsig KILL ${server} "$@" &\nwait\n`, { mode: 0o755 });
    const plan = drillPlanOf([at(200).pause("n1"), at(400).resume("all")], 500, 1);
    // One answer that takes 100 ms looks like an effect, and a slower plan does not extend that limit.
    await expect
      .poll(async () => (await drill(plan, etcdTarget(binary))).checks.find(({ name }) => name === "faults")?.detail)
      .toContain("pause had no effect on n1");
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
    const run = await atMachineSpeed(drillPlanOf(faults, 3_000, 1), (timed) => drill(timed, ownTarget), hasAll);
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
    // The error can stop the sole member before its first answer, so the checks need calls after its restart.
    const plan = drillPlanOf(faults, 3_000, 1);
    // The log is truncated soon, so a start from an outdated backend fails.
    const config = { snapshotEntries: 5, snapshotCatchUpEntries: 0, segmentBytesMax: 1_024 };
    const withShortLog = (timed: Plan) => {
      const members = timed.members.map((member) => ({ ...member, config: { ...member.config, ...config } }));
      return drill({ ...timed, members }, ownTarget);
    };
    const run = await atMachineSpeed(plan, withShortLog, (it) => madeIn(it).includes("failFile"));
    expect(failedChecks(run)).toEqual([]);
    expect(madeIn(run)).toContain("failFile");
  },
);

describe("the check shutdowns", () => {
  const server = stockEtcd.binary;

  test.skipIf(whyNoStockEtcd !== undefined).each([
    ["shutdown-late", 300, "trap '' TERM; setsid setpriv --pdeathsig KILL SERVER & wait"],
    ["shutdown-error", waitMsMax, "trap 'exit 3' TERM; setsid setpriv --pdeathsig KILL SERVER & wait"],
    ["shutdown-error", waitMsMax, "trap 'kill -USR1 $$' TERM; setsid setpriv --pdeathsig KILL SERVER & wait"],
  ])(`reports %s ${whyNoStockEtcd ?? ""}`, async (rule, withinMs, script) => {
    const plan = drillPlanOf([at(100).shutDown("n1", { withinMs }), at(200).restart("all")], 300, 1);
    const binary = join(files.temporaryDirectory("faultline-faulttest-"), "etcd");
    writeFileSync(binary, `#!/bin/sh\n${script.replace("SERVER", () => `${server} "$@"`)}\n`, { mode: 0o755 });
    const { checks } = await drill(plan, etcdTarget(binary));
    expect(checks.find(({ name }) => name === "shutdowns")?.violations).toMatchObject([{ rule }]);
  });
});
