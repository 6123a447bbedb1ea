/*
 * Linearizable reads. This member answers a read from its own state once that state includes everything committed when
 * the read arrived. The leader proves with a round of heartbeats that it still leads, and reports its commit index. The
 * read waits until this member has applied that index. Reads that arrive during a round share the next one.
 * Source: Raft thesis §6.4.
 */

import { at } from "../assert.ts";
import type { Credential } from "../auth/identity.ts";
import type { MemberConfig } from "../config.ts";
import { reached } from "../coverage/reached.ts";
import type { LogIndex, RequestId } from "../ids.ts";
import type { LeaseForward } from "../peer/message.ts";
import type { Raft } from "../raft/raft.ts";
import type { ReadState } from "../raft/ready.ts";
import type { Request, TxnRequest } from "../request.ts";

export type LeaseQuery = Extract<LeaseForward, { type: "leaseRenew" | "leaseQuery" }>;

export interface RequestedRead {
  readonly type: "request";
  readonly requestId: RequestId;
  readonly request: Request;
  /** Checked when the read is served. */
  readonly credential: Credential | undefined;
}

/** A read that waits for its proof, by what happens afterwards. */
export type Read =
  | RequestedRead
  /** A call whose caller is identified again; see auth/current-state.ts. */
  | {
      readonly type: "caller";
      readonly resume: (nowMs: number) => void;
      readonly refuse: (refusal: "timedOut") => void;
    }
  /** A lease call from a client of this member; see requests/lease-calls.ts. */
  | { readonly type: "leaseCall"; readonly callId: number }
  /** A lease call that another member forwarded to this one as the leader. */
  | { readonly type: "leasePeer"; readonly query: LeaseQuery };

interface WaitingRead {
  readonly read: Read;
  readonly startedMs: number;
}
interface Round {
  readonly context: number;
  readonly reads: WaitingRead[];
  requestedMs: number;
}
interface ProvenRound {
  readonly readIndex: LogIndex;
  readonly reads: readonly WaitingRead[];
}

/** Holds at most `proposalsMax` reads, each for at most `requestTimeoutMs`. */
export class Reads {
  readonly #raft: Raft;
  readonly #config: MemberConfig;
  #context = 0;
  /** Reads for the next round. */
  #gathering: WaitingRead[] = [];
  #round: Round | undefined;
  /** Rounds whose read index is known but not applied here yet, in order of read index. */
  #proven: ProvenRound[] = [];
  #count = 0;
  /** Reads that are ready but did not fit into their step, oldest first. */
  readonly #postponed = new Map<RequestId, { readonly read: RequestedRead; readonly startedMs: number }>();
  /** For metrics; see counts.ts. */
  readonly counts = { slow: 0, failed: 0 };

  constructor(options: { raft: Raft; config: MemberConfig }) {
    this.#raft = options.raft;
    this.#config = options.config;
  }

  /** Returns false when too many reads wait already. */
  add(read: Read, nowMs: number): boolean {
    if (this.#count >= this.#config.proposalsMax) return false;
    this.#count += 1;
    this.#gathering.push({ read, startedMs: nowMs });
    if (this.#round === undefined) this.#startRound(nowMs);
    return true;
  }

  /** Raft has proved a round. Returns the reads that can be served at once. */
  proven(state: ReadState, appliedIndex: LogIndex, nowMs: number): readonly Read[] {
    const round = this.#round;
    if (round === undefined || round.context !== state.readContext) return noReads;
    this.#round = undefined;
    reached("read/waited-for-apply", state.readIndex > appliedIndex);
    this.#proven.push({ readIndex: state.readIndex, reads: round.reads });
    if (this.#gathering.length > 0) this.#startRound(nowMs);
    return this.applied(appliedIndex);
  }

  /** Raft has aborted the round. Requests the proof again; without a known leader, a later tick does so. */
  aborted(readContext: number, nowMs: number): void {
    if (this.#round?.context === readContext) this.#requestProof(this.#round, nowMs);
  }

  /** Returns the reads that this applied index makes ready, in order of arrival. */
  applied(appliedIndex: LogIndex): readonly Read[] {
    let ready = 0;
    while (ready < this.#proven.length && at(this.#proven, ready).readIndex <= appliedIndex) ready += 1;
    if (ready === 0) return noReads;
    const served: Read[] = [];
    for (const round of this.#proven.splice(0, ready)) {
      for (const waiting of round.reads) served.push(waiting.read);
    }
    this.#count -= served.length;
    return served;
  }

  /** Removes and returns the proven reads that need not wait until their read index is applied. */
  takeProven(isReady: (read: Read) => boolean): readonly Read[] {
    const taken: Read[] = [];
    this.#proven = this.#proven.flatMap(({ readIndex, reads }) => {
      const kept: WaitingRead[] = [];
      for (const waiting of reads) {
        if (isReady(waiting.read)) taken.push(waiting.read);
        else kept.push(waiting);
      }
      return kept.length === 0 ? [] : [{ readIndex, reads: kept }];
    });
    this.#count -= taken.length;
    return taken;
  }

  /** Keeps a ready read for a later step. @returns false when too many wait already */
  postpone(read: RequestedRead, nowMs: number): boolean {
    if (this.#postponed.size >= this.#config.proposalsMax) return false;
    this.#postponed.set(read.requestId, { read, startedMs: nowMs });
    return true;
  }

  get hasPostponed(): boolean {
    return this.#postponed.size > 0;
  }

  /** Removes and returns the postponed reads one by one, oldest first. */
  *takePostponed(): Generator<RequestedRead, void> {
    for (const [requestId, { read }] of this.#postponed) {
      this.#postponed.delete(requestId);
      yield read;
    }
  }

  /** The client no longer waits for the answer. */
  clientGone(requestId: RequestId): void {
    this.#postponed.delete(requestId);
  }

  /** Requests an unanswered proof again. Returns the reads that timed out. */
  tick(nowMs: number): readonly Read[] {
    const expiredPostponed = this.#takeExpiredPostponed(nowMs - this.#config.requestTimeoutMs);
    if (this.#count === 0) return expiredPostponed;
    if (this.#round !== undefined && nowMs - this.#round.requestedMs >= this.#config.readRetryMs) {
      reached("read/request-repeated");
      this.counts.slow += 1;
      this.#requestProof(this.#round, nowMs);
    }
    const expired: Read[] = [...expiredPostponed];
    const expiresMs = nowMs - this.#config.requestTimeoutMs;
    this.#gathering = takeExpired(this.#gathering, expiresMs, expired);
    if (this.#round !== undefined) {
      const reads = takeExpired(this.#round.reads, expiresMs, expired);
      if (reads.length === 0) this.#raft.cancelRead(this.#round.context);
      if (reads !== this.#round.reads) this.#round = reads.length === 0 ? undefined : { ...this.#round, reads };
    }
    this.#proven = this.#proven
      .map((round) => ({
        readIndex: round.readIndex,
        reads: takeExpired(round.reads as WaitingRead[], expiresMs, expired),
      }))
      .filter((round) => round.reads.length > 0);
    if (this.#round === undefined && this.#gathering.length > 0) this.#startRound(nowMs);
    this.#count -= expired.length - expiredPostponed.length;
    this.counts.failed += expired.length - expiredPostponed.length;
    return expired;
  }

  #takeExpiredPostponed(startedBeforeMs: number): readonly Read[] {
    if (!this.hasPostponed) return noReads;
    const expiredPostponed: Read[] = [];
    for (const [requestId, { read, startedMs }] of this.#postponed) {
      if (startedMs > startedBeforeMs) break;
      this.#postponed.delete(requestId);
      expiredPostponed.push(read);
    }
    return expiredPostponed;
  }

  #startRound(nowMs: number): void {
    this.#context += 1;
    this.#round = { context: this.#context, reads: this.#gathering, requestedMs: nowMs };
    this.#gathering = [];
    this.#requestProof(this.#round, nowMs);
  }

  #requestProof(round: Round, nowMs: number): void {
    round.requestedMs = nowMs;
    this.#raft.requestRead(round.context);
  }
}

/** Moves reads that started at or before that time to `expired`. Returns the same array when there are none. */
function takeExpired(reads: WaitingRead[], startedBeforeMs: number, expired: Read[]): WaitingRead[] {
  const first = reads[0];
  if (first === undefined || first.startedMs > startedBeforeMs) return reads;
  const kept: WaitingRead[] = [];
  for (const waiting of reads) {
    if (waiting.startedMs <= startedBeforeMs) expired.push(waiting.read);
    else kept.push(waiting);
  }
  return kept;
}

const noReads: readonly Read[] = [];

/** True for a transaction of ranges only, which is served like a read. A nested transaction makes it a write. */
export function isReadOnlyTxn(txn: TxnRequest): boolean {
  return (
    txn.success.every((operation) => operation.type === "range") &&
    txn.failure.every((operation) => operation.type === "range")
  );
}

/**
 * True when every range of the transaction is serializable. Also true for a transaction without operations, as in etcd.
 */
export function isSerializableTxn(txn: TxnRequest): boolean {
  return (
    txn.success.every((operation) => operation.type === "range" && operation.serializable) &&
    txn.failure.every((operation) => operation.type === "range" && operation.serializable)
  );
}
