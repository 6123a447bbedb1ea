/*
 * The clocks that a guest can name, and its timers.
 */
import { firstWallUs } from "../../machine/clock.ts";
import type { Machine } from "../../machine/machine.ts";
import { get64, longs } from "../bytes.ts";
import { E, Refusal } from "../ptrace/errors.ts";

/** The unit of a `timespec`. */
export const nsPerSecond = 1e9;
/** The unit of times(2), and of the times in /proc. */
export const nsPerTick = 1e7;
/** The wall clock of a machine counts from this second. */
export const firstWallSeconds = firstWallUs / 1e6;
/** The timeline counts exactly for only 104 days, so a longer time never ends. */
const foreverNs = 30 * 86_400 * nsPerSecond;

/** Returns the nanoseconds that are left until a moment, as the machine's clock counts them. */
export type Deadline = () => number;
/** The deadline of a wait without a limit. */
export const never: Deadline = () => Number.POSITIVE_INFINITY;

/** CLOCK_REALTIME, its coarse form, its alarm, and CLOCK_TAI. */
export const isWallClock = (clock: number): boolean => [0, 5, 8, 11].includes(clock);
/** Whether that clock counts the CPU time of a thread or a process. */
export const isCpuClock = (clock: number): boolean => clock < 0 || clock === 2 || clock === 3;

/** A `timespec`. @param unitNs 1,000 gives a `timeval` */
export function timeBytes(ns: number, unitNs = 1, firstSecond = 0): Buffer {
  const seconds = Math.floor(ns / nsPerSecond);
  return longs(firstSecond + seconds, Math.floor((ns - seconds * nsPerSecond) / unitNs));
}

/** Reads what `timeBytes` writes. @throws Refusal */
export function nsIn(bytes: Buffer, unitNs = 1, firstSecond = 0): number {
  const [seconds, restNs] = [get64(bytes), get64(bytes, 8) * unitNs];
  if (seconds < 0 || restNs < 0 || restNs >= nsPerSecond) throw new Refusal(E.INVAL);
  return (seconds - firstSecond) * nsPerSecond + restNs;
}

/** The end of a duration that begins now. */
export function after({ clock }: Machine, durationNs: number): Deadline {
  const endNs = clock.monotonicNs + durationNs;
  return () => endNs - clock.monotonicNs;
}

/** The moment at which that clock shows this `timespec`. */
export function momentOf({ clock }: Machine, id: number, bytes: Buffer): Deadline {
  const endNs = nsIn(bytes, 1, isWallClock(id) ? firstWallSeconds : 0);
  return () => endNs - (isWallClock(id) ? clock.wallNs : clock.monotonicNs);
}

/** Linux lets a timer fire this much later. Go's monitor thread would otherwise poll three times as often. */
const slackNs = 50_000;

/** Runs the work when the deadline is due, unless the clock changes meanwhile. */
export function whenDue({ timeline, clock }: Machine, deadline: Deadline, work: () => void): void {
  const leftNs = Math.max(0, deadline());
  if (leftNs < foreverNs) timeline.at(timeline.nowNs + clock.trueNsOf(leftNs) + slackNs, work);
}

/** A timer of setitimer(2), timer_create(2) or timerfd_create(2). */
export class Timer {
  everyNs = 0;
  /** The expirations that its last signal stands for, less one. */
  overruns = 0;
  /** The id of a clock of the machine, or a function that reads a CPU time. */
  readonly clock: number | (() => number);
  readonly #machine: Machine;
  readonly #fire: (expirations: number) => void;
  #deadline: Deadline | undefined;
  /** The time from the deadline to the next expiration. */
  #periodsNs = 0;
  /** Only the last event that it has put on the timeline counts. */
  #events = 0;

  constructor(machine: Machine, clock: Timer["clock"], fire: (expirations: number) => void) {
    this.#machine = machine;
    this.clock = clock;
    this.#fire = fire;
  }

  /** 0 only if it is stopped. */
  get leftNs(): number {
    return this.#deadline === undefined ? 0 : Math.max(1_000, this.#next());
  }

  /** Without a deadline, it stops. */
  set(deadline?: Deadline, everyNs = 0): void {
    const { clock } = this.#machine;
    this.#deadline = deadline;
    this.#periodsNs = 0;
    this.everyNs = everyNs;
    if (deadline !== undefined) clock.jumpWatchers.add(this.#schedule);
    else clock.jumpWatchers.delete(this.#schedule);
    this.#schedule();
  }

  /** Call it when its process has used CPU time. */
  afterStep(): void {
    if (typeof this.clock === "function") this.#check();
  }

  readonly #next: Deadline = () => (this.#deadline ?? never)() + this.#periodsNs;

  readonly #schedule = (): void => {
    const event = ++this.#events;
    if (typeof this.clock === "number")
      whenDue(this.#machine, this.#next, () => event === this.#events && this.#check());
  };

  #check(): void {
    const [lateNs, { everyNs }] = [-this.#next(), this];
    if (lateNs < 0) return void this.#schedule();
    const expirations = everyNs > 0 ? 1 + Math.floor(lateNs / everyNs) : 1;
    this.#periodsNs += expirations * everyNs;
    if (everyNs === 0) this.set();
    else this.#schedule();
    this.#fire(expirations);
  }
}
