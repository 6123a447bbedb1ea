/*
 * Each fault that a simulated target of etcd's API offers must take effect. One run makes them one after the other. A run
 * lists a fault as not tested if it was skipped, or if no call, packet or thread has met it.
 */
import { assert, expect, test } from "vitest";
import { type FaultName, faultNames, faultTable, type PlannedFault } from "../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { profileOf } from "../../../sim/targets/etcd/builds.ts";
import { guestOfTarget } from "../../../sim/targets/guest-targets.ts";
import { guestScope } from "../../../sim/targets/scope.ts";
import type { Build } from "../../../sim/world/target.ts";
import { whyNoStockEtcd } from "../../chaos/cluster/stock-etcd.ts";
import { whyNoGo } from "../go/go.ts";
import { putsPlan } from "../targets/etcd/puts-plan.ts";
import { whyNotNative } from "./native.ts";

const now = at(0);
const link = { from: "n1", to: "n2" };
const examples: readonly PlannedFault[] = [
  now.copyDisk("n2", "old"),
  now.stall("n1", { byMs: 5, forMs: 400 }),
  now.pause("n1"),
  now.isolate("n1"),
  now.cutOneWay({ from: "leader", to: "follower" }),
  now.partition(["n1"], ["n2", "n3"]),
  now.clogLinks("n1"),
  now.slowLinks("n1", { delayMs: 20 }),
  now.delayLink({ ...link, delayMs: 20 }),
  now.lagConnections("n1"),
  now.links({ minDelayMs: 1, maxDelayMs: 3, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 }),
  now.clockJump("n1", 500),
  now.wrongClock("n1", 60_000),
  now.clockDrift("n1", 1_000),
  now.slowDisk("n1", 20),
  now.slowFile("n1", { byMs: 20 }),
  now.defragment("n1"),
  now.transferLeader("follower"),
  now.interrupt({ after: "logSyncStarted", by: "pause", forMs: 100 }),
  now.restoreDisk("old"),
  now.rollBackDisk("old"),
  now.damageLog("n2"),
  now.wipeDisk("n2"),
  // After a failed sync, etcd reads pages of its log that only the cache has. A later power loss would destroy them.
  now.powerLoss("n3"),
  now.failSync("n3", { persistent: false }),
  now.failFile("n3"),
  now.fillDisk("n3"),
  now.terminate("n3"),
  now.shutDown("n3", { withinMs: 10_000 }),
  now.addLearner("n4"),
  now.promoteMember("n4"),
  now.removeMember("n4"),
  now.killAll(),
];

/** Each turn has a fault, a healing in its middle, and the time for an election. The replacement of a member takes longer. */
const turnMsOf = (name: FaultName): number => (name === "wipeDisk" ? 5_000 : 1_400);

function planOf(builds: readonly Build[], offered: readonly FaultName[]): Plan {
  const faults: PlannedFault[] = [];
  let atMs = 500;
  for (const { fault } of examples.filter((each) => offered.includes(each.fault.fault))) {
    faults.push({ atMs, fault }, at(atMs + 600).healAll());
    atMs += turnMsOf(fault.fault);
  }
  const plan = putsPlan(builds, faults);
  const config = { tickMs: 40, electionTicks: 10, strictReconfig: false, snapshotEntries: 4 };
  const calls = Array.from({ length: (atMs + 20_000) / 100 }, (_, number) => ({
    id: number + 1,
    atMs: number * 100,
    operation: { op: "put", key: `k${number % 3}`, value: `v${number}`.padEnd(2_000) } as const,
  }));
  const member = { config, clockOffsetMs: 0, clockDriftPpm: 0 };
  return {
    ...plan,
    members: [...plan.members.map(({ name }) => ({ ...member, name })), { ...member, name: "n4", joins: true }],
    clients: plan.clients.map((client) => ({ ...client, calls })),
    phases: { ...plan.phases, safetyMs: atMs },
  };
}

test.for([
  ["faultline-native", whyNotNative()],
  ["etcd", whyNotNative() ?? whyNoStockEtcd],
  ["etcd@3.7.5", whyNoGo()],
] as const)("each fault that %s offers takes effect", async ([target, lack], { skip }) => {
  skip(lack !== undefined, lack);
  const guest = await guestOfTarget(target);
  assert(guest?.kind === "etcd");
  const { builds } = guest;
  // A target with one build has no other release to change to.
  const offered = faultNames.filter((name) => {
    const { needs, isRepair } = faultTable[name];
    return !isRepair && needs !== "otherRelease" && profileOf(builds).abilities.has(needs);
  });
  const { history, untested = [], checks } = await guestScope.run(planOf(builds, offered));
  const made = history.flatMap((event) => (event.type === "fault" && event.result === "done" ? event.fault : []));
  expect.soft(offered.filter((name) => !made.includes(name))).toEqual([]);
  expect.soft(untested.filter(({ kind }) => kind === "fault")).toEqual([]);
  expect(checks.filter(({ verdict }) => verdict !== "holds")).toEqual([]);
});
