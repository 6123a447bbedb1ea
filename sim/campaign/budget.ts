/*
 * The limit of a search or of shrinking. A limit in runs gives the same result on every machine; one in time does not.
 */
import { amountText } from "../../reports/html.ts";

/** The work ends at the limit that it reaches first. Either may be infinite. */
export interface Budget {
  readonly ms: number;
  readonly runs: number;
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

/** Begins the budget. The returned function tells whether a further run may begin. */
export function spending({ ms, runs }: Budget, signal?: AbortSignal): (runsSoFar: number) => boolean {
  const endMs = performance.now() + ms;
  return (runsSoFar) => runsSoFar < runs && performance.now() < endMs && signal?.aborted !== true;
}
