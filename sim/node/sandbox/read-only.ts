/*
 * Lets the user's code look at a run without changing it. While such code runs, the clocks stand still, and each source of
 * random numbers and each call of a node refuses to work.
 */

/** Only one function runs at a time in a thread. */
export const readOnly = { isOn: false, hasReadClock: false };

/** Call it in place of the time that a read of a clock takes. */
export function noteClockRead(): void {
  readOnly.hasReadClock = true;
}

/** Call it in place of anything that would change the run. @param action such as "uses a timer" */
export function refuseChange(action: string): never {
  throw new Error(`it ${action}, which would change the run; it may only read`);
}

/** Returns that source of random numbers with such a refusal. */
export const guarded = (next: () => number) => (): number =>
  readOnly.isOn ? refuseChange("draws a random number") : next();
