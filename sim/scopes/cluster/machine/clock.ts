/*
 * The clock of a simulated machine, with offset, drift and jumps. The time that a process reads never decreases: after
 * a jump back, the clock stands still until simulated time has caught up, the faults end, or the next process starts.
 * Ticks follow the drift but not the jumps, as timers do. All times are whole microseconds.
 */

const million = 1_000_000;

export class SimClock {
  #originUs: number;
  #originLocalUs: number;
  #driftPpm: number;
  #shownUs: number;
  /** How far the wall clock was set before its start. Processes see a clock that starts at 0 instead. */
  #wallBehindUs = 0;

  constructor(start: { readonly timeUs: number; readonly offsetMs: number; readonly driftPpm: number }) {
    this.#originUs = start.timeUs;
    this.#originLocalUs = start.offsetMs * 1_000;
    this.#driftPpm = start.driftPpm;
    this.#shownUs = this.#originLocalUs;
  }

  /** The member's time, in whole milliseconds; never less than the current process read before. */
  nowMs(timeUs: number): number {
    const localUs = this.#localUs(timeUs);
    if (localUs > this.#shownUs) this.#shownUs = localUs;
    return Math.floor(this.#shownUs / 1_000);
  }

  /** Starts a new process, which does not know the times that the previous one read. */
  beginProcess(timeUs: number): void {
    this.#rebase(timeUs);
    this.#wallBehindUs -= Math.min(0, this.#originLocalUs);
    this.#originLocalUs = Math.max(0, this.#originLocalUs);
    this.#shownUs = this.#originLocalUs;
  }

  /** The wall clock, which follows all jumps; never below 0. */
  wallMs(timeUs: number): number {
    return Math.max(0, Math.floor((this.#localUs(timeUs) - this.#wallBehindUs) / 1_000));
  }

  /** Moves the clock. A jump forwards has an immediate effect; after a jump backwards the clock stands still. */
  jump(timeUs: number, byMs: number): void {
    this.#rebase(timeUs);
    this.#originLocalUs += byMs * 1_000;
  }

  /** Lets a clock that stands still after a jump back run on from its present time. The wall clock stays behind. */
  resume(timeUs: number): void {
    const behindUs = this.#shownUs - this.#localUs(timeUs);
    if (behindUs <= 0) return;
    this.#originLocalUs += behindUs;
    this.#wallBehindUs += behindUs;
  }

  /** Sets the clock's speed to (1 + ppm / 10^6) of simulated time; ppm > −10^6. */
  setDrift(timeUs: number, driftPpm: number): void {
    this.#rebase(timeUs);
    this.#driftPpm = driftPpm;
  }

  /** Simulated time in which this clock advances by `localMs`; at least 1 µs. */
  durationUs(localMs: number): number {
    if (this.#driftPpm === 0) return Math.max(1, localMs * 1_000);
    return Math.max(1, Math.round((localMs * 1_000 * million) / (million + this.#driftPpm)));
  }

  #rebase(timeUs: number): void {
    this.#originLocalUs = this.#localUs(timeUs);
    this.#originUs = timeUs;
  }

  #localUs(timeUs: number): number {
    const elapsedUs = timeUs - this.#originUs;
    const driftUs = this.#driftPpm === 0 ? 0 : Math.floor((elapsedUs * this.#driftPpm) / million);
    return this.#originLocalUs + elapsedUs + driftUs;
  }
}
