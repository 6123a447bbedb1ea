/*
 * Writes the calls and watches of one client to the history, so that the standard checks cover them.
 */
import {
  type KeepAliveReply,
  type Reply,
  rpcCodeNumbers,
  type StreamRequest,
  type WatchCreateRequest,
  type WatchEvent,
  type WatchReply,
} from "../../../../core/index.ts";
import type { Operation } from "../../../history/history.ts";
import { type CallResult, outcomeOf, returnEventOf } from "../../../run/session/call.ts";
import { watchReplyEventOf } from "../../../run/session/convert.ts";
import type { Recorder } from "../../../run/session/recorder.ts";
import type { ProgramCluster } from "../program-cluster.ts";
import { rangeOf } from "./operation-of-request.ts";
import { droppedStatus, refusedStatus, type Status } from "./transport.ts";

/** A call that waits for its result. Only the first result is recorded. */
export interface RecordedCall {
  readonly operation: Operation;
  replied(reply: Reply | KeepAliveReply): void;
  failed(status: Status): void;
}

const codeNames = new Map(Object.entries(rpcCodeNumbers).map(([name, code]) => [code, name]));

export class CallHistory {
  readonly #cluster: ProgramCluster;
  readonly #caller: string;
  /** Client numbers without a call in flight: the history allows each number one call at a time. */
  readonly #idleClients: number[] = [];

  constructor(cluster: ProgramCluster, caller: string) {
    this.#cluster = cluster;
    this.#caller = caller;
  }

  call(member: string, operation: Operation): RecordedCall {
    const { recorder, nowMs } = this.#cluster;
    const id = recorder.freshCall();
    const client = this.#idleClients.pop() ?? recorder.freshClient();
    recorder.record({ type: "call", id, client, atMs: nowMs(), member, operation, caller: this.#caller });
    let isOver = false;
    const finish = (result: CallResult): void => {
      if (isOver) return;
      isOver = true;
      const outcome = outcomeOf(operation, result, recorder.keyValues);
      recorder.record(returnEventOf(outcome, { id, client, atMs: result.nowMs }));
      // A call with an unknown outcome may still take effect, so its client number is not used again.
      if (outcome.kind !== "unknown") this.#idleClients.push(client);
    };
    return {
      operation,
      replied: (reply) => finish({ type: "reply", callId: id, nowMs: nowMs(), reply }),
      failed({ code, text }) {
        if (text === refusedStatus.text) finish({ type: "connectionRefused", callId: id, nowMs: nowMs() });
        else if (text === droppedStatus.text) finish({ type: "connectionLost", callId: id, nowMs: nowMs() });
        else finish({ type: "status", callId: id, nowMs: nowMs(), code: codeNames.get(code) ?? "OK", text });
      },
    };
  }

  watchStream(member: string): WatchStreamHistory {
    return new WatchStreamHistory(this.#cluster, { member, caller: this.#caller });
  }
}

interface StreamEnds {
  readonly caller: string;
  readonly member: string;
}

/** The answer to a progress request has this id. It applies to all watches of the stream. */
const allWatches = -1n;
const byProgram = { byProgram: true } as const;

/** The watches of one stream. A client may put several watches on it; the history records each one by itself. */
export class WatchStreamHistory {
  readonly #recorder: Recorder;
  readonly #nowMs: () => number;
  readonly #ends: StreamEnds;
  readonly #client: number;
  /** Watches that the member has not confirmed, oldest first. */
  readonly #created: number[] = [];
  readonly #watches = new Map<bigint, number>();
  /** The events of a response whose last fragment has not arrived. The client's library holds them back too. */
  readonly #fragments = new Map<number, readonly WatchEvent[]>();
  /** Ids of the watches that the client has canceled. A progress notification need not cover them. */
  readonly #canceled = new Set<bigint>();
  /**
   * For each unanswered progress request, the newest watch before it. The answer need not cover a later watch. etcd drops
   * some requests, so an answer belongs to the oldest one or to a later one.
   */
  readonly #asked: number[] = [];
  #newest = 0;

  constructor({ recorder, nowMs }: ProgramCluster, ends: StreamEnds) {
    this.#recorder = recorder;
    this.#nowMs = nowMs;
    this.#ends = ends;
    this.#client = recorder.freshClient();
  }

  requested(request: StreamRequest): void {
    if (request.type === "watchCreate") this.#open(request);
    else if (request.type === "watchCancel") this.#canceled.add(request.watchId);
    else if (request.type === "watchProgress") this.#asked.push(this.#newest);
  }

  #open(request: WatchCreateRequest): void {
    const watch = this.#recorder.freshWatch();
    this.#newest = watch;
    this.#created.push(watch);
    const { prevKv, noPut, noDelete, progressNotify, startRevision } = request;
    this.#recorder.record({
      type: "watchOpen",
      watch,
      client: this.#client,
      atMs: this.#nowMs(),
      ...this.#ends,
      ...rangeOf(request),
      ...(startRevision > 0 ? { startRevision } : undefined),
      prevKv,
      noPut,
      noDelete,
      progressNotify,
    });
  }

  replied(reply: WatchReply): void {
    if (reply.watchId === allWatches && !reply.created && !reply.canceled) {
      const newest = this.#asked.shift() ?? 0;
      for (const [id, watch] of this.#watches)
        if (watch <= newest && !this.#canceled.has(id)) this.#record(watch, reply);
      return;
    }
    const watch = reply.created ? this.#created.shift() : this.#watches.get(reply.watchId);
    if (watch === undefined) return;
    this.#watches.set(reply.watchId, watch);
    const earlier = this.#fragments.get(watch);
    const whole = earlier === undefined || reply.canceled ? reply : { ...reply, events: earlier.concat(reply.events) };
    this.#fragments.delete(watch);
    if (reply.fragment) this.#fragments.set(watch, whole.events);
    else this.#record(watch, whole);
    if (!reply.canceled) return;
    this.#watches.delete(reply.watchId);
    const by = this.#canceled.delete(reply.watchId) && reply.compactRevision === 0 ? byProgram : undefined;
    this.#recorder.record({
      type: "watchEnd",
      watch,
      atMs: this.#nowMs(),
      reason: `canceled: ${reply.cancelReason}`,
      ...by,
    });
  }

  #record(watch: number, reply: WatchReply): void {
    this.#recorder.record(watchReplyEventOf(reply, { watch, atMs: this.#nowMs() }, this.#recorder.keyValues));
  }

  ended(reason: string, isByProgram: boolean): void {
    const atMs = this.#nowMs();
    for (const watch of [...this.#watches.values(), ...this.#created]) {
      this.#recorder.record({ type: "watchEnd", watch, atMs, reason, ...(isByProgram && byProgram) });
    }
    this.#watches.clear();
    this.#created.length = 0;
  }
}
