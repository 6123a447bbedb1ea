/*
 * The answers of one node to one probe, as a list of outages. It has no clock and makes no call.
 *
 * An outage ends with any answer, also a late one to an earlier probe. So a node that answers each probe after 1.5 s is
 * slow, and has no long outage.
 */
import { assert } from "../../../../core/index.ts";

export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

export const overlap = (a: Period, b: Period): boolean => a.fromMs <= b.toMs && b.fromMs <= a.toMs;

/** A probe that has failed, or whose answer is overdue. */
export interface Miss {
  readonly askedMs: number;
  readonly atMs: number;
  /** It has failed at once, for example at a closed port. */
  readonly isRefusal: boolean;
}

/** A period with missed probes, and without an answer. */
export interface Outage {
  readonly fromMs: number;
  /** Undefined while it lasts. */
  toMs: number | undefined;
  /** Never empty. */
  readonly misses: Miss[];
}

/** The time that these consecutive misses cover. */
export const lengthMsOf = (misses: readonly Miss[]): number => (misses.at(-1)?.atMs ?? 0) - (misses[0]?.askedMs ?? 0);

/** False if one slow answer explains it, as on a busy machine. */
export const isMoreThanSlow = ({ misses }: Outage): boolean =>
  misses.length > 1 || misses.some(({ isRefusal }) => isRefusal);

/** A length with the precision of the probes. */
export const secondsText = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;

/** Call `answered` or `missed` in the order of time. An overdue probe can still be answered. */
export class Track {
  readonly outages: Outage[] = [];
  #answeredMs = -Infinity;
  /** When the newest answered probe was sent. */
  #provenMs = -Infinity;

  /** The outage that still lasts. */
  get outage(): Outage | undefined {
    const last = this.outages.at(-1);
    return last?.toMs === undefined ? last : undefined;
  }

  answered({ askedMs, atMs }: Omit<Miss, "isRefusal">): void {
    assert(askedMs <= atMs && atMs >= this.#answeredMs, "answers arrive in the order of time", askedMs, atMs);
    this.#answeredMs = atMs;
    this.#provenMs = Math.max(this.#provenMs, askedMs);
    const { outage } = this;
    if (outage !== undefined) outage.toMs = atMs;
  }

  missed(miss: Miss): void {
    if (miss.askedMs < this.#answeredMs) return;
    if (this.outage === undefined) this.outages.push({ fromMs: miss.askedMs, toMs: undefined, misses: [miss] });
    else this.outage.misses.push(miss);
  }

  /** Whether the node has answered a probe that was sent at this time or later. */
  hasAnsweredSince(timeMs: number): boolean {
    return this.#provenMs >= timeMs;
  }

  /** The probes of the present outage that were sent at this time or later. */
  missesSince(timeMs: number): readonly Miss[] {
    return this.outage?.misses.filter(({ askedMs }) => askedMs >= timeMs) ?? [];
  }
}
