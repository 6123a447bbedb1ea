/*
 * Removes whole rounds. Each round begins with a healthy cluster, so most failures need only the one in which they show.
 */

import { isRepair } from "../../plan/faults/faults.ts";
import type { Plan } from "../../plan/plan.ts";
import { openingMs, type Round, roundsOf } from "../../plan/rounds.ts";
import { evidenceTimesOf, type Failure } from "./plan-parts.ts";
import { readable, withoutSpan } from "./shrink-plan.ts";
import { leaderAt, withSwappedLeaders } from "./time-cuts.ts";

/** The rounds that may suffice, the most likely first: the failing one, that of the first evidence, and the last two. */
export function suspectedRounds(plan: Plan, failure: Failure): Round[] {
  const rounds = roundsOf(plan);
  const endMs = Math.min(failure.shownMs ?? Infinity, failure.reachedMs ?? plan.phases.safetyMs);
  const positionAt = (ms: number): number => rounds.findIndex(({ untilMs }) => Math.min(ms, endMs) <= untilMs);
  const [first, last] = [positionAt(Math.min(...evidenceTimesOf(failure))), positionAt(endMs)];
  const spanOf = (from: number, to: number): Round[] => {
    const [begin, end] = [rounds[from], rounds[to]];
    return begin && end && to - from + 1 < rounds.length ? [{ fromMs: begin.fromMs, untilMs: end.untilMs }] : [];
  };
  return [...spanOf(last, last), ...(first < last ? spanOf(first, first) : []), ...spanOf(last - 1, last)];
}

/** The plan with only that time of its fault phase. */
export function withOnly({ fromMs, untilMs }: Round, plan: Plan, failure?: Failure): Plan | undefined {
  const early = withoutSpan(plan, { fromMs: untilMs, toMs: plan.phases.safetyMs });
  return early && fromMs > 0 ? withoutRound({ fromMs: 0, untilMs: fromMs }, early, failure) : early;
}

/**
 * Removes a round with the checkpoint at its end. The calls that create the keys stay.
 *
 * @param failure of a simulated run. The leader before the round then takes the place of the leader after it
 */
export function withoutRound({ fromMs, untilMs }: Round, plan: Plan, failure?: Failure): Plan | undefined {
  const span = { fromMs: Math.min(untilMs, Math.max(openingMs, fromMs + 1)), toMs: untilMs + 1 };
  return withoutSpan(failure ? withSwappedLeaders(plan, failure, [fromMs, untilMs], untilMs) : plan, span);
}

/** Real nodes elect another leader in each run. So a fault that has hit the leader gets that role, and repairs reach all. */
export function withRoles(plan: Plan, failure: Failure): Plan {
  const rounds = roundsOf(plan);
  const faults = plan.faults.map(({ atMs, fault }) => {
    const leader = leaderAt(rounds.findLast(({ fromMs }) => fromMs < atMs)?.fromMs ?? 0, failure);
    const isAimed = "target" in fault && fault.target === leader;
    return { atMs, fault: isAimed ? { ...fault, target: isRepair(fault) ? "all" : "leader" } : fault };
  });
  return readable({ ...plan, faults }) ?? plan;
}
