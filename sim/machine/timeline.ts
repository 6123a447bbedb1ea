/*
 * Virtual time, the queue of future events, and the digest of a run. Times are nanoseconds.
 */
import { createHash } from "node:crypto";
import type { Later } from "../../scenarios/later.ts";
import { Schedule } from "./schedule.ts";

export const nsPerUs = 1_000;
export const nsPerMs = 1_000_000;
const unhashedMax = 4_096;

export class Timeline {
  readonly #schedule = new Schedule();
  readonly #hash = createHash("sha1");
  /** Each call of the hash costs more than hashing a short text. */
  #unhashed = "";
  #eventNs = 0;
  /** The time of the code that runs. It is ahead of the event's time while a process computes. */
  nowNs = 0;
  events = 0;
  /** Receives each effect that enters the digest. The bytes change afterwards. */
  onNote: ((effect: string, bytes?: Uint8Array, route?: Route) => void) | undefined;
  /** Receives the size of each message between two machines. */
  onMessage: ((route: Route, sizeBytes: number) => void) | undefined;
  /** The size of all that was sent, written or printed. */
  notedBytes = 0;
  /** The processes of users' programs that have started. */
  processes = 0;

  /** The time of the current event, which never decreases. */
  get nowMs(): number {
    return Math.floor(this.#eventNs / nsPerUs) / 1_000;
  }

  /** Events of one time run in the order in which they were added. */
  at(timeNs: number, work: () => void): void {
    const dueNs = Math.max(timeNs, this.#eventNs);
    this.#schedule.add(dueNs / nsPerUs, 0, 0, 0, 0, dueNs, work);
  }

  readonly later: Later = (delayMs, work) => this.at(this.nowNs + Math.ceil(delayMs * nsPerMs), work);

  /** Infinite if there is no event. */
  get nextUs(): number {
    return this.#schedule.nextTimeUs ?? Number.POSITIVE_INFINITY;
  }

  /** Follows another schedule. No event may be due before that time. */
  moveTo(timeUs: number): void {
    this.#eventNs = Math.max(this.#eventNs, Math.floor(timeUs * nsPerUs));
    this.nowNs = this.#eventNs;
  }

  /** Runs the next event. Returns false if there is none. */
  step(): boolean {
    const event = this.#schedule.take();
    if (event === undefined) return false;
    this.#eventNs = event.number;
    this.nowNs = event.number;
    this.events += 1;
    (event.payload as () => void)();
    return true;
  }

  /** Adds an effect of a process to the digest, with its time. */
  note(effect: string, bytes?: Uint8Array, route?: Route): void {
    this.onNote?.(effect, bytes, route);
    this.#unhashed += `${this.nowNs} ${effect}\n`;
    if (bytes !== undefined || this.#unhashed.length > unhashedMax) {
      this.#hash.update(this.#unhashed);
      this.#unhashed = "";
    }
    if (bytes === undefined) return;
    this.#hash.update(bytes);
    this.notedBytes += bytes.length;
    if (route !== undefined) this.onMessage?.(route, bytes.length);
  }

  /** 16 hex digits. */
  get digest(): string {
    return this.#hash.copy().update(this.#unhashed).digest("hex").slice(0, 16);
  }
}

/** The addresses of the machines between which bytes travel. It only describes an effect, and is not in the digest. */
export interface Route {
  readonly from: number;
  readonly to: number;
}
