/*
 * A clock that jumps from timer to timer.
 */
import type { Later } from "../../../scenarios/later.ts";

export function virtualClock() {
  let timeMs = 0;
  const timers: { readonly atMs: number; readonly work: () => void }[] = [];
  const later: Later = (delayMs, work) => {
    timers.push({ atMs: timeMs + delayMs, work });
    timers.sort((a, b) => a.atMs - b.atMs);
  };
  /** Fires the next timer. Returns false if none is left. */
  const step = (): boolean => {
    const timer = timers.shift();
    if (timer === undefined) return false;
    timeMs = timer.atMs;
    timer.work();
    return true;
  };
  /** Returns when no timer is left. */
  const run = (): void => {
    while (step());
  };
  return { nowMs: () => timeMs, later, step, run };
}
