/*
 * The cuts for plans of a store file: fewer rounds, operations in place of many writes, and milder faults.
 */

import { at } from "../../plan/faults/timeline.ts";
import type { Plan } from "../../plan/plan.ts";
import { type Round, roundsOf } from "../../plan/rounds.ts";
import { withProbability } from "../../random-values.ts";
import type { FailedPlan, FailedStore } from "./failed-plan.ts";
import { withMadeTargets } from "./made-plan.ts";
import { type Cut, readableParts } from "./next-cut.ts";
import { withEarlierEnd } from "./part-cuts.ts";
import { showsAfterRestarts, withLastKill, withRoundAlone } from "./round-alone.ts";
import { withoutRound } from "./round-cuts.ts";
import { sizeOf, withoutSpan } from "./shrink-plan.ts";
import { asKill, asPartition, withReplacedFaults, withTimedInterrupts } from "./simpler-faults.ts";
import {
  snapshotOperationOf,
  withLaggingFollower,
  withShortBacklog,
  withSnapshotsAsOperations,
} from "./snapshot-cuts.ts";

/** Returns the cuts that a store gets in addition to those of `partCuts`. */
export function storeCuts(failed: FailedStore): Cut[] {
  const { plan, failure, allows } = failed;
  const mayIsolate = allows(at(0).isolate("leader").fault);
  const bySnapshot = (cut: (failed: FailedPlan, name: string) => Plan | undefined) => () =>
    snapshotOperationOf(failed).map((name) => cut(failed, name))[0];
  const killed = (it: Plan | undefined) => it && withLastKill(it, failed);
  const isOneRound = roundsOf(plan).length === 1;
  const ofSnapshots = (failure.snapshots === undefined ? 0.2 : 1) * (isOneRound ? 1 : 0.7);
  return [
    ...(isOneRound ? [] : roundCuts(failed)),
    {
      name: "snapshots",
      probability: 0.35 * ofSnapshots,
      patience: 8,
      propose: bySnapshot(withSnapshotsAsOperations),
    },
    { name: "backlog", probability: 0.25 * ofSnapshots, patience: 8, propose: bySnapshot(withShortBacklog) },
    { name: "lag", probability: mayIsolate ? 0.06 * ofSnapshots : 0, propose: bySnapshot(withLaggingFollower) },
    { name: "kill for end", probability: 0.2, patience: 5, propose: () => killed(withEarlierEnd(failed)) },
    {
      name: "targets",
      probability: 0.6,
      gain: 0.05,
      propose: () => withMadeTargets(plan, failure.events, ["follower"]),
    },
    { name: "interrupts", probability: 0.6, gain: 0.06, propose: () => withTimedInterrupts(plan, failure) },
    ...milderCuts(failed),
  ];
}

/** Milder faults remove no part, but the cause names the faults. So a small plan gets several attempts. */
function milderCuts({ plan, random, allows }: FailedStore): Cut[] {
  const gain = sizeOf(plan) > readableParts ? 0.02 : 0.08;
  const partitions = () => withReplacedFaults(plan, asPartition, allows, withProbability(random, 40));
  return [
    { name: "partitions", probability: 0.4, gain, patience: 5, propose: partitions },
    { name: "kills", probability: 0.6, gain, patience: 5, propose: () => withReplacedFaults(plan, asKill, allows) },
  ];
}

function roundCuts(failed: FailedStore): Cut[] {
  const { plan, failure } = failed;
  // The used part can end with the checkpoint of the failing round.
  const rounds = roundsOf(plan).filter(
    ({ fromMs }) => fromMs < Math.min(failure.shownMs ?? Infinity, failure.reachedMs ?? Infinity),
  );
  const shares = sharesOfHarm(rounds, failed);
  return rounds.flatMap((round, position): Cut[] => {
    const isLast = position === rounds.length - 1;
    const [share = 0, before = 0] = [shares[position], shares[position - 1]];
    const soFar = shares.slice(0, position + 1).reduce((sum, it) => sum + it, 0);
    const probability = 0.4 * share;
    const name = `round ${position} of ${rounds.length}`;
    const pair = { ...round, fromMs: rounds[position - 1]?.fromMs ?? 0 };
    const prefix = (): Plan | undefined => {
      const early = withoutSpan(plan, { fromMs: round.untilMs, toMs: plan.phases.safetyMs });
      return (early && withLastKill(early, failed)) ?? early;
    };
    return [
      { name: `only ${name}`, probability, patience: 14, propose: () => withRoundAlone(round, failed) },
      {
        name: `pair to ${name}`,
        probability: position > 1 ? 0.4 * share + 0.2 * before : 0,
        patience: 8,
        propose: () => withRoundAlone(pair, failed),
      },
      { name: `up to ${name}`, probability: isLast ? 0 : 0.6 * soFar, propose: prefix },
      {
        name: `without ${name}`,
        probability: isLast ? 0 : 0.4 * (1 - share),
        propose: () => withoutRound(round, plan, failure),
      },
    ];
  });
}

/** For each round, the probability that it does the harm. That is mostly the round which shows it, or that of its evidence. */
function sharesOfHarm(rounds: readonly Round[], failed: FailedPlan): number[] {
  const { parts, failure } = failed;
  const earlierWeight = showsAfterRestarts(failed) ? 0.7 : 0.12;
  const evidence = parts.filter(({ role }) => role === "evidence" || role === "support");
  const timesMs = [...evidence.map(({ atMs }) => atMs), failure.haltedMs ?? 0];
  const weights = rounds.map(({ fromMs, untilMs }, position) => {
    const later = rounds.length - 1 - position;
    return (later === 0 ? 1 : earlierWeight / later) + Number(timesMs.some((ms) => fromMs < ms && ms <= untilMs));
  });
  return weights.map((weight) => weight / weights.reduce((sum, it) => sum + it, 0));
}
