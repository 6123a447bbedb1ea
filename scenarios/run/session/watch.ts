/*
 * One watcher of a plan as a pure state machine. It opens a stream with one watch and reads replies at its own speed.
 * When the stream ends, it resumes on the next member from the revision after the last one it saw.
 *
 * Usage: as for ClientSession. The world opens a stream with one watchCreate request for each `open`.
 */
import {
  type Credential,
  type StreamRequest,
  unreachable,
  type WatchCreateRequest,
  type WatchId,
  type WatchReply,
  watchIdOf,
} from "../../../core/index.ts";
import { closedByClient, type WatchOpenEvent } from "../../history/history.ts";
import type { PlannedWatch } from "../../plan/plan.ts";
import { certificateOf } from "./call.ts";
import { keyRangeOf, watchReplyEventOf } from "./convert.ts";
import { isForNeighbour, neighbourRequests } from "./neighbours.ts";
import type { Recorder } from "./recorder.ts";
import { WakeTimer } from "./wake-timer.ts";

export type WatchInput =
  | { readonly type: "wake"; readonly nowMs: number }
  | { readonly type: "reply"; readonly nowMs: number; readonly watch: number; readonly reply: WatchReply }
  /**
   * The stream has ended or could not be opened: the member is down, the connection failed, or the member closed the
   * stream.
   */
  | { readonly type: "ended"; readonly nowMs: number; readonly watch: number; readonly reason: string }
  /** Faults are over: from now on a slow watcher reads all replies at once. */
  | { readonly type: "hurry"; readonly nowMs: number }
  /** The run is over: close the stream. */
  | { readonly type: "close"; readonly nowMs: number };

export type WatchOutput =
  /** Open a watch stream to that member (a position in the plan) and send this request. */
  | {
      readonly type: "open";
      readonly watch: number;
      readonly member: number;
      readonly request: WatchCreateRequest;
      readonly credential?: Credential;
    }
  /** Send another request on that stream. */
  | {
      readonly type: "request";
      readonly watch: number;
      readonly member: number;
      readonly request: Extract<StreamRequest, { type: "watchCreate" | "watchProgress" | "watchCancel" }>;
    }
  /** The client has read this many replies from the stream. Until then they fill its flow-control window. */
  | { readonly type: "drained"; readonly watch: number; readonly member: number; readonly replies: number }
  /** Close the stream. */
  | { readonly type: "close"; readonly watch: number; readonly member: number }
  | { readonly type: "wakeAt"; readonly atMs: number };

/** Pause between the end of a stream and the next attempt. */
const reopenAfterMs = 100;

interface OpenWatch {
  readonly watch: number;
  readonly member: number;
  /** Replies that arrived but were not read yet, oldest first. */
  readonly waiting: WatchReply[];
  /** Time at which the client cancels the watch. */
  cancelAtMs: number;
  /** The id that the member gave the watch. */
  watchId?: WatchId;
}

export class WatchSession {
  readonly #planned: PlannedWatch;
  readonly #members: readonly string[];
  readonly #recorder: Recorder;
  readonly #wakeTimer = new WakeTimer();
  #slowByMs: number;
  /** False after the faults are over, when all remaining events must be delivered. */
  #cancels = true;
  #member: number;
  #open: OpenWatch | undefined;
  /** Time to open the next stream while none is open; undefined after `close`. */
  #openAtMs: number | undefined;
  /**
   * Revision at which the next stream starts; undefined: the current one. All earlier revisions were seen or are
   * compacted.
   */
  #nextRevision: number | undefined;
  #previousWatch: number | undefined;
  #wasCompacted = false;
  #stallMs: number;
  #stalledUntilMs = 0;
  /** Time at which a slow watcher reads the oldest waiting reply. */
  #takeAtMs = 0;
  #askAtMs: number;

  constructor(options: {
    readonly watch: PlannedWatch;
    readonly members: readonly string[];
    readonly recorder: Recorder;
  }) {
    const { watch } = options;
    this.#planned = watch;
    this.#members = options.members;
    this.#recorder = options.recorder;
    this.#slowByMs = watch.slowByMs;
    this.#stallMs = watch.stallMs ?? 0;
    this.#member = watch.home;
    this.#openAtMs = watch.atMs;
    this.#nextRevision = watch.startRevision;
    this.#askAtMs = watch.progressRequestMs > 0 ? watch.atMs + watch.progressRequestMs : Number.POSITIVE_INFINITY;
  }

  /** True if every revision has an event for it. */
  get seesEveryRevision(): boolean {
    const { key, rangeEnd, noPut, noDelete } = this.#planned;
    return key === "\0" && rangeEnd === "\0" && !noPut && !noDelete;
  }

  /** Whether the watcher has certainly received all events up to that revision. A filter can leave this unknown. */
  hasSeen(revision: number): boolean {
    return (this.#nextRevision ?? 0) > revision;
  }

  step(input: WatchInput): readonly WatchOutput[] {
    const outputs: WatchOutput[] = [];
    const { nowMs } = input;
    switch (input.type) {
      case "wake":
        this.#wakeTimer.woke(nowMs);
        break;
      case "reply":
        if (this.#open?.watch === input.watch) this.#handleReply(this.#open, input.reply, nowMs);
        break;
      case "ended":
        if (this.#open?.watch === input.watch) this.#handleEnd(outputs, this.#open, input.reason, nowMs);
        break;
      case "hurry":
        this.#slowByMs = 0;
        this.#stallMs = 0;
        this.#stalledUntilMs = 0;
        this.#takeAtMs = nowMs;
        this.#cancels = false;
        if (this.#open !== undefined) this.#open.cancelAtMs = Number.POSITIVE_INFINITY;
        break;
      case "close":
        this.#close(outputs, nowMs);
        break;
      default:
        return unreachable(input);
    }
    this.#takeDue(outputs, nowMs);
    this.#maybeAsk(outputs, nowMs);
    this.#maybeCancel(outputs, nowMs);
    this.#maybeOpen(outputs, nowMs);
    const wakeAtMs = this.#nextTimeMs();
    if (Number.isFinite(wakeAtMs) && this.#wakeTimer.wants(wakeAtMs)) outputs.push({ type: "wakeAt", atMs: wakeAtMs });
    return outputs;
  }

  // ---- opening -------------------------------------------------------------------------------------------------

  #maybeOpen(outputs: WatchOutput[], nowMs: number): void {
    if (this.#open !== undefined || this.#openAtMs === undefined || nowMs < this.#openAtMs) return;
    const watch = this.#recorder.freshWatch();
    this.#maybeStartAnew();
    const member = this.#member;
    const lastsMs = this.#cancels ? this.#planned.cancelAfterMs : undefined;
    const cancelAtMs = nowMs + (lastsMs ?? Number.POSITIVE_INFINITY);
    this.#open = { watch, member, waiting: [], cancelAtMs };
    this.#openAtMs = undefined;
    this.#recorder.record(this.#openEvent(watch, nowMs));
    const credential = certificateOf(this.#planned.user);
    outputs.push({
      type: "open",
      watch,
      member,
      request: this.#createRequest(),
      ...(credential === undefined ? undefined : { credential }),
    });
    for (const request of neighbourRequests(this.#createRequest(), this.#planned.neighbours))
      outputs.push({ type: "request", watch, member, request });
    if (this.#planned.asksAtOnce === true) this.#ask(outputs, { watch, member }, nowMs);
    this.#previousWatch = watch;
  }

  /** A stream that a compaction has cancelled resumes at that compaction in any case. */
  #maybeStartAnew(): void {
    const { startsNear, startsNow = false } = this.#planned;
    if ((startsNear === undefined && !startsNow) || this.#wasCompacted) return;
    this.#nextRevision = startsNear && Math.max(1, this.#recorder.revisions[startsNear.revision] + startsNear.offset);
    this.#previousWatch = undefined;
  }

  #openEvent(watch: number, atMs: number): WatchOpenEvent {
    const { client, key, rangeEnd, prevKv, noPut, noDelete, progressNotify } = this.#planned;
    const member = this.#members[this.#member] ?? "";
    return {
      type: "watchOpen",
      watch,
      client,
      atMs,
      member,
      key,
      ...(rangeEnd === undefined ? undefined : { rangeEnd }),
      ...(this.#nextRevision === undefined ? undefined : { startRevision: this.#nextRevision }),
      prevKv,
      noPut,
      noDelete,
      progressNotify,
      ...(this.#previousWatch === undefined ? undefined : { resumes: this.#previousWatch }),
    };
  }

  #createRequest(): WatchCreateRequest {
    const { prevKv, noPut, noDelete, progressNotify } = this.#planned;
    const { key, rangeEnd } = keyRangeOf(this.#planned);
    return {
      type: "watchCreate",
      key,
      rangeEnd,
      startRevision: this.#nextRevision ?? 0,
      progressNotify,
      noPut,
      noDelete,
      prevKv,
      watchId: watchIdOf(0n),
      fragment: false,
    };
  }

  // ---- replies -------------------------------------------------------------------------------------------------

  #handleReply(open: OpenWatch, reply: WatchReply, nowMs: number): void {
    if (open.waiting.length === 0) this.#takeAtMs = Math.max(nowMs + this.#slowByMs, this.#stalledUntilMs);
    if (reply.created && open.watchId === undefined) {
      this.#stalledUntilMs = nowMs + this.#stallMs;
      open.watchId = reply.watchId;
    }
    open.waiting.push(reply);
  }

  /** Reads all replies that are due. A slow watcher reads one every slowByMs. */
  #takeDue(outputs: WatchOutput[], nowMs: number): void {
    while (this.#open !== undefined && this.#open.waiting.length > 0 && nowMs >= this.#takeAtMs) {
      const { watch, member, waiting } = this.#open;
      const reply = waiting.shift();
      if (reply === undefined) return;
      outputs.push({ type: "drained", watch, member, replies: 1 });
      if (isForNeighbour(reply, this.#planned.neighbours)) continue;
      this.#takeAtMs = nowMs + this.#slowByMs;
      this.#recorder.record(watchReplyEventOf(reply, { watch, atMs: nowMs }, this.#recorder.keyValues));
      this.#learn(reply);
      if (!reply.canceled) continue;
      outputs.push({ type: "close", watch, member });
      this.#end(reply.compactRevision > 0 ? "compacted" : `canceled: ${reply.cancelReason}`, nowMs);
    }
  }

  #learn(reply: WatchReply): void {
    if (reply.canceled) {
      if (reply.compactRevision > 0) this.#nextRevision = reply.compactRevision;
      return;
    }
    const last = reply.events.at(-1);
    if (last !== undefined) this.#nextRevision = last.keyValue.modRevision + 1;
    // The `created` reply of a watch without a start revision, and a progress notification: all revisions up to this
    // one were seen.
    else if (this.#nextRevision === undefined || !reply.created) {
      this.#nextRevision = Math.max(this.#nextRevision ?? 0, reply.header.revision + 1);
    }
  }

  #maybeAsk(outputs: WatchOutput[], nowMs: number): void {
    if (nowMs < this.#askAtMs) return;
    this.#askAtMs = nowMs + this.#planned.progressRequestMs;
    if (this.#open === undefined) return;
    this.#ask(outputs, this.#open, nowMs);
  }

  #ask(outputs: WatchOutput[], { watch, member }: Pick<OpenWatch, "watch" | "member">, atMs: number): void {
    this.#recorder.record({ type: "watchAsk", watch, atMs });
    outputs.push({ type: "request", watch, member, request: { type: "watchProgress" } });
  }

  /** etcd numbers the watches of a stream from 0, so a cancellation need not wait for the id. */
  #maybeCancel(outputs: WatchOutput[], nowMs: number): void {
    if (this.#open === undefined || nowMs < this.#open.cancelAtMs) return;
    const { watch, member, watchId = watchIdOf(0n) } = this.#open;
    this.#open.cancelAtMs = Number.POSITIVE_INFINITY;
    if (this.#planned.dropsStream === true) {
      outputs.push({ type: "close", watch, member });
      this.#end("dropped by its client", nowMs);
    } else outputs.push({ type: "request", watch, member, request: { type: "watchCancel", watchId } });
  }

  // ---- ending --------------------------------------------------------------------------------------------------

  /** Replies that arrived before the end of the stream are read before the watcher moves on. */
  #handleEnd(outputs: WatchOutput[], open: OpenWatch, reason: string, nowMs: number): void {
    this.#takeAll(outputs, nowMs);
    if (this.#open !== open) return;
    this.#end(reason, nowMs);
  }

  #takeAll(outputs: WatchOutput[], nowMs: number): void {
    const slowByMs = this.#slowByMs;
    this.#slowByMs = 0;
    this.#takeAtMs = nowMs;
    this.#takeDue(outputs, nowMs);
    this.#slowByMs = slowByMs;
  }

  #end(reason: string, nowMs: number): void {
    if (this.#open === undefined) return;
    this.#recorder.record({ type: "watchEnd", watch: this.#open.watch, atMs: nowMs, reason });
    this.#open = undefined;
    this.#openAtMs = nowMs + reopenAfterMs;
    this.#stalledUntilMs = 0;
    this.#wasCompacted = reason === "compacted";
    if (!this.#wasCompacted) this.#member = (this.#member + 1) % this.#members.length;
  }

  #close(outputs: WatchOutput[], nowMs: number): void {
    this.#takeAll(outputs, nowMs);
    if (this.#open !== undefined) {
      outputs.push({ type: "close", watch: this.#open.watch, member: this.#open.member });
      this.#end(closedByClient, nowMs);
    }
    this.#openAtMs = undefined;
    this.#askAtMs = Number.POSITIVE_INFINITY;
  }

  #nextTimeMs(): number {
    if (this.#open === undefined) return this.#openAtMs ?? Number.POSITIVE_INFINITY;
    const ownMs = Math.min(this.#askAtMs, this.#open.cancelAtMs);
    return this.#open.waiting.length > 0 ? Math.min(this.#takeAtMs, ownMs) : ownMs;
  }
}
