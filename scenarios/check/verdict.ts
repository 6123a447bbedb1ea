/*
 * The result of a check: "holds", "violated" with the smallest evidence, or "unknown" if the search reached its limit
 * or the history contains too little. A run with an unknown check has not passed.
 */
import type { HistoryEvent } from "../history/history.ts";

export type VerdictWord = "holds" | "violated" | "unknown";

/** One violation, small enough to verify by hand. */
export interface Violation {
  /** Constant name of the violated rule, for example "real-time" or "watch-gap". */
  readonly rule: string;
  /** One sentence with the expected and the actual values. */
  readonly text: string;
  /** Ids of the calls and watches involved, in the order of the history. */
  readonly calls: readonly number[];
  readonly watches: readonly number[];
}

export interface CheckResult {
  readonly name: string;
  readonly verdict: VerdictWord;
  /** One sentence: what was checked, or what was found. */
  readonly detail: string;
  readonly violations: readonly Violation[];
  /** How it was decided. "witness": by the revisions in the answers. "search": without revisions. */
  readonly method?: "witness" | "search";
  /** Number of operations or events that were checked. With 0, "holds" says little. */
  readonly judged: number;
  /**
   * For a check that must fail (expected-violation.ts): whether it failed, and the number of seeds of which at least
   * one must fail.
   */
  readonly meant?: { readonly wasSeen: boolean; readonly withinSeeds: number };
}

/** Limits of a check. They count steps and not time, so that a history has the same verdict on every machine. */
export interface CheckBudget {
  readonly steps: number;
}

export interface Check {
  readonly name: string;
  /** The guarantee that it checks, in one sentence. */
  readonly meaning: string;
  check(history: readonly HistoryEvent[], budget: CheckBudget): CheckResult;
}

/** Returns the worst verdict: violated, then unknown, then holds. Without any verdict, nothing was checked: unknown. */
export function worstVerdict(words: readonly VerdictWord[]): VerdictWord {
  if (words.includes("violated")) return "violated";
  return words.length === 0 || words.includes("unknown") ? "unknown" : "holds";
}

/** A result lists at most this many violations. */
export const violationsMax = 10;
