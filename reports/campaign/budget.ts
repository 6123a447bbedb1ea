/*
 * The limit of a search or of shrinking. A limit in runs gives the same result on every machine; one in time does not.
 */

import { type AnyPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { storeIn } from "../../scenarios/plan/plan.ts";
import { hasExceededBudget } from "../../scenarios/run/budget/excess.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { amountText } from "../host/html.ts";

/** The work ends at the limit that it reaches first. Each may be infinite. */
export interface Budget {
  readonly ms: number;
  readonly runs: number;
  /** The sum of {@link effortOf} all runs. Absent: no limit. */
  readonly effort?: number;
}

export const noBudget: Budget = { ms: 0, runs: 0 };

/** Undefined if the user has given neither limit. */
export function budgetOf(given: { readonly seconds?: number | undefined; readonly runs?: number | undefined }) {
  if (given.seconds === undefined && given.runs === undefined) return undefined;
  return { ms: (given.seconds ?? Infinity) * 1_000, runs: given.runs ?? Infinity } satisfies Budget;
}

export const isEmpty = ({ ms, runs }: Budget): boolean => ms <= 0 || runs <= 0;

/** `60 s or 200 runs` */
export const budgetText = ({ ms, runs }: Budget): string =>
  [Number.isFinite(ms) && `${ms / 1_000} s`, Number.isFinite(runs) && amountText(runs, "run")]
    .filter(Boolean)
    .join(" or ");

/** The counts of a run show little of the work of a runaway node. */
const runawayEffort = 15_000;

/**
 * The cost of a run on a Go server, from counts that are the same on every machine. On etcd, a unit is about a millisecond
 * of CPU time.
 */
export function effortOf({ plan, checks, history, operations, events = 0 }: RunResult<AnyPlan>): number {
  if (hasExceededBudget({ checks })) return runawayEffort;
  // A core starts no process, and its calls pass no socket.
  if (isGuestPlan(plan) && storeIn(plan)?.isCore) return 5 + operations / 10 + events / 200;
  // The history lacks the calls and restarts of exercises.
  if (checks.some(({ name }) => name === "exercises")) return 100 + events / 10;
  const starts = history.filter((it) => it.type === "life" && it.event === "started").length;
  const members = history.find((it) => it.type === "meta")?.members.length ?? 1;
  return 50 * starts + members * operations + events / 50;
}

/** Begins the budget. The returned function tells whether a further run may begin. */
export function spending({ ms, runs, effort = Infinity }: Budget, signal?: AbortSignal) {
  const endMs = performance.now() + ms;
  return (runsSoFar: number, effortSoFar = 0): boolean =>
    runsSoFar < runs && effortSoFar < effort && performance.now() < endMs && signal?.aborted !== true;
}
