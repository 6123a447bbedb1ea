/*
 * Reads the remaining time and the keys of a lease at the leader. A lease can have any number of keys, so they are sorted
 * and copied in slices. Source: etcd v3 API, LeaseTimeToLive.
 */
import { bytesOfText } from "../../bytes/bytes.ts";
import type { LeaseId } from "../../ids.ts";
import type { Lessor } from "../../lease/lessor.ts";
import { costOf, restOfStep, type Sliced, SlicedQueue } from "../../sliced.ts";

export interface LeaseState {
  /** −1 for an unknown lease. */
  readonly ttlSeconds: number;
  readonly grantedTtlSeconds: number;
  readonly keys: readonly Uint8Array[];
}

/** Receives undefined when the query must be repeated: this member does not lead, or too many queries wait. */
type OnRead = (lease: LeaseState | undefined) => void;
type AppliedState = { readonly lessor: Lessor; readonly isApplying: boolean };

/** Key lists that wait for their turn. */
const waitingMax = 64;

export class LeaseQueries {
  readonly work = new SlicedQueue();
  readonly #state: AppliedState;
  #nowMs = 0;

  constructor(state: AppliedState) {
    this.#state = state;
  }

  tick(nowMs: number): void {
    this.#nowMs = nowMs;
  }

  /** Calls `onRead` once, now or in a later step. */
  read(query: { readonly leaseId: LeaseId; readonly keys: boolean }, nowMs: number, onRead: OnRead): void {
    this.#nowMs = nowMs;
    if (!query.keys) onRead(this.#timeLeft(query.leaseId));
    else if (!this.#state.lessor.isPrimary || this.work.size >= waitingMax) onRead(undefined);
    else this.work.begin(this.#readWithKeys(query.leaseId, onRead));
  }

  *#readWithKeys(leaseId: LeaseId, onRead: OnRead): Sliced<void> {
    // A write in progress has detached only some of its keys.
    while (this.#state.isApplying) yield restOfStep;
    const lease = this.#timeLeft(leaseId);
    if (lease === undefined) return onRead(undefined);
    const keys: Uint8Array[] = [];
    for (const text of yield* this.#state.lessor.sortedKeysOf(leaseId)) {
      keys.push(bytesOfText(text));
      yield costOf(1, text.length);
    }
    onRead({ ...lease, keys });
  }

  /**
   * At least a millisecond counts as passed since the grant, so that the time is below the granted one even in the same
   * millisecond, as it always is in etcd.
   */
  #timeLeft(leaseId: LeaseId): LeaseState | undefined {
    const { lessor } = this.#state;
    if (!lessor.isPrimary) return undefined;
    const { ttlSeconds = -1, grantedTtlSeconds = 0 } = lessor.timeToLive(leaseId, this.#nowMs + 1) ?? {};
    return { ttlSeconds, grantedTtlSeconds, keys: [] };
  }
}
