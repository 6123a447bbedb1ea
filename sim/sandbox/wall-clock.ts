/*
 * Replaces all that tells the date: `Date`, `Intl`, and `Temporal` where it exists. Each process of the program sees the
 * time with its own offset.
 */
import FakeTimers from "@sinonjs/fake-timers";
import { replace } from "./replace.ts";

/** Returns an object whose `Date`, `Intl` and `Temporal` tell that time. */
export const wallClockOf = (nowMs: () => number): object =>
  Object.defineProperty(FakeTimers.createClock(), "now", { get: nowMs });

/**
 * @param nowMs returns the time since 1970 for the code that is running
 * @returns a function that restores the real objects
 */
export function replaceWallClock(nowMs: () => number): () => void {
  const clock = wallClockOf(nowMs);
  const names = ["Date", "Intl", "Temporal"].filter((name) => name in clock);
  return replace(globalThis, Object.fromEntries(names.map((name) => [name, Reflect.get(clock, name)])));
}
