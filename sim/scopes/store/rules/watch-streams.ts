/*
 * The clients of one member's watch hub. They send requests, check each reply when the hub emits it, and receive
 * replies at once or late. watch.ts checks the events. Source: etcd v3 API, Watch.
 */

import {
  type RefusalName,
  refusals,
  type StreamId,
  streamIdOf,
  unreachable,
  watchIdOf,
} from "../../../../core/index.ts";
import { hasWork, WatchHub, type WatchReplyBody } from "../../../../core/store-only.ts";
import { keyRangeOf } from "../../../../scenarios/run/session/convert.ts";
import { act } from "../../recording/recorder.ts";
import { isUnasked } from "../../step-size.ts";
import { type MemberView, replyOf } from "../context.ts";
import { isEmptyRange } from "../model/users.ts";
import type { StreamStep, WatchOptions } from "../plan.ts";
import { expectSame, fail } from "./expect.ts";
import { Watch } from "./watch.ts";

interface Stream {
  readonly id: StreamId;
  readonly watches: Map<number, Watch>;
  /** For each reply that the client has not received, the size of its keys and values. */
  readonly unreceived: number[];
  nextWatchId: number;
  isStalled: boolean;
  awaitsProgress: boolean;
}

type Confirmation = Pick<WatchReplyBody, "created" | "canceled" | "cancelReason"> & { readonly id: number };

export class WatchStreams {
  readonly hub: WatchHub;
  readonly #member: MemberView;
  readonly #streams = new Map<number, Stream>();
  /** The replies to the create or cancel request in progress. */
  #confirmations: Confirmation[] | undefined;
  /** Number of replies with events, and of periodic progress notices. */
  unaskedReplies = 0;

  constructor(member: MemberView) {
    this.#member = member;
    this.hub = new WatchHub({
      source: member.machine.store,
      config: member.config,
      budget: member.budget,
      emit: (streamId, reply) => this.#check(streamId, reply),
    });
  }

  get isBusy(): boolean {
    for (const { isStalled, unreceived } of this.#streams.values())
      if (!isStalled && unreceived.length > 0) return true;
    return hasWork(this.hub.background);
  }

  perform(step: StreamStep): void {
    const stream = this.#streams.get(step.stream) ?? (step.step === "watch" ? this.#open(step.stream) : undefined);
    if (stream === undefined) return;
    switch (step.step) {
      case "watch":
        this.#create(stream, step);
        if (this.#futureWatchOf(stream) !== undefined) stream.awaitsProgress = false;
        break;
      case "cancel": {
        const { id } = step;
        const expected = stream.watches.delete(id) ? [{ id, created: false, canceled: true, cancelReason: "" }] : [];
        this.#request(stream, { type: "watchCancel", watchId: watchIdOf(BigInt(id)) }, expected);
        break;
      }
      case "progress":
        stream.awaitsProgress = this.#futureWatchOf(stream) === undefined;
        this.hub.request(stream.id, { type: "watchProgress" });
        break;
      case "stall":
      case "resume":
        stream.isStalled = step.step === "stall";
        break;
      case "receiveOne":
        this.#receive(stream, 1);
        break;
      case "close":
        this.#streams.delete(stream.id);
        this.hub.close(stream.id);
        break;
      default:
        unreachable(step);
    }
  }

  /** The clients that are not stalled receive their replies. */
  receive(): void {
    for (const stream of this.#streams.values()) if (!stream.isStalled) this.#receive(stream, stream.unreceived.length);
  }

  resumeAll(): void {
    for (const stream of this.#streams.values()) stream.isStalled = false;
  }

  /** Call it when the member has no work left. A client that receives its replies must then have all events. */
  checkIdle(): void {
    if (this.#streams.size === 0) return;
    const { counts } = this.hub;
    const expected = [...this.#streams.values()].flatMap(activeOf).length;
    expectSame(this.#member, "wrong-state", { of: "the number of watches", expected, actual: counts.watches });
    const areSynced = counts.behind === 0;
    for (const stream of this.#streams.values()) {
      const watches = activeOf(stream);
      for (const watch of watches) {
        if (areSynced) watch.expectComplete(this.#member.state.kv.revision, "wrong-event", "no watch is behind");
        else if (!stream.isStalled)
          watch.expectComplete(this.#member.state.kv.revision, "watch-waits", "the member rests");
      }
      if (areSynced && !stream.isStalled && stream.awaitsProgress && watches.length > 0) {
        fail(
          this.#member,
          "watch-waits",
          `the progress request of stream ${stream.id} has no answer, although no watch is behind`,
        );
      }
    }
  }

  /** The watches that must get a reply in each few progress intervals, because their stream has space for it. */
  awaitingNotices(): readonly Watch[] {
    const { config, state } = this.#member;
    return [...this.#streams.values()]
      .flatMap((stream) => (stream.watches.size <= config.watchRepliesMax ? activeOf(stream) : []))
      .filter(({ options, startRevision }) => options.progressNotify === true && startRevision <= state.kv.revision);
  }

  #open(number: number): Stream {
    const id = streamIdOf(number);
    const stream = { id, watches: new Map(), unreceived: [], nextWatchId: 0, isStalled: false, awaitsProgress: false };
    this.#streams.set(id, stream);
    this.hub.open(id);
    return stream;
  }

  #create(stream: Stream, options: WatchOptions): void {
    const { revisionBack, prevKv = false, noPut = false, noDelete = false, progressNotify = false } = options;
    const startRevision = revisionBack === undefined ? 0 : Math.max(1, this.#member.state.kv.revision - revisionBack);
    // A stream without watches may drop a progress request.
    if (activeOf(stream).length === 0) stream.awaitsProgress = false;
    const refusal = this.#refusalOf(stream, options);
    const id = refusal === undefined ? (options.id ?? takeWatchId(stream)) : -1;
    if (refusal === undefined) {
      // An empty key stands for the smallest key.
      const watched = options.key === "" ? { ...options, key: "\0" } : options;
      stream.watches.set(id, new Watch(this.#member, `watch ${id} of stream ${stream.id}`, watched, startRevision));
    }
    const { key, rangeEnd } = keyRangeOf(options);
    const watchId = watchIdOf(BigInt(options.id ?? 0));
    const cancelReason = refusal === undefined ? "" : refusals[refusal].text;
    this.#request(
      stream,
      {
        type: "watchCreate",
        key,
        rangeEnd,
        startRevision,
        prevKv,
        noPut,
        noDelete,
        progressNotify,
        watchId,
        fragment: false,
        ...(options.wantsOneEvent === true && { wantsOneEvent: true }),
      },
      [{ id, created: true, canceled: refusal !== undefined, cancelReason }],
    );
  }

  #refusalOf({ watches }: Stream, options: WatchOptions): RefusalName | undefined {
    const { watchesMax, watchesPerStreamMax } = this.#member.config;
    if (isEmptyRange(options)) return "watchEmptyRange";
    if (options.id !== undefined && watches.has(options.id)) return "watchDuplicateId";
    const all = [...this.#streams.values()].reduce((sum, stream) => sum + stream.watches.size, 0);
    return watches.size >= watchesPerStreamMax || all >= watchesMax ? "tooManyRequests" : undefined;
  }

  #request(stream: Stream, request: Parameters<WatchHub["request"]>[1], expected: readonly Confirmation[]): void {
    const actual: Confirmation[] = [];
    this.#confirmations = actual;
    this.hub.request(stream.id, request);
    this.#confirmations = undefined;
    expectSame(this.#member, "wrong-watch-reply", { of: `the replies to ${request.type}`, expected, actual });
  }

  #receive(stream: Stream, repliesMax: number): void {
    if (stream.unreceived.length > 0) this.hub.drained(stream.id, stream.unreceived.splice(0, repliesMax).length);
  }

  #check(streamId: StreamId, reply: WatchReplyBody): void {
    const member = this.#member;
    const { headerRevision, created, canceled, cancelReason, compactRevision, events } = reply;
    const stream =
      this.#streams.get(streamId) ??
      fail(member, "wrong-watch-reply", `stream ${streamId} gets a reply after it was closed`);
    const id = Number(reply.watchId);
    if (isUnasked(reply)) this.unaskedReplies += 1;
    member.run.digest.add(id + 64 * events.length);
    if (events.length === 0)
      member.run.trace?.(
        ...act(
          member.name,
          `sends to ${id < 0 ? "" : `watch ${id} of `}stream ${streamId}: ${describe(reply)}`,
          replyOf(member, "watches"),
        ),
      );
    if (compactRevision === 0) {
      expectSame(member, "wrong-watch-reply", {
        of: "the revision of a watch reply",
        expected: member.state.kv.revision,
        actual: headerRevision,
      });
    }
    if (!created && !canceled) this.#checkSpace(stream);
    stream.unreceived.push(events.reduce((sum, { keyValue }) => sum + keyValue.key.length + keyValue.value.length, 0));
    if ((created || canceled) && this.#confirmations !== undefined)
      this.#confirmations.push({ id, created, canceled, cancelReason });
    else if (id >= 0) this.#checkWatchReply(stream, id, reply);
    else {
      stream.awaitsProgress = false;
      const early = activeOf(stream).find((watch) => watch.startRevision > headerRevision + 1);
      if (early !== undefined)
        fail(
          this.#member,
          "wrong-watch-reply",
          `the stream of ${early.name} reports progress before its start revision`,
        );
      for (const watch of stream.watches.values())
        watch.expectComplete(headerRevision, "wrong-event", "its stream reports progress");
    }
  }

  /** A stream with a watch that starts in the future drops progress requests. */
  #futureWatchOf(stream: Stream): Watch | undefined {
    return activeOf(stream).find((watch) => watch.startRevision > this.#member.state.kv.revision + 1);
  }

  #checkWatchReply(stream: Stream, id: number, reply: WatchReplyBody): void {
    const watch = stream.watches.get(id);
    if (watch === undefined || watch.isCompacted)
      fail(this.#member, "wrong-watch-reply", `watch ${id} of stream ${stream.id} gets a reply, but is not active`);
    watch.replies += 1;
    if (reply.canceled) watch.cancelAsCompacted(reply.compactRevision);
    else if (reply.events.length > 0) watch.receive(reply.events);
    else if (watch.options.progressNotify === true && watch.startRevision <= reply.headerRevision) {
      watch.expectComplete(reply.headerRevision, "wrong-event", "it gets a progress notice");
    } else
      fail(
        this.#member,
        "wrong-watch-reply",
        `${watch.name} gets a progress notice that it did not request, or before its start revision`,
      );
  }

  #checkSpace(stream: Stream): void {
    const { watchRepliesMax, watchStreamBytesMax, watchBytesMax } = this.#member.config;
    const bytes = bytesOf(stream);
    const total = bytes === 0 ? 0 : [...this.#streams.values()].reduce((sum, each) => sum + bytesOf(each), 0);
    if (stream.unreceived.length < watchRepliesMax && bytes < watchStreamBytesMax && total < watchBytesMax) return;
    const held = `${stream.unreceived.length} replies with ${bytes} of the member's ${total} unreceived bytes`;
    fail(this.#member, "watch-limit-exceeded", `stream ${stream.id} gets another reply, although it holds ${held}`);
  }
}

const activeOf = ({ watches }: Stream): Watch[] => [...watches.values()].filter(({ isCompacted }) => !isCompacted);
const bytesOf = ({ unreceived }: Stream): number => unreceived.reduce((sum, bytes) => sum + bytes, 0);

function takeWatchId(stream: Stream): number {
  while (stream.watches.has(stream.nextWatchId)) stream.nextWatchId += 1;
  return stream.nextWatchId++;
}

function describe({ created, canceled, cancelReason, compactRevision, headerRevision }: WatchReplyBody): string {
  if (compactRevision > 0) return `cancelled, compacted at ${compactRevision}`;
  if (created && canceled) return `refused, ${cancelReason}`;
  return `${created ? "created" : canceled ? "cancelled" : "progress"} at revision ${headerRevision}`;
}
