/*
 * Lets a round of a simulated store fail without the others. The earlier rounds mostly only give it some data, and the later
 * ones only reveal its harm by a restart. So a few writes and one kill take their place.
 */
import type { Random } from "../../../core/index.ts";
import { at } from "../../plan/faults/timeline.ts";
import type { Plan } from "../../plan/plan.ts";
import { type Round, roundsOf } from "../../plan/rounds.ts";
import { between, oneOf, withProbability } from "../../random-values.ts";
import {
  type FailedPlan,
  type FailedStore,
  harmedNodeOf,
  idsOf,
  lateAudits,
  loadOf,
  withoutAudits,
} from "./failed-plan.ts";
import { withMadeCalls, withMadeStalls, withMadeTargets } from "./made-plan.ts";
import { callIdOf, isLarge, withoutParts } from "./plan-parts.ts";
import { withOnly } from "./round-cuts.ts";
import { withTimedInterrupts } from "./simpler-faults.ts";
import { operationsFor, snapshotOperationOf } from "./snapshot-cuts.ts";
import { delayed, rescheduled, withFaults } from "./time-cuts.ts";
import { withSeries, writesOf } from "./write-series.ts";

/** Keeps only that time of the plan, with a random choice of what replaces the rest. */
export function withRoundAlone(round: Round, failed: FailedStore): Plan | undefined {
  const { plan, failure, random } = failed;
  const { snapshots = [] } = failure;
  const own = snapshots.filter(({ atMs }) => round.fromMs < atMs && atMs < round.untilMs);
  const operations = withProbability(random, 50)
    ? snapshotOperationOf(failed).flatMap((name) => operationsFor(own, failed, name))
    : [];
  const writes = earlierWritesOf(round, failed, operations.length === 0 && own.length > 0);
  const timed = (withProbability(random, 50) && withTimedInterrupts(plan, failure)) || plan;
  const aimed = withMadeTargets(timed, failure.events, oneOf(random, [["follower"], ["follower", "leader"]])) ?? timed;
  const made = withMadeStalls(withMadeCalls(aimed, failure), failure.history);
  const rest = withoutParts(withFaults(made, operations), new Set(writes.map(callIdOf)));
  const only = rest && withOnly(round, rest, withProbability(random, 85) ? failure : undefined);
  if (only === undefined) return undefined;
  const varied = withProbability(random, 50) ? withOtherSleepers(only, random) : only;
  const filled = rescheduled(withSeries(varied, writes, 0, failed), random);
  const revealed = withProbability(random, round.untilMs < plan.phases.safetyMs || showsAfterRestarts(failed) ? 70 : 30)
    ? withLastKill(filled, failed)
    : undefined;
  // The check `majority` finds out which node leads at each checkpoint, and later cuts need to know that.
  return withoutAudits(
    revealed ?? filled,
    failure,
    roundsOf(only).length > 1 ? lateAudits : ["majority", ...lateAudits],
  );
}

/** Lets each stall choose other sleepers. The choice depends on the node and on `byMs`, and the round may run at another node. */
const withOtherSleepers = (plan: Plan, random: Random): Plan => ({
  ...plan,
  faults: plan.faults.map(({ atMs, fault }) => ({
    atMs,
    fault: fault.fault === "stall" ? { ...fault, byMs: Math.max(1, fault.byMs - random.below(8)) } : fault,
  })),
});

/**
 * Returns the writes of the evidence, the large ones, and the last others.
 *
 * @param keepsCount prefers all writes since the last snapshot, so that the next one is due at the same time as before
 */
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

/** Whether the check `restarts` has killed a node before the violation showed. The harm may then be of any round. */
export const showsAfterRestarts = ({ whole, failure: { history, shownMs = Infinity } }: FailedPlan): boolean =>
  history.some(
    (it) => it.type === "fault" && it.fault === "kill" && whole.phases.safetyMs < it.atMs && it.atMs < shownMs,
  );

/** Kills the harmed node at the end. Undefined if that node has never ended in the run, which then needed no restart. */
export function withLastKill(plan: Plan, failed: FailedStore): Plan | undefined {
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
