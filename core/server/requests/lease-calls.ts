/*
 * Lease keep-alives and time-to-live queries. Only the leader has lease timers, and it may answer only while it can
 * prove that it still leads. Otherwise an isolated leader would renew leases that the rest of the cluster has revoked.
 * So at the leader these calls wait for the same proof as a linearizable read, and the other members forward them to
 * the leader.
 *
 * A renewal of a checkpointed lease also waits until the checkpoint is reset through the log. Calls of one stream are
 * answered in the order in which they arrived.
 */

import { unreachable } from "../../assert.ts";
import { refusalOfShownKeys } from "../../auth/access.ts";
import type { AuthStore } from "../../auth/auth-store.ts";
import { anonymous, type Identity } from "../../auth/identity.ts";
import type { MemberConfig } from "../../config.ts";
import { reached } from "../../coverage/reached.ts";
import type { RefusalName } from "../../errors.ts";
import type { LeaseId, MemberId, RequestId, Revision, StreamId } from "../../ids.ts";
import type { Lessor } from "../../lease/lessor.ts";
import type { LeaseForward } from "../../peer/message.ts";
import type { Raft } from "../../raft/raft.ts";
import type { LeaseTimeToLiveRequest } from "../../request.ts";
import type { SlicedQueue } from "../../sliced.ts";
import type { Outbox } from "../outbox.ts";
import type { Proposals } from "../proposals.ts";
import type { LeaseQuery, Read, Reads } from "../reads.ts";
import { unappliedRevokes } from "../unapplied-leases.ts";
import { LeaseQueries, type LeaseState } from "./lease-queries.ts";
import type { Streams } from "./streams.ts";

type Caller =
  | { readonly type: "stream"; readonly streamId: StreamId }
  | { readonly type: "request"; readonly requestId: RequestId };

interface LeaseCall {
  readonly callId: number;
  readonly caller: Caller;
  readonly leaseId: LeaseId;
  readonly keys: boolean;
  /** Must have read permission for the keys of the answer. */
  readonly identity: Identity;
  readonly startedMs: number;
  /** Header revision of the answer, taken before the renewal. */
  readonly revision: Revision;
  /** "self" while the call waits among this member's reads. */
  askedMember: "self" | MemberId | undefined;
  requestedMs: number;
}

/** Renewals of one lease that wait until its checkpoint is reset. */
interface Reset {
  readonly requestedMs: number;
  /** False after a refusal, for example while too many proposals wait. Each tick tries again. */
  isProposed: boolean;
  readonly callIds: number[];
  readonly queries: LeaseQuery[];
}

interface KeepAliveStream {
  readonly waiting: LeaseId[];
  busy: boolean;
}

interface LeaseCallsOptions {
  readonly raft: Raft;
  readonly reads: Reads;
  readonly config: MemberConfig;
  readonly outbox: Outbox;
  readonly proposals: Proposals;
  readonly streams: Streams;
  readonly incarnation: number;
  /** The state machine's lessor and revision. Read at each use, because a snapshot replaces them. */
  readonly state: {
    readonly lessor: Lessor;
    readonly isApplying: boolean;
    readonly auth: AuthStore;
    readonly store: { readonly currentRevision: Revision };
  };
}

/** Holds at most `streamRequestsMax` requests per stream, each for at most `requestTimeoutMs`. */
export class LeaseCalls {
  readonly #options: LeaseCallsOptions;
  #lastCallId = 0;
  readonly #calls = new Map<number, LeaseCall>();
  readonly #streams = new Map<StreamId, KeepAliveStream>();
  /** Each is kept for at most `readRetryMs`; then its renewals are requested again. */
  readonly #resets = new Map<LeaseId, Reset>();
  readonly #queries: LeaseQueries;
  /** Key lists that take several steps. */
  readonly work: SlicedQueue;

  constructor(options: LeaseCallsOptions) {
    this.#options = options;
    this.#queries = new LeaseQueries(options.state);
    this.work = this.#queries.work;
  }

  openStream(streamId: StreamId): void {
    this.#streams.set(streamId, { waiting: [], busy: false });
  }

  closeStream(streamId: StreamId): void {
    this.#streams.delete(streamId);
  }

  keepAlive(streamId: StreamId, leaseId: LeaseId, nowMs: number): void {
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    if (stream.waiting.length >= this.#options.config.streamRequestsMax) {
      this.#endStream(streamId, "tooManyRequests");
      return;
    }
    stream.waiting.push(leaseId);
    this.#advanceStream(streamId, nowMs);
  }

  timeToLive(requestId: RequestId, request: LeaseTimeToLiveRequest, identity: Identity, nowMs: number): void {
    this.#start({ type: "request", requestId }, { leaseId: request.leaseId, keys: request.keys, identity }, nowMs);
  }

  /** The leadership proof for a call of this member's own client is complete. Answers it if this member leads. */
  serve(callId: number, nowMs: number): void {
    const call = this.#calls.get(callId);
    if (call === undefined) return;
    const { lessor } = this.#options.state;
    if (!lessor.isPrimary) {
      reached("lease/leader-changed-during-call");
      call.askedMember = undefined;
      this.#ask(call, nowMs);
      return;
    }
    if (call.caller.type === "stream") {
      const reset = this.#pendingReset(call.leaseId, nowMs);
      if (reset !== undefined) reset.callIds.push(callId);
      else this.#finishRenewal(call, lessor.renew(call.leaseId, nowMs), nowMs);
    } else {
      this.#queries.read(call, nowMs, (lease) => {
        if (lease === undefined) call.askedMember = undefined;
        else if (this.#calls.has(callId)) this.#finishQuery(call, lease);
      });
    }
  }

  /**
   * Serves the proven renewals although committed entries are not applied yet. Otherwise leases would expire during a
   * long write. A renewal still waits if such an entry may grant its lease, or revokes it: another member may have
   * acknowledged that entry already.
   */
  renewEarly(nowMs: number): void {
    const { raft, reads, state, config } = this.#options;
    if (!config.fastKeepAlive || !state.lessor.isPrimary) return;
    let revoked: ReadonlySet<LeaseId> | undefined;
    const isReady = (read: Read): boolean => {
      const leaseId = this.#renewedBy(read);
      if (leaseId === undefined || !state.lessor.has(leaseId)) return false;
      revoked ??= unappliedRevokes(raft);
      reached("lease/renewal-during-long-write");
      return !revoked.has(leaseId);
    };
    for (const read of reads.takeProven(isReady)) {
      if (read.type === "leaseCall") this.serve(read.callId, nowMs);
      else if (read.type === "leasePeer") this.servePeer(read.query, nowMs);
    }
  }

  #renewedBy(read: Read): LeaseId | undefined {
    if (read.type === "leasePeer") return read.query.type === "leaseRenew" ? read.query.leaseId : undefined;
    const call = read.type === "leaseCall" ? this.#calls.get(read.callId) : undefined;
    return call?.caller.type === "stream" ? call.leaseId : undefined;
  }

  /** The leadership proof for another member's query is complete. Answers it if this member leads. */
  servePeer(query: LeaseQuery, nowMs: number): void {
    const { lessor } = this.#options.state;
    const address = {
      from: query.to,
      to: query.from,
      callId: query.callId,
      incarnation: query.incarnation,
    };
    if (query.type === "leaseRenew") {
      const reset = lessor.isPrimary ? this.#pendingReset(query.leaseId, nowMs) : undefined;
      if (reset !== undefined) {
        reset.queries.push(query);
        return;
      }
      const ttlSeconds = lessor.isPrimary ? lessor.renew(query.leaseId, nowMs) : undefined;
      this.#options.outbox.send({ type: "leaseRenewReply", ...address, ttlSeconds });
      return;
    }
    this.#queries.read(query, nowMs, (lease) =>
      this.#options.outbox.send({
        type: "leaseQueryReply",
        ...address,
        ttlSeconds: lease?.ttlSeconds,
        grantedTtlSeconds: lease?.grantedTtlSeconds ?? 0,
        keys: lease?.keys ?? [],
      }),
    );
  }

  handlePeer(message: LeaseForward, nowMs: number): void {
    switch (message.type) {
      case "leaseRenew":
      case "leaseQuery":
        // If too many reads wait, the leader drops the query, and its sender repeats it.
        if (this.#options.raft.role === "leader") this.#options.reads.add({ type: "leasePeer", query: message }, nowMs);
        else this.servePeer(message, nowMs);
        return;
      case "leaseRenewReply":
      case "leaseQueryReply": {
        if (message.incarnation !== this.#options.incarnation) return;
        const call = this.#calls.get(message.callId);
        if (call === undefined || call.askedMember !== message.from) return;
        if (message.ttlSeconds === undefined) {
          reached("lease/call-reached-former-leader");
          // That member does not lead. The next tick asks the current leader.
          call.askedMember = undefined;
        } else if (message.type === "leaseRenewReply") this.#finishRenewal(call, message.ttlSeconds, nowMs);
        else {
          const { ttlSeconds, grantedTtlSeconds, keys } = message;
          this.#finishQuery(call, { ttlSeconds, grantedTtlSeconds, keys });
        }
        return;
      }
      default:
        unreachable(message);
    }
  }

  /** Continues the renewals whose checkpoint was reset by the newly applied entries. */
  applied(nowMs: number): void {
    if (this.#resets.size === 0) return;
    const { lessor } = this.#options.state;
    for (const [leaseId, reset] of this.#resets) {
      if (lessor.isPrimary && lessor.mustResetBeforeRenewal(leaseId)) continue;
      this.#resets.delete(leaseId);
      for (const callId of reset.callIds) this.serve(callId, nowMs);
      for (const query of reset.queries) this.servePeer(query, nowMs);
    }
  }

  tick(nowMs: number): void {
    const { config } = this.#options;
    this.#queries.tick(nowMs);
    if (this.#resets.size + this.#calls.size === 0) return;
    for (const [leaseId, reset] of this.#resets) {
      if (nowMs - reset.requestedMs < config.readRetryMs) {
        reset.isProposed ||= this.#options.state.lessor.isPrimary && this.#proposeReset(leaseId, nowMs);
        continue;
      }
      this.#resets.delete(leaseId);
      for (const callId of reset.callIds) {
        const call = this.#calls.get(callId);
        if (call !== undefined) call.askedMember = undefined;
      }
    }
    for (const call of this.#calls.values()) {
      if (nowMs - call.startedMs >= config.requestTimeoutMs) this.#fail(call);
      else if (
        call.askedMember !== "self" &&
        (call.askedMember === undefined || nowMs - call.requestedMs >= config.readRetryMs)
      ) {
        this.#ask(call, nowMs);
      }
    }
  }

  /**
   * Returns the checkpoint reset that a renewal of this lease must wait for, and proposes it if necessary; undefined:
   * none.
   */
  #pendingReset(leaseId: LeaseId, nowMs: number): Reset | undefined {
    const { state } = this.#options;
    if (!state.lessor.mustResetBeforeRenewal(leaseId)) return undefined;
    reached("lease/renewal-waited-for-checkpoint");
    const known = this.#resets.get(leaseId);
    if (known !== undefined) return known;
    const reset: Reset = {
      requestedMs: nowMs,
      isProposed: this.#proposeReset(leaseId, nowMs),
      callIds: [],
      queries: [],
    };
    this.#resets.set(leaseId, reset);
    return reset;
  }

  /** A proposal that is lost later is made again when the renewals are repeated. */
  #proposeReset(leaseId: LeaseId, nowMs: number): boolean {
    const command = { type: "leaseCheckpoint", checkpoints: [{ leaseId, remainingTtlSeconds: 0 }] } as const;
    return this.#options.proposals.propose(command, { requestId: undefined, nowMs }) === undefined;
  }

  #advanceStream(streamId: StreamId, nowMs: number): void {
    const stream = this.#streams.get(streamId);
    if (stream === undefined || stream.busy) return;
    const leaseId = stream.waiting.shift();
    if (leaseId === undefined) return;
    stream.busy = true;
    this.#start({ type: "stream", streamId }, { leaseId, keys: false, identity: anonymous }, nowMs);
  }

  #start(caller: Caller, wanted: Pick<LeaseCall, "leaseId" | "keys" | "identity">, nowMs: number): void {
    this.#lastCallId += 1;
    const revision = this.#options.state.store.currentRevision;
    const call: LeaseCall = {
      callId: this.#lastCallId,
      caller,
      ...wanted,
      startedMs: nowMs,
      revision,
      askedMember: undefined,
      requestedMs: nowMs,
    };
    this.#calls.set(call.callId, call);
    this.#ask(call, nowMs);
  }

  #ask(call: LeaseCall, nowMs: number): void {
    const { raft, reads, outbox, incarnation } = this.#options;
    call.requestedMs = nowMs;
    if (raft.role === "leader") {
      if (reads.add({ type: "leaseCall", callId: call.callId }, nowMs)) call.askedMember = "self";
      return;
    }
    const leaderId = raft.leaderId;
    call.askedMember = leaderId;
    if (leaderId === undefined) return;
    const address = { from: raft.id, to: leaderId, callId: call.callId, incarnation, leaseId: call.leaseId };
    if (call.caller.type === "stream") outbox.send({ type: "leaseRenew", ...address });
    else outbox.send({ type: "leaseQuery", ...address, keys: call.keys });
  }

  #finishRenewal(call: LeaseCall, ttlSeconds: number, nowMs: number): void {
    this.#calls.delete(call.callId);
    if (call.caller.type !== "stream") return;
    const { streamId } = call.caller;
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    const { outbox } = this.#options;
    outbox.streamReply(streamId, {
      type: "leaseKeepAlive",
      header: outbox.header(call.revision),
      leaseId: call.leaseId,
      ttlSeconds,
    });
    stream.busy = false;
    this.#advanceStream(streamId, nowMs);
  }

  #finishQuery(call: LeaseCall, lease: LeaseState): void {
    this.#calls.delete(call.callId);
    if (call.caller.type !== "request") return;
    const refusal = call.keys ? refusalOfShownKeys(this.#options.state.auth, call.identity, lease.keys) : undefined;
    if (refusal !== undefined) {
      this.#options.outbox.refuse(call.caller.requestId, refusal);
      return;
    }
    this.#options.outbox.answer(call.caller.requestId, this.#options.state.store.currentRevision, {
      type: "leaseTimeToLive",
      leaseId: call.leaseId,
      ttlSeconds: lease.ttlSeconds,
      grantedTtlSeconds: lease.grantedTtlSeconds,
      keys: call.keys ? lease.keys : [],
    });
  }

  #fail(call: LeaseCall): void {
    reached("lease/call-timed-out");
    this.#calls.delete(call.callId);
    const refusal: RefusalName = this.#options.raft.leaderId === undefined ? "noLeader" : "timedOut";
    if (call.caller.type === "stream") this.#endStream(call.caller.streamId, refusal);
    else this.#options.outbox.refuse(call.caller.requestId, refusal);
  }

  #endStream(streamId: StreamId, refusal: RefusalName): void {
    if (!this.#streams.delete(streamId)) return;
    this.#options.streams.close(streamId);
    this.#options.outbox.endStream(streamId, refusal);
  }
}
