/*
 * Tells a slow server from a stuck one. The simulator repeats a run that has missed a time limit, and at that moment
 * keeps asking instead of going on with the plan. So the run itself, with its history and its digest, stays as it is.
 */

import type { Later } from "../later.ts";
import type { Overrun } from "../verdict/run-result.ts";
import { sleep, type Work } from "./work.ts";

/** The factor by which the simulator extends a missed time limit. */
export const patience = 10;

/** A time limit that has just passed. */
export interface MissedLimit {
  /** The rule that the run breaks with it. */
  readonly rule: string;
  readonly sinceMs: number;
  readonly limitMs: number;
  /** Asks once more. Returns whether the server has now done what the limit was for. */
  readonly attempt: () => Work<boolean>;
}

/** The caller waits for it before any step that could cure the server. In an ordinary run it ends at once. */
export type OnMissedLimit = (missed: MissedLimit) => Work;

const attemptsPerLimit = 20;

/** Repeats the attempt until it succeeds, or until `patience` times the limit have passed. Its part `backoffMs` counts once. */
export function* runOn(
  { rule, sinceMs, limitMs, attempt }: MissedLimit,
  { nowMs, later }: { readonly nowMs: () => number; readonly later: Later },
  backoffMs = 0,
): Work<Overrun> {
  const patientMs = limitMs > backoffMs ? patience * (limitMs - backoffMs) + backoffMs : patience * limitMs;
  for (let attempts = 1; ; attempts++, yield* sleep(later, Math.ceil(limitMs / attemptsPerLimit))) {
    const hasRecovered = yield* attempt();
    const waitedMs = Math.ceil(nowMs() - sinceMs);
    if (hasRecovered || waitedMs >= patientMs) return { rule, limitMs, waitedMs, attempts, hasRecovered };
  }
}
