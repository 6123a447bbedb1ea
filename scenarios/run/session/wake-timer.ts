/*
 * Reduces the number of wakes of a session. It requests a wake only if no earlier one is pending. The deadline of a
 * call is almost never reached; if its pending wake were forgotten when an earlier one is requested, every call would
 * need a new one.
 */

/** Real timers may fire this much early. Such a wake counts, and the session requests another one. */
const earlyMs = 2;

export class WakeTimer {
  /** Times of the pending wakes, each earlier than the one before it. */
  readonly #wakesMs: number[] = [];

  /** Removes this wake and all that were due before it. */
  woke(nowMs: number): void {
    const wakesMs = this.#wakesMs;
    while (wakesMs.length > 0 && nowMs >= (wakesMs[wakesMs.length - 1] as number) - earlyMs) wakesMs.pop();
  }

  /** Returns true if the world must be asked for a wake at that time. */
  wants(atMs: number): boolean {
    const wakesMs = this.#wakesMs;
    if (wakesMs.length > 0 && (wakesMs[wakesMs.length - 1] as number) <= atMs) return false;
    wakesMs.push(atMs);
    return true;
  }
}
