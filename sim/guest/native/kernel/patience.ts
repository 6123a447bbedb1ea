/*
 * Lets a thread that polls sleep for longer and longer. A poll takes a microsecond of virtual time and far more real time,
 * so a second of polling would otherwise take minutes. Linux too may take the processor from such a thread at any moment.
 */
import { nsPerMs, nsPerUs } from "../../machine/timeline.ts";
import { E } from "../linux/errors.ts";
import { callNumber } from "../linux/x86-64.ts";

/** By how much each poll in a row lengthens the sleep. A thread that works also reads clocks, so those count little. */
const growthNs = { poll: 4 * nsPerUs, manyReadings: nsPerUs, reading: 20 } as const;
/** A shorter sleep is left out. The longest is about one slice of Linux's scheduler. */
const sleepNs = { min: 200 * nsPerUs, max: 5 * nsPerMs } as const;

const numbersOf = (names: string): ReadonlySet<number> => new Set(names.split(" ").map(callNumber));
const yieldCall = callNumber("sched_yield");
const clockCalls = numbersOf("clock_gettime gettimeofday time times getrusage getcpu getpid gettid");
/** These return 0 if nothing has happened. */
const askingCalls = numbersOf(
  "poll ppoll select pselect6 epoll_wait epoll_pwait epoll_pwait2 wait4 io_getevents nanosleep clock_nanosleep",
);

/** One for each thread. The methods return how long it sleeps now, which is mostly 0. */
export class Patience {
  #nextNs = 0;

  /** @param isOfClock the vDSO has made the call, after many readings of a clock */
  afterCall(number: number, result: number, isOfClock: boolean): number {
    if (number === yieldCall) return this.#grow(isOfClock ? growthNs.manyReadings : growthNs.poll);
    if (result === E.AGAIN || (result === 0 && askingCalls.has(number))) return this.#grow(growthNs.poll);
    if (clockCalls.has(number)) return this.afterReading();
    this.reset();
    return 0;
  }

  /** For a single reading of a clock that has stopped the thread. */
  afterReading(): number {
    return this.#grow(growthNs.reading);
  }

  /** Call it when the thread waits of its own accord. */
  reset(): void {
    this.#nextNs = 0;
  }

  #grow(byNs: number): number {
    this.#nextNs = Math.min(sleepNs.max, this.#nextNs + byNs);
    return this.#nextNs < sleepNs.min ? 0 : this.#nextNs;
  }
}
