/*
 * Cuts for failures that need many writes, no matter which. Most stores take a snapshot after a fixed number of writes.
 * The removal of any write then moves the snapshot, and loses the failure. So an operation takes the snapshot instead.
 */
import { snapshotNames } from "../../disk/call-faults.ts";
import type { FaultName, PlannedFault } from "../../plan/faults/faults.ts";
import { at } from "../../plan/faults/timeline.ts";
import type { Plan } from "../../plan/plan.ts";
import { between, oneOf, someOf, withProbability } from "../../random-values.ts";
import { faultPeriodsOf } from "../../verdict/fault-periods.ts";
import type { Snapshot } from "../../verdict/run-result.ts";
import { type FailedPlan, type FailedStore, harmedNodeOf, idsOf, loadOf, without } from "./failed-plan.ts";
import { callIdOf } from "./plan-parts.ts";
import { withoutSpan } from "./shrink-plan.ts";
import { delayed, leaderAt, withFaults } from "./time-cuts.ts";
import { spareWritesOf, withSeries, writesOf } from "./write-series.ts";

/** A store keeps the last few entries before its snapshot, so a node must miss more than those. */
const backlogs = { min: 5, max: 12 };
const snapshotMs = 300;
/** A follower applies a write only when the next heartbeat has told it of the commit. */
const appliedMs = 500;
const outages: readonly string[] = [
  "isolate",
  "partition",
  "clogLinks",
  "pause",
  "kill",
  "terminate",
] satisfies FaultName[];

/** Returns one operation that may take a snapshot, or none. A name such as saveConfig only makes it more likely. */
export function snapshotOperationOf({ operations, allows, random }: FailedStore): string[] {
  const allowed = operations.filter((name) => allows(at(0).operation("leader", name).fault));
  const named = allowed.filter((name) => snapshotNames.test(name));
  const isCertain = named.some((name) => /snapshot|compact|checkpoint/i.test(name));
  return someOf(random, isCertain ? named : [...named, ...allowed], 1);
}

/** Operations that repeat some of these snapshots at their times: those of the leader, of the harmed node, or of both. */
export function operationsFor(snapshots: readonly Snapshot[], failed: FailedPlan, name: string): PlannedFault[] {
  const { failure, random } = failed;
  const harmed = harmedNodeOf(failed);
  const ofLeader = snapshots.filter(({ member, atMs }) => member === leaderAt(atMs, failure));
  const ofHarmed = snapshots.filter(({ member }) => member === harmed);
  const choices = [ofLeader, ofHarmed, [...new Set([...ofLeader, ...ofHarmed])]].filter(({ length }) => length > 0);
  const [chosen = snapshots] = someOf(random, choices, 1);
  return chosen.map(({ member, atMs }) => at(Math.floor(atMs)).operation(member, name));
}

/** Repeats up to three snapshots by operations, and keeps only a few successful writes around each of them. */
export function withSnapshotsAsOperations(failed: FailedPlan, name: string): Plan | undefined {
  const { plan, failure, random } = failed;
  const { safetyMs } = plan.phases;
  const isPlanned = ({ atMs }: Snapshot): boolean =>
    plan.faults.some((it) => it.fault.fault === "operation" && it.fault.name === name && Math.abs(it.atMs - atMs) < 5);
  const writes = writesOf(failed);
  // The names of its files may not show the snapshots of a store, but each follows a write.
  const guessed = someOf(random, writes, 1).flatMap(({ atMs }) =>
    plan.members.map((it) => ({ member: it.name, atMs })),
  );
  const seen = (failure.snapshots ?? guessed).filter((it) => !isPlanned(it));
  const inTime = seen.map((it) => ({ ...it, atMs: Math.max(0, Math.min(it.atMs, safetyMs - 1)) }));
  const operations = someOf(random, operationsFor(inTime, failed, name), oneOf(random, [1, 2, 3]));
  if (operations.length === 0) return undefined;
  const [before, after] = [oneOf(random, [2, 4, 6, 8, 10]), oneOf(random, [0, 1, 2, 3])];
  const kept = operations.flatMap(({ atMs: ms }) => [
    ...writes.filter(({ atMs }) => atMs <= ms).slice(-before),
    ...writes.filter(({ atMs }) => atMs > ms).slice(0, after),
  ]);
  const removable = withProbability(random, 50) ? idsOf(loadOf(failed)) : spareWritesOf(failed).map(callIdOf);
  const keptIds = new Set(kept.map(callIdOf));
  const rest = without(
    failed,
    removable.filter((id) => !keptIds.has(id)),
  );
  return rest && withFaults(rest, operations);
}

/** Replaces the load by a few writes at the end of an outage, after which the leader takes a snapshot. */
export function withShortBacklog(failed: FailedPlan, name: string): Plan | undefined {
  const { plan, failure, random } = failed;
  const { safetyMs } = plan.phases;
  const writes = writesOf(failed);
  // An outage that has missed more writes is more likely.
  const missed = faultPeriodsOf(failure.history)
    .filter((period) => outages.includes(period.name))
    .flatMap(({ fromMs, toMs }) => writes.flatMap(({ atMs }) => (fromMs <= atMs && atMs <= toMs ? toMs : [])));
  const [repairMs] = someOf(random, missed, 1);
  if (repairMs === undefined) return undefined;
  const fromMs = Math.max(0, Math.floor(Math.min(repairMs, safetyMs)) - 1);
  const backlog = spareWritesOf(failed).slice(0, between(random, backlogs));
  const keepsLater = withProbability(random, 30);
  const load = loadOf(failed).filter(({ atMs }) => atMs < fromMs || !keepsLater);
  const rest = without(failed, [...idsOf(load), ...backlog.map(callIdOf)]);
  if (rest === undefined) return undefined;
  const snapshot = withFaults(delayed(rest, snapshotMs, fromMs), [at(fromMs).operation("leader", name)]);
  return withSeries(snapshot, backlog, fromMs, failed);
}

/**
 * Many faults only let a node fall behind. This plan has none of them: it isolates one follower, which then misses the last
 * write of the evidence, a few others, and a snapshot.
 */
export function withLaggingFollower(failed: FailedPlan, name: string): Plan | undefined {
  const { plan, failure, random } = failed;
  const spare = spareWritesOf(failed);
  const evidence = writesOf(failed).filter(({ id }) => !spare.some((it) => it.id === id));
  const followers = plan.members.filter((it) => it.name !== leaderAt(0, failure));
  const unloaded = without(failed, idsOf(loadOf(failed)));
  const calm = unloaded && withoutSpan(unloaded, { fromMs: 0, toMs: plan.phases.safetyMs });
  if (calm === undefined) return undefined;
  const partitions = someOf(random, followers, 1).map((it) => at(appliedMs).isolate(it.name));
  const snapshot = at(appliedMs + 1).operation("leader", name);
  const empty = withFaults(delayed(calm, snapshot.atMs + snapshotMs), [...partitions, snapshot]);
  // The first write may still reach the follower when the network heals.
  const missed = spare.slice(0, between(random, backlogs)).toSpliced(2, 0, ...evidence.slice(-1));
  return withSeries(withSeries(empty, missed, snapshot.atMs, failed), evidence.slice(0, -1), 0, failed);
}
