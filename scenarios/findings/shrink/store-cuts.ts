/*
 * The cuts for plans of a store file. Most failures need one round. The earlier rounds only give it some data, and the later
 * ones only reveal its harm by a restart. So a few writes and one kill take their place.
 */
import type { Fault } from "../../plan/faults.ts";
import type { Plan } from "../../plan/plan.ts";
import { type Round, roundsOf } from "../../plan/rounds.ts";
import { at } from "../../plan/timeline.ts";
import { between, oneOf, someOf, withProbability } from "../../random-values.ts";
import { type Cut, readableParts } from "./best-cuts.ts";
import { withEarlierEnd } from "./common-cuts.ts";
import { type FailedPlan, idsOf, lateAudits, loadOf, withoutAudits } from "./failed-plan.ts";
import { withMadeStalls, withMadeTargets, withMadeTimes } from "./made-plan.ts";
import { callIdOf, isLarge, withoutParts } from "./plan-parts.ts";
import { withOnly, withoutRound } from "./round-cuts.ts";
import { sizeOf, withoutSpan } from "./shrink-plan.ts";
import { asKill, asPartition, withReplacedFaults, withTimedInterrupts } from "./simpler-faults.ts";
import {
  harmedNodeOf,
  operationsFor,
  snapshotNames,
  withFaults,
  withLaggingFollower,
  withSeries,
  withShortBacklog,
  withSnapshotsAsOperations,
  writesOf,
} from "./snapshot-cuts.ts";
import { delayed } from "./time-cuts.ts";

/** What a cut may add to a plan. */
export interface StoreMeans {
  readonly operations: readonly string[];
  /** Whether the store promises to survive the fault. */
  readonly allows: (fault: Fault) => boolean;
}

type FailedStore = FailedPlan & StoreMeans;

export function storeCuts(failed: FailedStore): Cut[] {
  const { plan, failure, allows } = failed;
  const canCut = allows(at(0).isolate("leader").fault);
  const bySnapshot = (cut: (failed: FailedPlan, name: string) => Plan | undefined) => () =>
    snapshotOperationOf(failed).map((name) => cut(failed, name))[0];
  const killed = (it: Plan | undefined) => it && withLastKill(it, failed);
  const isOneRound = roundsOf(plan).length === 1;
  const ofSnapshots = (failure.snapshots === undefined ? 0.2 : 1) * (isOneRound ? 1 : 0.7);
  return [
    ...(isOneRound ? [] : roundCuts(failed)),
    { name: "snapshots", chance: 0.35 * ofSnapshots, isVaried: true, propose: bySnapshot(withSnapshotsAsOperations) },
    { name: "backlog", chance: 0.25 * ofSnapshots, isVaried: true, propose: bySnapshot(withShortBacklog) },
    { name: "lag", chance: canCut ? 0.06 * ofSnapshots : 0, propose: bySnapshot(withLaggingFollower) },
    { name: "kill for end", chance: 0.2, isVaried: true, propose: () => killed(withEarlierEnd(failed)) },
    { name: "targets", chance: 0.6, gain: 0.05, propose: () => withMadeTargets(plan, failure.events, ["follower"]) },
    ...milderCuts(failed),
  ];
}

/** They remove nothing, but they decide the cause. So a small plan gets several attempts. */
function milderCuts({ plan, random, allows }: FailedStore): Cut[] {
  const gain = sizeOf(plan) > readableParts ? 0.02 : 0.08;
  const partitions = () => withReplacedFaults(plan, asPartition, allows, withProbability(random, 40));
  return [
    { name: "partitions", chance: 0.4, gain, isVaried: true, propose: partitions },
    { name: "kills", chance: 0.6, gain, isVaried: true, propose: () => withReplacedFaults(plan, asKill, allows) },
  ];
}

/** Returns none or one. If no name suggests a snapshot, any operation may take one. */
function snapshotOperationOf({ operations, random }: FailedStore): string[] {
  const named = operations.filter((name) => snapshotNames.test(name));
  return someOf(random, named.length > 0 ? named : operations, 1);
}

function roundCuts(failed: FailedStore): Cut[] {
  const { plan, failure } = failed;
  const rounds = roundsOf(plan);
  const shares = sharesOfHarm(rounds, failed);
  return rounds.flatMap((round, position): Cut[] => {
    const isLast = position === rounds.length - 1;
    const [share = 0, before = 0] = [shares[position], shares[position - 1]];
    const soFar = shares.slice(0, position + 1).reduce((sum, it) => sum + it, 0);
    const chance = 0.4 * share;
    const name = `round ${position} of ${rounds.length}`;
    const pair = { ...round, fromMs: rounds[position - 1]?.fromMs ?? 0 };
    const prefix = (): Plan | undefined => {
      const early = withoutSpan(plan, { fromMs: round.untilMs, toMs: plan.phases.safetyMs });
      return (early && withLastKill(early, failed)) ?? early;
    };
    return [
      { name: `only ${name}`, chance, isVaried: true, propose: () => alone(round, failed) },
      {
        name: `pair to ${name}`,
        chance: position > 1 ? 0.4 * share + 0.2 * before : 0,
        isVaried: true,
        propose: () => alone(pair, failed),
      },
      { name: `up to ${name}`, chance: isLast ? 0 : 0.6 * soFar, propose: prefix },
      {
        name: `without ${name}`,
        chance: isLast ? 0 : 0.4 * (1 - share),
        propose: () => withoutRound(round, plan, failure),
      },
    ];
  });
}

/** For each round, the probability that it does the harm. That is mostly the round which shows it, or that of its evidence. */
function sharesOfHarm(rounds: readonly Round[], { parts, failure }: FailedPlan): number[] {
  const evidence = parts.filter(({ role }) => role === "evidence" || role === "support");
  const timesMs = [...evidence.map(({ atMs }) => atMs), failure.haltedMs ?? 0];
  const weights = rounds.map(({ fromMs, untilMs }, position) => {
    const later = rounds.length - 1 - position;
    return (later === 0 ? 1 : 0.12 / later) + Number(timesMs.some((ms) => fromMs < ms && ms <= untilMs));
  });
  return weights.map((weight) => weight / weights.reduce((sum, it) => sum + it, 0));
}

/** Keeps only that time of the plan, with a random choice of what replaces the rest. */
function alone(round: Round, failed: FailedStore): Plan | undefined {
  const { plan, failure, random } = failed;
  const { snapshots = [] } = failure;
  const own = snapshots.filter(({ atMs }) => round.fromMs < atMs && atMs < round.untilMs);
  const operations = withProbability(random, 50)
    ? snapshotOperationOf(failed).flatMap((name) => operationsFor(own, failed, name))
    : [];
  const writes = earlierWritesOf(round, failed, operations.length === 0 && own.length > 0);
  const timed = (withProbability(random, 50) && withTimedInterrupts(plan, failure)) || plan;
  const aimed = withMadeTargets(timed, failure.events, oneOf(random, [["follower"], ["follower", "leader"]])) ?? timed;
  const made = withMadeStalls(withMadeTimes(aimed, failure.history), failure.history);
  const rest = withoutParts(withFaults(made, operations), new Set(writes.map(callIdOf)));
  const only = rest && withOnly(round, rest, withProbability(random, 85) ? failure : undefined);
  if (only === undefined) return undefined;
  const filled = withSeries(only, writes, 0, failed);
  const revealed = withProbability(random, round.untilMs < plan.phases.safetyMs ? 70 : 30)
    ? withLastKill(filled, failed)
    : undefined;
  // The check `majority` finds out which node leads at each checkpoint, and later cuts need to know that.
  return withoutAudits(
    revealed ?? filled,
    failure,
    roundsOf(only).length > 1 ? lateAudits : ["majority", ...lateAudits],
  );
}

/** The writes of the evidence, the large ones, and the last others. @param keepsCount all since the last snapshot, so that the next is due as before */
function earlierWritesOf({ fromMs }: Round, failed: FailedStore, keepsCount: boolean) {
  const { failure, random } = failed;
  const writes = writesOf(failed).filter(({ atMs }) => atMs <= fromMs);
  const harmed = harmedNodeOf(failed);
  const lastMs = failure.snapshots?.findLast(({ member, atMs }) => member === harmed && atMs <= fromMs)?.atMs ?? 0;
  // Checkpoints and elections also add entries to the log.
  const due = writes.filter(({ atMs }) => atMs >= lastMs).length + between(random, { min: -1, max: 6 });
  const count = oneOf(random, keepsCount ? [due, due, due, writes.length] : [0, 0, 4, due, writes.length]);
  const load = new Set(idsOf(loadOf(failed)));
  return writes.filter(
    (call, position) => position >= writes.length - count || !load.has(callIdOf(call)) || isLarge(call.operation),
  );
}

/** Kills the harmed node at the end. Undefined if that node has never ended in the run, which then needed no restart. */
function withLastKill(plan: Plan, failed: FailedStore): Plan | undefined {
  const { failure, random, allows } = failed;
  const harmed = harmedNodeOf(failed);
  const hasEnded = failure.history.some((it) => it.type === "life" && it.event === "ended" && it.member === harmed);
  if (harmed === undefined || !hasEnded) return undefined;
  const { safetyMs } = plan.phases;
  const waitMs = oneOf(random, [0, 300, 1_000]);
  const kill = at(safetyMs + waitMs).kill(harmed);
  return allows(kill.fault)
    ? withoutAudits(withFaults(delayed(plan, waitMs + 1, safetyMs), [kill]), failure, lateAudits)
    : undefined;
}
