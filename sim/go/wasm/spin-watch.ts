/*
 * Notices a process that computes without end, such as a loop on a closed channel. Its locks and selects let other
 * machines run, so no watchdog sees it, but they cost almost no virtual time, so its run would last for hours.
 *
 * The measure is the work since the process has last waited, and not real time. So the finding repeats exactly.
 */
import { lastSite } from "../../../scenarios/plan/faults/fault-fields.ts";

/** Locks, sends and selects. They take some seconds of a processor. */
export const busyStepsMax = 20_000_000;
/** Counting slows a slice down, so only one of this many is counted. */
const countEvery = 16;
/** A write to the output costs as much as this many steps. */
const stepsOfWrite = 100;

/** The site of a function that never stalls, so that its steps are counted too. No stall selects it. */
export const countedSite = lastSite + 1;

export class SpinWatch {
  #busySlices = 0;
  #steps = 0;

  /** Whether the guest must report the steps of its next slice. That does not change its schedule. */
  get counts(): boolean {
    return this.#busySlices % countEvery === countEvery - 1;
  }

  get spins(): boolean {
    return this.#steps > busyStepsMax;
  }

  /** Returns the number of steps for which this one stands. */
  noteStep(): number {
    const steps = this.counts ? countEvery : 0;
    this.#steps += steps;
    return steps;
  }

  noteWrite(): void {
    this.#steps += stepsOfWrite;
  }

  /** @param isBusy false: all goroutines wait */
  endSlice(isBusy: boolean): void {
    this.#busySlices = isBusy ? this.#busySlices + 1 : 0;
    if (!isBusy) this.#steps = 0;
  }
}
