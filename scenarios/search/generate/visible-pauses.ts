/*
 * Keeps the assumption of lease reads: a member's clock runs while the member is paused (core/raft/read-lease.ts). A
 * simulated clock stands still after a jump back. A leader that is paused during that time sees neither ticks nor time
 * pass, like a suspended virtual machine, and answers reads from a lease that has ended.
 */
import type { PlannedFault } from "../../plan/faults/faults.ts";

/** A slow clock needs longer than the length of the jump to catch up. */
const slowClockFactor = 1.25;

/** Returns the faults in the order of time. A jump back goes forward instead if it could hide a part of a pause. */
export function withVisiblePauses(faults: readonly PlannedFault[]): readonly PlannedFault[] {
  const pausesMs = faults.filter(({ fault }) => fault.fault === "pause").map(({ atMs }) => atMs);
  let isPaused = false;
  let stillUntilMs = 0;
  return faults
    .toSorted((a, b) => a.atMs - b.atMs)
    .map(({ atMs, fault }) => {
      if (fault.fault === "pause") isPaused = true;
      else if (fault.fault === "resume" && fault.target === "all") isPaused = false;
      if (fault.fault !== "clockJump" || fault.byMs >= 0) return { atMs, fault };
      const untilMs = Math.max(stillUntilMs, atMs) - fault.byMs * slowClockFactor;
      if (isPaused || pausesMs.some((pauseMs) => atMs <= pauseMs && pauseMs <= untilMs)) {
        return { atMs, fault: { ...fault, byMs: -fault.byMs } };
      }
      stillUntilMs = untilMs;
      return { atMs, fault };
    });
}
