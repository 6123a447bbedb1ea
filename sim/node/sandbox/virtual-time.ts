/*
 * Replaces the clocks, timers and random numbers of this process while a program is simulated, and restores them
 * afterwards. Time 0 is a fixed date, so dates are the same in every run.
 */

import { syncBuiltinESMExports } from "node:module";
import FakeTimers from "@sinonjs/fake-timers";
import { MisuseError } from "../../../scenarios/targets/client/misuse.ts";
import { callersOf, placeOf } from "./escapes.ts";
import { seedRandomSources } from "./random-sources.ts";
import { RealGlobals } from "./real-globals.ts";
import { replace } from "./replace.ts";
import { replaceWallClock } from "./wall-clock.ts";
import { withoutStack } from "./without-stack.ts";

const realTimeout = AbortSignal.timeout;
const epochMs = Date.UTC(2026, 0, 1);
/** A program that sets more immediates without a pause polls. Each further one takes a millisecond. */
const immediatesMax = 1_000;
/** A program that reads the clock more often without waiting is in a loop that only real time would end. */
const clockReadsMax = 100_000;

/** @throws MisuseError while the fake timers of a test runner are installed */
export function assertRealTimers(): void {
  if (!("clock" in setTimeout || "clock" in Date)) return;
  throw new MisuseError(
    "fake timers are installed, but simulate() has its own; call vi.useRealTimers() or jest.useRealTimers() before it",
  );
}

/** How the process that is running sees the time. */
export interface ProcessView {
  clockOffsetMs(): number;
  /** The value of `performance.now` at its start. */
  startMs(): number;
}

export class VirtualTime {
  readonly #clock: FakeTimers.Clock;
  readonly #fail: (error: unknown) => void;
  readonly #restorers: readonly (() => void)[];
  #clockReads = 0;

  /**
   * @param fail receives the errors that timers throw
   * @param isInRun false for code that keeps the real time. Absent if the run has its thread to itself
   */
  constructor(seed: number, view: ProcessView, fail: (error: unknown) => void, isInRun?: () => boolean) {
    const real = new RealGlobals();
    this.#fail = fail;
    this.#clock = FakeTimers.install({
      now: epochMs,
      shouldClearNativeTimers: true,
      toFake: [
        "performance",
        "hrtime",
        "setTimeout",
        "clearTimeout",
        "setInterval",
        "clearInterval",
        "setImmediate",
        "clearImmediate",
      ],
    });
    performance.now = this.#counted(performance.now);
    this.#restorers = [
      this.#delayTimers(),
      ...replaceWallClock(this.#counted(() => this.#clock.now + view.clockOffsetMs())),
      replace(process, { uptime: () => (performance.now() - view.startMs()) / 1_000 }),
      ...seedRandomSources(seed),
      replace(AbortSignal, { timeout: (ms: number) => timeoutSignal(ms, setTimeout) }),
      ...(isInRun === undefined ? [] : real.keepUnless(isInRun)),
    ];
    // Updates named imports, for example `setTimeout` of node:timers/promises.
    syncBuiltinESMExports();
  }

  /** The object through which all timers are set and cleared. */
  get timers(): object {
    return this.#clock;
  }

  /** Time of the program's next timer. */
  get nextTimerMs(): number {
    // The package has no documented way to read this.
    const callAt = this.#clock.timerHeap?.peek()?.callAt;
    return callAt === undefined ? Number.POSITIVE_INFINITY : callAt - epochMs;
  }

  /** Moves the program's clock; no timer may be due on the way. */
  moveTo(nowMs: number): void {
    this.#clockReads = 0;
    this.#clock.now = epochMs + nowMs;
  }

  runNextTimer(): void {
    this.#clockReads = 0;
    try {
      this.#clock.next();
    } catch (error) {
      this.#fail(error);
    }
  }

  restore(): void {
    // `uninstall` needs the clock's own functions.
    for (const restore of this.#restorers.toReversed()) restore();
    this.#clock.uninstall();
    syncBuiltinESMExports();
  }

  /** Makes loops over timers take time. As in Node, a timeout lasts at least a millisecond. Returns its undo. */
  #delayTimers(): () => void {
    const clock = this.#clock;
    const { setTimeout, setInterval, setImmediate } = clock;
    const atLeastOne = (ms = 1): number => (ms >= 1 ? Math.trunc(ms) : 1);
    clock.setTimeout = (work, ms, ...values) => setTimeout(work, atLeastOne(ms), ...values);
    clock.setInterval = (work, ms, ...values) => setInterval(work, atLeastOne(ms), ...values);
    let immediates = 0;
    let lastMs = 0;
    clock.setImmediate = (work, ...values) => {
      immediates = clock.now > lastMs + 1 ? 1 : immediates + 1;
      lastMs = clock.now;
      if (immediates > immediatesMax) clock.now += 1;
      const immediate = setImmediate(work, ...values);
      clock.now = lastMs;
      return immediate;
    };
    return () => Object.assign(clock, { setTimeout, setInterval, setImmediate });
  }

  /** Fails the run in a busy loop. The clock then races, because the loop must end before anything can be reported. */
  #counted(now: () => number): () => number {
    const read = (): number => {
      this.#clockReads += 1;
      if (this.#clockReads === clockReadsMax) {
        const problem = `the program read the clock ${clockReadsMax} times without waiting${placeOf(callersOf(read))}`;
        this.#fail(new Error(`${problem}, so virtual time cannot pass; sleep in loops that retry or poll`));
      }
      if (this.#clockReads > clockReadsMax) this.#clock.now += 1_000;
      return now();
    };
    return read;
  }
}

/** As `AbortSignal.timeout`, with the timers of the caller. */
export function timeoutSignal(ms: number, setTimer: (work: () => void, ms: number) => unknown): AbortSignal {
  // Node throws its error then.
  if (!Number.isInteger(ms) || ms < 0 || ms >= 2 ** 32) realTimeout(ms);
  const controller = new AbortController();
  setTimer(() => controller.abort(timeoutError()), ms);
  return controller.signal;
}

/** Most of these signals outlive their calls, and the stack of a timer tells nothing. */
function timeoutError(): DOMException {
  return withoutStack(() => new DOMException("The operation was aborted due to timeout", "TimeoutError"));
}
