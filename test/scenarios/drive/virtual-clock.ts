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
  /** Returns when no timer is left. */
  const run = (): void => {
    for (let timer = timers.shift(); timer !== undefined; timer = timers.shift()) {
      timeMs = timer.atMs;
      timer.work();
    }
  };
  return { nowMs: () => timeMs, later, run };
}
