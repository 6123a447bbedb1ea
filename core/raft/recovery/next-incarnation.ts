/*
 * Incarnation numbers. Each start of a member has its own number, and a later start must have a higher one. Normally
 * the disk contains the previous number, and the next is higher. If the disk is an old copy, the clock makes the number
 * higher than those the disk does not know. If the clock is wrong too, the order is not guaranteed. A random part then
 * keeps the numbers different, and members that know a later incarnation report it (raft/recovery/incarnations.ts).
 */
import type { Random } from "../../ports.ts";

/** Number of values within one unit of the clock. */
const perUnit = 2 ** 18;
/** Shorter than the time needed to stop a process, restore its disk and start it again. */
const unitMs = 125;
/** From the year 2071 on the clock is ignored, and each number is derived from the previous one. */
const unitsMax = 3 * 2 ** 33;
/** Without a usable clock, the next number is higher by a random step up to this bound. */
const stepMax = 2 ** 24;

/** Highest valid number. The clock reaches 3 · 2^51; from there it would take 2 · 10^8 starts. */
export const incarnationMax = Number.MAX_SAFE_INTEGER - 2 ** 49;

/**
 * @param previous the previous incarnation on this disk, 0 for none; or a later one that another member reported
 * @param wallClockMs milliseconds since 1970 according to the machine
 * @returns a number above `previous`. For the same disk and clock, two results are equal with probability 2^-18, or
 *   2^-24 if the clock gives less than `previous`
 */
export function nextIncarnation(options: {
  readonly previous: number;
  readonly wallClockMs: number;
  readonly random: Random;
}): number {
  const { previous, wallClockMs, random } = options;
  const byClock = Math.min(Math.max(0, Math.floor(wallClockMs / unitMs)), unitsMax) * perUnit;
  return byClock > previous ? byClock + random.below(perUnit) : previous + 1 + random.below(stepMax);
}
