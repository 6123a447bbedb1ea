/*
 * Handles client streams. Each request is authorized with the credential that the client presented when it opened the
 * stream, and then passed to the watch hub or the lease calls. A refused watch is answered on its stream, which stays
 * open. A refused keep-alive ends its stream. If the client requires a leader, its stream also ends when this member
 * has none for a while.
 * Source: etcd v3 API, Watch, creation responses; Lease, keep-alive.
 */

import type { StateMachine } from "../../apply/state-machine.ts";
import { refusalOfKeepAlive, refusalOfWatch } from "../../auth/access.ts";
import type { Identity } from "../../auth/identity.ts";
import type { MemberConfig } from "../../config.ts";
import { reached } from "../../coverage/reached.ts";
import type { RefusalName } from "../../errors.ts";
import type { StreamId } from "../../ids.ts";
import type { Input } from "../../input.ts";
import type { Raft } from "../../raft/raft.ts";
import type { StreamRequest } from "../../request.ts";
import type { WatchHub, WatchRequest } from "../../watch/hub.ts";
import type { Outbox } from "../outbox.ts";
import type { Reads } from "../reads.ts";
import type { Authenticator } from "./authentication.ts";
import { reasonOf } from "./cancel-reason.ts";
import type { LeaseCalls } from "./lease-calls.ts";
import type { Streams } from "./streams.ts";
import type { WatchRights } from "./watch-rights.ts";

type StreamOpened = Extract<Input, { readonly type: "streamOpened" }>;

interface StreamRequestHandlerOptions {
  readonly authenticator: Authenticator;
  readonly raft: Raft;
  readonly reads: Reads;
  readonly machine: StateMachine;
  readonly hub: WatchHub;
  readonly watchRights: WatchRights;
  readonly leaseCalls: LeaseCalls;
  readonly streams: Streams;
  readonly outbox: Outbox;
  readonly config: MemberConfig;
}

/** Holds at most `streamRequestsMax` waiting requests per stream. */
export class StreamRequestHandler {
  readonly #options: StreamRequestHandlerOptions;
  readonly #streams: Streams;
  /** Requests that wait because this member does not know the token of the first one yet, in order of arrival. */
  readonly #waiting = new Map<StreamId, StreamRequest[]>();

  constructor(options: StreamRequestHandlerOptions) {
    this.#options = options;
    this.#streams = options.streams;
  }

  open(opened: StreamOpened): void {
    const { raft, hub, leaseCalls, outbox } = this.#options;
    const { streamId } = opened;
    if (raft.configuration.learners.includes(raft.id)) outbox.endStream(streamId, "notSupportedForLearner");
    else if (opened.requireLeader && raft.leaderId === undefined) outbox.endStream(streamId, "noLeader");
    else if (!this.#streams.open(streamId, opened)) outbox.endStream(streamId, "tooManyRequests");
    else if (opened.kind === "watch") hub.open(streamId);
    else leaseCalls.openStream(streamId);
  }

  close(streamId: StreamId): void {
    const kind = this.#streams.close(streamId);
    if (kind === "watch") this.#options.hub.close(streamId);
    else if (kind === "leaseKeepAlive") this.#options.leaseCalls.closeStream(streamId);
    this.#options.watchRights.closed(streamId);
    this.#waiting.delete(streamId);
  }

  /** The client has received that many more replies of the stream. */
  drained(streamId: StreamId, replies: number): void {
    if (this.#streams.kindOf(streamId) === "watch") this.#options.hub.drained(streamId, replies);
  }

  tick(): void {
    const hasLeader = this.#options.raft.leaderId !== undefined;
    for (const streamId of this.#streams.tick(hasLeader)) this.#end(streamId, "noLeader");
  }

  handle(streamId: StreamId, request: StreamRequest, nowMs: number): void {
    const waiting = this.#waiting.get(streamId);
    if (waiting === undefined) this.#authorize(streamId, request, nowMs);
    else if (waiting.length < this.#options.config.streamRequestsMax) waiting.push(request);
    else this.#end(streamId, "tooManyRequests");
  }

  #authorize(streamId: StreamId, request: StreamRequest, nowMs: number, { isCaughtUp = false } = {}): void {
    const { authenticator } = this.#options;
    const needsIdentity = request.type === "watchCreate" || request.type === "leaseKeepAlive";
    if (!needsIdentity || !this.#options.machine.auth.enabled) {
      this.#forward(streamId, request, nowMs);
      return;
    }
    const credential = this.#streams.credentialOf(streamId);
    const caller = authenticator.identify(credential, nowMs, request);
    if (caller.type === "refused" && !isCaughtUp && authenticator.isAhead(credential))
      this.#catchUp(streamId, request, nowMs);
    else if (caller.type === "refused") this.#refuse(streamId, request, caller.refusal);
    else if (caller.type === "known") {
      const refusal = this.#refusalOf(request, caller.identity);
      if (refusal === undefined && request.type === "watchCreate")
        this.#options.watchRights.accepted(streamId, caller.identity);
      if (refusal === undefined) this.#forward(streamId, request, nowMs);
      else this.#refuse(streamId, request, refusal);
    } else {
      this.#waiting.set(streamId, [request]);
      authenticator.addPending({
        index: caller.index,
        startedMs: nowMs,
        resume: () => this.#resume(streamId, (each) => this.handle(streamId, each, nowMs)),
        refuse: (refusal) => this.#resume(streamId, (each) => this.#refuse(streamId, each, refusal)),
      });
    }
  }

  #catchUp(streamId: StreamId, request: StreamRequest, startedMs: number): void {
    this.#waiting.set(streamId, [request]);
    const resume = (nowMs: number): void =>
      this.#resume(streamId, (each) => this.#authorize(streamId, each, nowMs, { isCaughtUp: true }));
    // After this error, a client logs in again.
    const refuse = (): void => this.#resume(streamId, (each) => this.#refuse(streamId, each, "authOldRevision"));
    if (!this.#options.reads.add({ type: "caller", resume, refuse }, startedMs)) refuse();
  }

  #resume(streamId: StreamId, handleEach: (request: StreamRequest) => void): void {
    const waiting = this.#waiting.get(streamId);
    this.#waiting.delete(streamId);
    for (const request of waiting ?? []) handleEach(request);
  }

  #refusalOf(request: StreamRequest, identity: Identity): RefusalName | undefined {
    const { auth, lessor } = this.#options.machine;
    if (request.type === "leaseKeepAlive") return refusalOfKeepAlive(auth, lessor, identity, request.leaseId);
    return request.type === "watchCreate" ? refusalOfWatch(auth, identity, request) : undefined;
  }

  #forward(streamId: StreamId, request: StreamRequest, nowMs: number): void {
    const { hub, leaseCalls } = this.#options;
    const kind = this.#streams.kindOf(streamId);
    if (request.type === "leaseKeepAlive") {
      if (kind === "leaseKeepAlive") leaseCalls.keepAlive(streamId, request.leaseId, nowMs);
    } else if (kind === "watch") hub.request(streamId, request);
  }

  #refuse(streamId: StreamId, request: StreamRequest, refusal: RefusalName): void {
    reached("auth/stream-request-refused");
    if (request.type === "leaseKeepAlive") this.#end(streamId, refusal);
    else if (request.type === "watchCreate") this.#options.hub.refuse(streamId, reasonOf(refusal));
    else this.#forward(streamId, request satisfies WatchRequest, 0);
  }

  #end(streamId: StreamId, refusal: RefusalName): void {
    if (this.#streams.kindOf(streamId) === undefined) return;
    reached("watch/stream-ended-without-leader", refusal === "noLeader");
    this.close(streamId);
    this.#options.outbox.endStream(streamId, refusal);
  }
}
