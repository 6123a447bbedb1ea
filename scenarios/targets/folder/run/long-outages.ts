/*
 * Finds the long outages among the faults that were made, so points, rounds and drills have the same rule.
 */

import { faultsThatHarm } from "../../../plan/faults/faults.ts";
import { type MadeFault, periodsOf } from "../../../run/excuses/evidence.ts";
import type { FolderSettings } from "../settings.ts";
import { shortOutageMs } from "./outages.ts";

/** An outage, or a jump of a clock, that exceeds a short outage. */
export interface LongOutage {
  readonly fromMs: number;
  readonly toMs: number;
  /** Correct services may be late until then, because the pauses between retries grow. */
  readonly lateUntilMs: number;
}

/** What a control run repeats. */
export interface Course extends Pick<FolderSettings, "allowError" | "excuseError"> {
  /** The phase of the drivers, with the waits after its faults. */
  readonly fromMs: number;
  readonly toMs: number;
  /** The beginning of the first fault. */
  readonly faultMs: number;
  /** The machines that only run commands. */
  readonly clients: readonly string[];
  /** The first driver that has given up in a long outage, and the beginning of that outage. */
  readonly givenUp?: { readonly name: string; readonly atMs: number } | undefined;
}

const outageNames: readonly string[] = faultsThatHarm(({ node }) => node !== "none" && node !== "stalled");

/** Returns those that have an effect at that time, the oldest first. */
export function longOutagesAt(nowMs: number, faults: readonly MadeFault[]): LongOutage[] {
  const outages = periodsOf(faults)
    .filter(
      ({ name, fromMs, toMs }) =>
        outageNames.includes(name) && Math.round((toMs === Infinity ? nowMs : toMs) - fromMs) > shortOutageMs,
    )
    .map(({ fromMs, toMs }) => ({ fromMs, toMs, lateUntilMs: toMs + (toMs - fromMs) }));
  const ofClocks = faults.filter(({ fault }) => fault.fault === "clockJump");
  const jumps = ofClocks.flatMap(({ fault, atMs }, position) => {
    const sizeMs = fault.fault === "clockJump" ? Math.abs(fault.byMs) : 0;
    // Each second jump sets the clock right.
    const rightMs = position % 2 === 0 ? (ofClocks[position + 1]?.atMs ?? nowMs) : atMs;
    return sizeMs > shortOutageMs ? { fromMs: atMs, toMs: atMs + sizeMs, lateUntilMs: rightMs + sizeMs } : [];
  });
  return [...outages, ...jumps]
    .filter(({ fromMs, lateUntilMs }) => fromMs <= nowMs && nowMs < lateUntilMs)
    .sort((a, b) => a.fromMs - b.fromMs);
}
