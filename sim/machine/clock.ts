/*
 * The clocks of one machine. A jump changes only the wall clock, and a drift changes both.
 */
import type { Random } from "../../core/index.ts";
import { nsPerMs, nsPerUs, type Timeline } from "./timeline.ts";

/** Every run begins on 1 January 2026. */
export const firstWallUs = 1_767_225_600_000_000;
/** Leaves time before the run, in which saved processes were initialized. */
const firstMonotonicNs = 60_000 * nsPerMs;
/** Less than a packet needs between two machines, so none arrives before it was sent. */
const skewNsMax = 20 * nsPerUs;
/** Computation and packets take multiples of this time. */
const stepNs = 100;
/**
 * What a boot adds to `firstMonotonicNs`. The first boot adds more, so a power loss sets the monotonic clock back.
 * Both are short, because the timers of a saved process see this time pass.
 */
const uptimesUs = { first: { min: 10e6, spread: 50e6 }, later: { min: 0, spread: 10e6 } };

export class Clock {
  /** Stands for the time from one boot to the next. Its id has 32 hex digits, and is absent until `beginBoot`. */
  boot: { readonly id?: string } = {};
  /** Each runs after a jump. */
  readonly jumpWatchers = new Set<() => void>();
  readonly #timeline: Timeline;
  #rate = 1;
  /** The true time at which the rate last changed, and this clock's time then. */
  #changed: { readonly trueNs: number; readonly ownNs: number };
  #monotonicOffsetNs = firstMonotonicNs;
  #offsetUs = 0;
  #skewNs = 0;

  /** @param startMs the clock's time at the start of the timeline, from the beginning of a run */
  constructor(timeline: Timeline, startMs = 0) {
    this.#timeline = timeline;
    this.#changed = { trueNs: 0, ownNs: startMs * nsPerMs };
  }

  get monotonicNs(): number {
    return this.#monotonicOffsetNs + this.#ownNs();
  }

  get wallUs(): number {
    return firstWallUs + this.#offsetUs + Math.floor(this.#ownNs() / nsPerUs);
  }

  /** The wall clock of users' programs. It counts from the start of a run, because a number has only 53 bits. */
  get wallNs(): number {
    return this.#offsetUs * nsPerUs + this.#ownNs() + this.#skewNs;
  }

  /** Shifts `wallNs` a little, so that programs that start together take different names and seeds from the time. */
  skew(random: Random, ip: number): void {
    this.#skewNs = random.below(skewNsMax / stepNs) * stepNs + (ip % stepNs);
  }

  /** The true time that passes while this clock advances by so much. */
  trueNsOf(durationNs: number): number {
    return Math.ceil(durationNs / this.#rate);
  }

  jump(byMs: number): void {
    this.#offsetUs += byMs * 1_000;
    for (const watcher of [...this.jumpWatchers]) watcher();
  }

  /** Sets the wall clock more finely than a jump. No process may run. */
  shift(byNs: number): void {
    const byUs = Math.floor(byNs / nsPerUs);
    this.#offsetUs += byUs;
    this.#skewNs += byNs - byUs * nsPerUs;
  }

  /** The monotonic clock begins again, and the wall clock goes on. No process may run. */
  beginBoot(random: Random): void {
    const { min, spread } = this.boot.id === undefined ? uptimesUs.first : uptimesUs.later;
    this.#monotonicOffsetNs = firstMonotonicNs + (min + random.below(spread)) * nsPerUs - this.#ownNs();
    this.boot = { id: Array.from({ length: 32 }, () => random.below(16).toString(16)).join("") };
  }

  /** Advances both clocks, as if the machine had been suspended for that time. */
  skip(byMs: number): void {
    this.#changed = { ...this.#changed, ownNs: this.#changed.ownNs + byMs * nsPerMs };
  }

  /** Returns a clock that shows the same times until one of the two is changed. */
  copy(): Clock {
    const copy = Object.assign(new Clock(this.#timeline), { boot: this.boot });
    [copy.#rate, copy.#changed, copy.#monotonicOffsetNs] = [this.#rate, this.#changed, this.#monotonicOffsetNs];
    [copy.#offsetUs, copy.#skewNs] = [this.#offsetUs, this.#skewNs];
    return copy;
  }

  setDrift(ppm: number): void {
    this.#changed = { trueNs: this.#timeline.nowNs, ownNs: this.#ownNs() };
    this.#rate = 1 + ppm / 1e6;
  }

  #ownNs(): number {
    return this.#changed.ownNs + Math.floor((this.#timeline.nowNs - this.#changed.trueNs) * this.#rate);
  }
}
