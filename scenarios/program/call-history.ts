/*
 * Writes the calls and watches of one client to the history, so that the standard checks cover them.
 */
import {
  type KeepAliveReply,
  type Reply,
  rpcCodeNumbers,
  type WatchCreateRequest,
  type WatchReply,
} from "../../core/index.ts";
import type { Operation } from "../history/history.ts";
import { type CallResult, outcomeOf, returnEventOf } from "../session/call.ts";
import { watchReplyEventOf } from "../session/convert.ts";
import type { Recorder } from "../session/recorder.ts";
import { rangeOf } from "./operation-of-request.ts";
import type { ProgramCluster } from "./program-cluster.ts";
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

/** The watches of one stream. A client may put several watches on it; the history records each one by itself. */
export class WatchStreamHistory {
  readonly #recorder: Recorder;
  readonly #nowMs: () => number;
  readonly #ends: StreamEnds;
  readonly #client: number;
  /** Watches that the member has not confirmed, oldest first. */
  readonly #created: number[] = [];
  readonly #watches = new Map<bigint, number>();

  constructor({ recorder, nowMs }: ProgramCluster, ends: StreamEnds) {
    this.#recorder = recorder;
    this.#nowMs = nowMs;
    this.#ends = ends;
    this.#client = recorder.freshClient();
  }

  requested(request: WatchCreateRequest): void {
    const watch = this.#recorder.freshWatch();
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
    const watch = reply.created ? this.#created.shift() : this.#watches.get(reply.watchId);
    if (watch === undefined) return;
    const atMs = this.#nowMs();
    this.#watches.set(reply.watchId, watch);
    this.#recorder.record(watchReplyEventOf(reply, { watch, atMs }, this.#recorder.keyValues));
    if (!reply.canceled) return;
    this.#watches.delete(reply.watchId);
    this.#recorder.record({ type: "watchEnd", watch, atMs, reason: `canceled: ${reply.cancelReason}` });
  }

  ended(reason: string): void {
    const atMs = this.#nowMs();
    for (const watch of [...this.#watches.values(), ...this.#created]) {
      this.#recorder.record({ type: "watchEnd", watch, atMs, reason });
    }
    this.#watches.clear();
    this.#created.length = 0;
  }
}
