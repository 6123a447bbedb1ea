/*
 * Applies the rules for a program: while it recovers, and to the history of its finished run.
 */
import { runBudget } from "../../../check/check-run.ts";
import { CheckContext, defaultCheckOptions } from "../../../check/context.ts";
import type { HistoryEvent } from "../../../history/history.ts";
import type { Concern, Evidence } from "./concern.ts";
import { endlessRetries } from "./endless-retry.ts";
import { lostKeys, staleRenewals } from "./lease-rules.ts";
import { unfencedWrites } from "./unfenced-write.ts";
import { lostWatches, skippedChanges } from "./watch-rules.ts";

/** The rules that an instance can still fulfil. The more specific ones come first. */
export const openConcerns = (evidence: Evidence): Concern[] =>
  [staleRenewals, endlessRetries, lostKeys, skippedChanges, lostWatches].flatMap((rule) => rule(evidence));

/** @param history the whole history, with the final reads */
export function finalConcerns(evidence: Evidence, history: readonly HistoryEvent[]): Concern[] {
  const logOf = () => new CheckContext(history, defaultCheckOptions, runBudget).log.entries;
  return [...unfencedWrites(evidence.activity, logOf), ...openConcerns(evidence)];
}
