/*
 * Sends the calls and streams of a run directly to the members, and passes each reply to its rule.
 */

import {
  type Credential,
  type Reply,
  requestIdOf,
  type StreamRequest,
  streamIdOf,
  watchIdOf,
} from "../../../core/index.ts";
import { keyRangeOf } from "../../../scenarios/run/session/convert.ts";
import type { MemberHost } from "../cluster/machine/member-host.ts";
import { act } from "../recording/recorder.ts";
import type { WorldStart } from "../steps/small-scope.ts";
import { replyOf } from "../store/context.ts";
import { idOfLease } from "../store/requests.ts";
import type { MemberStep, ServerCluster } from "./cluster.ts";
import type { FollowedLog } from "./followed-log.ts";
import type { Caller, KeepAliveStep, Sender, WatchStep } from "./plan.ts";
import { clientRequestOf, type Sent } from "./requests.ts";
import { Call } from "./rules/call.ts";
import { Exchange, isTransient, type Login, type Presented, type Situation } from "./rules/exchange.ts";
import { fail } from "./rules/failure.ts";
import { LeasePromises } from "./rules/lease-promises.ts";
import { Retention } from "./rules/retention.ts";
import { KeepAliveStream, type Stream, WatchStream } from "./rules/streams.ts";
import { serverOperationText } from "./story.ts";

/** A call, as the final check needs it. */
export interface SentCall {
  readonly sender: Sender;
  readonly sent: Sent;
  /** True once it has an answer, or a refusal that is not transient. */
  isDecided: boolean;
  isAccepted: boolean;
}

interface OpenCall {
  readonly id: number;
  readonly call: Call;
  readonly record: SentCall;
  /** By slot: the process that ran when the request was sent. */
  readonly processes: readonly number[];
}

/** A member repeats a forwarded lease call, and each repetition may take a place at the leader. */
const repetitionsMax = 4;

export class Clients {
  readonly calls: SentCall[] = [];
  readonly #cluster: ServerCluster;
  readonly #log: FollowedLog;
  readonly #trace: WorldStart<unknown>["trace"];
  readonly #promises = new LeasePromises();
  readonly #retention = new Retention();
  readonly #logins = new Map<string, Login>();
  #open: OpenCall[] = [];
  #streams: { readonly id: number; readonly stream: Stream }[] = [];
  /** The replies of a step may still follow the close, so these streams stay in the list. */
  readonly #closed = new Set<Stream>();
  #newestIndex = 0;
  #exchanges = 0;
  /** When clients last gave up. A member keeps the place of such a read until its timeout. */
  #gaveUpMs = Number.NEGATIVE_INFINITY;

  constructor(cluster: ServerCluster, log: FollowedLog, trace: WorldStart<unknown>["trace"]) {
    this.#cluster = cluster;
    this.#log = log;
    this.#trace = trace;
    cluster.onStep = (step) => this.#afterStep(step);
  }

  /** The watches of running members that lack events. */
  get watchesBehind(): readonly Exchange[] {
    return this.#streams
      .filter(({ stream }) => stream instanceof WatchStream && stream.exchange.isConnected && stream.isBehind)
      .filter(({ stream }) => !this.#closed.has(stream))
      .map(({ stream }) => stream.exchange);
  }

  /** An open call that its member must still answer or refuse. */
  get owedCall(): Call | undefined {
    return this.#open.find(({ call }) => call.isOwed)?.call;
  }

  /** @returns whether the call still waits for its reply */
  call(host: MemberHost, sender: Sender, sent: Sent): () => boolean {
    const exchange = this.#exchange(host, sender);
    const call = new Call(exchange, sent, this.#log);
    host.lastRequestId += 1;
    const processes = this.#cluster.hosts.map(({ processNumber }) => processNumber);
    const open = {
      id: host.lastRequestId,
      call,
      processes,
      record: { sender, sent, isDecided: false, isAccepted: false },
    };
    this.#open.push(open);
    this.calls.push(open.record);
    const { credential } = exchange.presented;
    host.request(open.id, clientRequestOf(sent), { requireLeader: sender.requireLeader === true, credential });
    return () => exchange.isConnected && this.#open.includes(open);
  }

  watch(host: MemberHost, step: WatchStep): () => boolean {
    const { key, rangeEnd, revisionBack } = step;
    const startRevision = revisionBack === undefined ? 0 : Math.max(1, this.#log.lastState.kv.revision - revisionBack);
    const keys = rangeEnd === undefined ? { key } : { key, rangeEnd };
    const stream = new WatchStream(this.#exchange(host, step), this.#log, { ...keys, startRevision });
    const options = { progressNotify: false, noPut: false, noDelete: false, prevKv: false, fragment: false };
    const request = {
      type: "watchCreate",
      ...keyRangeOf(keys),
      startRevision,
      watchId: watchIdOf(0n),
      ...options,
    } as const;
    return this.#openStream(stream, step, [request]);
  }

  keepAlive(host: MemberHost, step: KeepAliveStep): () => boolean {
    const stream = new KeepAliveStream(this.#exchange(host, step), this.#log, this.#promises, step.leases);
    const requests = step.leases.map((lease) => ({ type: "leaseKeepAlive", leaseId: idOfLease(lease) }) as const);
    return this.#openStream(stream, step, requests);
  }

  /** The clients of all open calls give up. */
  abandon(): void {
    if (this.#open.length > 0) this.#gaveUpMs = this.#cluster.nowMs;
    for (const { id, call } of this.#open.splice(0)) {
      const { host, isConnected } = call.exchange;
      if (isConnected) host.step({ type: "clientGone", nowMs: host.nowMs, requestId: requestIdOf(id) });
    }
  }

  closeStreams(): void {
    for (const { id, stream } of this.#streams) {
      const { host, isConnected } = stream.exchange;
      if (!isConnected || this.#closed.has(stream)) continue;
      this.#closed.add(stream);
      if (stream.isWaiting) this.#gaveUpMs = this.#cluster.nowMs;
      host.step({ type: "streamClosed", nowMs: host.nowMs, streamId: streamIdOf(id) });
    }
  }

  #openStream(stream: Stream, step: WatchStep | KeepAliveStep, requests: readonly StreamRequest[]): () => boolean {
    const { host, presented } = stream.exchange;
    host.lastStreamId += 1;
    const open = { id: host.lastStreamId, stream };
    this.#streams.push(open);
    const isOpen = (): boolean => stream.exchange.isConnected && this.#streams.includes(open);
    const streamId = streamIdOf(open.id);
    const kind = step.step === "watch" ? "watch" : "leaseKeepAlive";
    const requireLeader = step.requireLeader === true;
    host.step({
      type: "streamOpened",
      nowMs: host.nowMs,
      streamId,
      kind,
      requireLeader,
      credential: presented.credential,
    });
    for (const request of requests)
      if (isOpen()) host.step({ type: "streamRequest", nowMs: host.nowMs, streamId, request });
    return () => isOpen() && stream.isWaiting;
  }

  #exchange(host: MemberHost, sender: Sender): Exchange {
    this.#exchanges += 1;
    const options = {
      host,
      presented: this.#presentedBy(sender),
      sentMs: this.#cluster.nowMs,
      requiresLeader: sender.requireLeader === true,
      situation: () => this.#situationOf(exchange),
      newestIndex: this.#newestIndex,
    };
    const exchange: Exchange = new Exchange(options, this.#log);
    return exchange;
  }

  #situationOf(own: Exchange): Situation {
    const { nowMs, calmSinceMs } = this.#cluster;
    const { requestTimeoutMs, tickMs } = own.host.config;
    const streams = this.#streams.map(({ stream }) => stream).filter((stream) => !this.#closed.has(stream));
    const waiting = [...this.#open.map(({ call }) => call), ...streams.filter(({ isWaiting }) => isWaiting)];
    // After a fault, the members may still work on any earlier request, and on repetitions of it.
    const isKnown = nowMs - Math.max(calmSinceMs, this.#gaveUpMs) > requestTimeoutMs + tickMs;
    const load = isKnown ? waiting.filter(({ exchange }) => exchange !== own).length : repetitionsMax * this.#exchanges;
    return { nowMs, calmSinceMs, load, streams: streams.filter(({ exchange }) => exchange !== own).length };
  }

  /** A user without a login presents a certificate. Without `simpleTokens`, all tokens are signed. */
  #presentedBy({ user, token }: Caller): Presented {
    if (user === undefined) return { credential: undefined };
    if (token === "unknown") return { credential: { type: "token", token: "unknown.1" } };
    if (token === "future") return { credential: { type: "token", token: "unknown.1000000000" } };
    const login = token === undefined ? undefined : this.#logins.get(user);
    if (login !== undefined && login.token !== "" && token === "simple")
      return { credential: { type: "token", token: login.token }, login };
    const credential: Credential =
      login === undefined ? { type: "certificate", user } : { type: "signed", user, authRevision: login.authRevision };
    return { credential };
  }

  #afterStep(step: MemberStep): void {
    const { host, member, outputs } = step;
    const { nowMs } = this.#cluster;
    if (member.raft.commitIndex > this.#log.lastIndex) {
      for (const entry of this.#log.follow(member.raft)) {
        this.#trace?.(`entry ${entry.index} is committed: ${serverOperationText(entry.command)}`);
        this.#promises.checkExpiry(entry, this.#log, nowMs);
      }
      this.#retention.noteRevision(this.#log.lastState.kv.revision, nowMs);
    }
    this.#newestIndex = Math.max(this.#newestIndex, member.appliedIndex);
    const isHere = ({ host: other, isConnected }: Exchange): boolean => other === host && isConnected;
    for (const { call } of this.#open) if (isHere(call.exchange)) call.exchange.note(step, nowMs);
    for (const { stream } of this.#streams)
      if (stream.isWaiting && isHere(stream.exchange)) stream.exchange.note(step, nowMs);
    for (const output of outputs) {
      if (output.type === "reply") {
        const open = this.#open.find(({ id, call }) => id === output.requestId && isHere(call.exchange));
        if (open !== undefined) this.#checkReply(open, output.reply, step);
      } else if (output.type === "event") {
        if (output.event.type === "autoCompaction") this.#retention.check(step, output.event, nowMs);
      } else if (output.type === "streamReply" || output.type === "streamEnded") {
        const open = this.#streams.find(({ id, stream }) => id === output.streamId && isHere(stream.exchange));
        if (open === undefined) fail(host.name, "wrong-reply", `it uses stream ${output.streamId}, which is not open`);
        if (output.type === "streamReply") open.stream.check(output.reply, nowMs);
        else {
          this.#streams = this.#streams.filter((other) => other !== open);
          open.stream.checkEnd(output.refusal);
        }
      }
    }
  }

  #checkReply(open: OpenCall, reply: Reply, step: MemberStep): void {
    const { call, record, processes } = open;
    const result = reply.ok ? `revision ${reply.header.revision}` : `refused: ${reply.refusal}`;
    this.#trace?.(
      ...act(
        step.host.name,
        `answers ${serverOperationText(call.sent)}: ${result}`,
        replyOf(step.host, "client", result),
      ),
    );
    this.#open = this.#open.filter((other) => other !== open);
    const entry = call.check(reply, step);
    record.isDecided = reply.ok || !isTransient(reply.refusal);
    record.isAccepted = reply.ok;
    if (!reply.ok || entry === undefined) return;
    const { answer } = reply;
    if (answer.type === "leaseGrant") {
      const grant = entry.outcome.state.leases.get(String(answer.leaseId))?.grant;
      if (grant !== undefined) this.#promises.promise(grant, call.exchange.sentMs);
    } else if (answer.type === "authenticate") {
      const { user, token, authRevision } = answer;
      // A token ends with the index of its entry. `entry` may be that of an overlapping login of the same user.
      const index = Number(token.split(".").at(-1));
      this.#logins.set(user, { user, token, authRevision, index, processes });
    }
  }
}
