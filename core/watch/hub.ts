/*
 * All watches of one member. A synced watch receives the events of each revision when it is applied. A watch that
 * starts at an earlier revision, or whose stream is full, is behind. It reads history from the store in rounds until it
 * has caught up. No watch keeps events for a client that does not read, so such a client needs almost no memory.
 *
 *     create ──start > current──▶ synced ◀──────── caught up ───────┐
 *        │                          │ stream full, store replaced   │
 *        └──start ≤ current────────▶└──────────▶ behind ────────────┘
 *                                                  └── history compacted ──▶ gone (id known, cancelled)
 *
 * Each watch has one source of events at a time: `notify` while it is synced, the rounds while it is behind. So no
 * revision is sent twice, out of order, or in two parts. Source: etcd v3 API, Watch.
 *
 * All work counts against the budget of a step. When a step has sent many replies, the events of further revisions are
 * only collected. They leave as background work, with several revisions in one reply.
 */

import { assert, at, unreachable } from "../assert.ts";
import type { MemberConfig } from "../config.ts";
import type { WatchCounts } from "../counts.ts";
import { reached } from "../coverage/reached.ts";
import { type RefusalName, refusals } from "../errors.ts";
import { type Revision, revisionOf, type StreamId, type WatchId, watchIdOf } from "../ids.ts";
import type { Change, HistorySource } from "../mvcc/change.ts";
import type { StreamRequest, WatchCreateRequest, WatchEvent } from "../request.ts";
import { costOf, keysPerUnit, restOfStep, type Sliced, SlicedQueue } from "../sliced.ts";
import type { BackgroundWork, StepBudget } from "../step-budget.ts";
import { type CollectingStream, Collector } from "./collector.ts";
import { type HistoryBounds, HistoryParts } from "./history-part.ts";
import { RangeIndex } from "./range-index.ts";
import { type ReplyBounds, replyCost, type StreamBuffer, WatchReplies, type WatchReplyBody } from "./replies.ts";
import { compareRanges, rangeOf, Watcher } from "./watcher.ts";

export type WatchRequest = Exclude<StreamRequest, { readonly type: "leaseKeepAlive" }>;
type WatchConfig = HistoryBounds &
  ReplyBounds &
  Pick<
    MemberConfig,
    "watchesPerStreamMax" | "watchesMax" | "watchersPerCatchUpMax" | "thresholdMax" | "watchProgressMs"
  >;

interface WatchStream extends StreamBuffer, CollectingStream {
  readonly watchers: Map<WatchId, Watcher<WatchStream>>;
  nextWatchId: bigint;
  /** Watches that are synced or behind. */
  live: number;
  /** In the order of their turns. */
  readonly behind: Set<Watcher<WatchStream>>;
  /** True while a progress request waits until all watches of the stream have received all events. */
  progressAsked: boolean;
  /** Infinite until the first tick. */
  progressDueMs: number;
}

/** Groups watches that need the same part of history, and among them watches of the same keys. */
const byNeed = (a: Watcher<WatchStream>, b: Watcher<WatchStream>): number =>
  a.next - b.next || compareRanges(a.range, b.range) || a.serial - b.serial;

const noWatchId: WatchId = watchIdOf(-1n);
/** Events that wait in the lists of all watches. Each takes 8 bytes. */
const collectedEventsMax = 2 ** 20;

export class WatchHub {
  /** What the member must advance at the end of each step. */
  readonly background: readonly BackgroundWork[];
  readonly #budget: StepBudget;
  readonly #source: HistorySource;
  readonly #config: WatchConfig;
  readonly #replies: WatchReplies;
  readonly #streams = new Map<StreamId, WatchStream>();
  /** The same streams, in id order. */
  readonly #streamsInOrder: WatchStream[] = [];
  readonly #synced = new RangeIndex<Watcher<WatchStream>>();
  /** Streams that may have both space and watches that are behind, in the order of their turns. */
  readonly #ready = new Set<WatchStream>();
  /** Last revision passed to `notify`. Synced watches have received everything up to it, unless `isNotifying`. */
  #revision: Revision;
  #lastSerial = 0;
  /** Watches of all streams, including those cancelled by a compaction, because their ids are kept. */
  #watchCount = 0;
  #liveCount = 0;
  #behindCount = 0;
  /** Earliest time at which a progress notice can be due. Streams opened since the last tick have no time yet. */
  #progressDueMs = Number.POSITIVE_INFINITY;
  #opened: WatchStream[] = [];
  readonly #collector: Collector<WatchStream>;
  /** True while only a part of the last revision is collected. No reply may claim that revision meanwhile. */
  #isCollecting = false;
  /** Streams whose progress request waits for the end of that. */
  readonly #awaitingCollection = new Set<WatchStream>();
  /** Each queue holds at most one piece of work. */
  readonly #collecting = new SlicedQueue();
  readonly #sending = new SlicedQueue();
  readonly #catchingUp = new SlicedQueue();
  readonly #noticing = new SlicedQueue();

  constructor(options: {
    readonly source: HistorySource;
    readonly config: WatchConfig;
    readonly budget: StepBudget;
    readonly emit: (streamId: StreamId, reply: WatchReplyBody) => void;
  }) {
    this.#source = options.source;
    this.#config = options.config;
    this.#replies = new WatchReplies(options);
    this.#collector = new Collector(options.source, this.#synced);
    this.#budget = options.budget;
    this.background = [this.#collecting, this.#sending, this.#catchingUp, this.#noticing];
    this.#revision = options.source.currentRevision;
  }

  /** Present number of streams and watches, and events sent in this incarnation. */
  get counts(): WatchCounts {
    const events = this.#replies.eventsSent;
    return { streams: this.#streams.size, watches: this.#liveCount, behind: this.#behindCount, events };
  }

  open(streamId: StreamId): void {
    assert(!this.#streams.has(streamId), "a stream is opened once", streamId);
    const stream: WatchStream = {
      id: streamId,
      watchers: new Map(),
      nextWatchId: 0n,
      untaken: 0,
      untakenBytes: [],
      heldBytes: 0,
      live: 0,
      unsent: 0,
      behind: new Set(),
      progressAsked: false,
      progressDueMs: Number.POSITIVE_INFINITY,
    };
    this.#streams.set(streamId, stream);
    this.#streamsInOrder.splice(positionById(this.#streamsInOrder, streamId), 0, stream);
    this.#opened.push(stream);
  }

  /** Ends all watches of the stream without a reply. */
  close(streamId: StreamId): void {
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    this.#streams.delete(streamId);
    this.#streamsInOrder.splice(positionById(this.#streamsInOrder, streamId), 1);
    for (const watcher of stream.watchers.values()) this.#detach(watcher);
    this.#watchCount -= stream.watchers.size;
    this.#ready.delete(stream);
    this.#replies.closed(stream);
  }

  /** Ignores requests on unknown streams. */
  request(streamId: StreamId, request: WatchRequest): void {
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    switch (request.type) {
      case "watchCreate":
        this.#create(stream, request);
        return;
      case "watchCancel":
        this.cancel(streamId, request.watchId, "");
        return;
      case "watchProgress":
        stream.progressAsked = true;
        reached("watch/progress-requested-while-behind", stream.behind.size > 0);
        this.#maybeReportProgress(stream);
        return;
      default:
        unreachable(request);
    }
  }

  /** The watches of the stream that may still get events, oldest first. */
  liveWatchesOf(streamId: StreamId): readonly Pick<Watcher<unknown>, "watchId" | "range">[] {
    return [...(this.#streams.get(streamId)?.watchers.values() ?? [])].filter(({ state }) => state !== "gone");
  }

  /** Refuses a create request for a reason found outside the hub. */
  refuse(streamId: StreamId, cancelReason: string): void {
    const stream = this.#streams.get(streamId);
    if (stream !== undefined) this.#sendRefusal(stream, cancelReason);
  }

  /**
   * Sends the changes of one revision to the synced watches. Call it once for each applied write, with the store's
   * current revision, and only while {@link acceptsRevision}.
   */
  notify(changes: readonly Change[], revision: Revision): void {
    if (changes.length === 0) return;
    assert(
      revision > this.#revision && !this.#isCollecting,
      "revisions are handed out in order",
      revision,
      this.#revision,
    );
    this.#revision = revision;
    if (this.#synced.isEmpty) return;
    const budget = this.#budget;
    for (let position = 0; position < changes.length; position++) {
      if (position > 0 && !budget.mayWrite) {
        reached("watch/large-revision-notified");
        this.#isCollecting = true;
        this.#collecting.add(this.#collectRest(changes, position));
        return;
      }
      budget.noteWrite(this.#collector.add(at(changes, position)));
    }
    while (budget.hasFewWrites && !this.#collector.isEmpty) budget.noteWrite(this.#collector.take(this.#deliver));
    this.#maybeSendLater();
  }

  /** True while synced watches wait for events. The store must not be replaced meanwhile. */
  get isNotifying(): boolean {
    return this.#isCollecting || !this.#collector.isEmpty;
  }

  /** False while the last revision is collected, and while the collected events have reached a limit of one reply. */
  get acceptsRevision(): boolean {
    if (this.#collecting.hasWork) return false;
    const { changes, bytes, events } = this.#collector;
    if (events === 0) return true;
    const { watchRevisionsPerReplyMax, watchBytesPerReplyMax, watchStreamBytesMax, thresholdMax } = this.#config;
    return (
      changes < watchRevisionsPerReplyMax &&
      bytes < Math.min(watchBytesPerReplyMax, watchStreamBytesMax) &&
      events < Math.min(collectedEventsMax, thresholdMax)
    );
  }

  /** Begins to send the progress notices that are due. */
  tick(nowMs: number): void {
    for (const stream of this.#opened) this.#planProgress(stream, nowMs);
    this.#opened = [];
    if (nowMs >= this.#progressDueMs && !this.#noticing.hasWork) this.#noticing.add(this.#sendNotices(nowMs));
  }

  /** The client has received that many more replies. The stream's watches continue when half of its buffer is free. */
  drained(streamId: StreamId, replies: number): void {
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    this.#replies.taken(stream, replies);
    if (stream.behind.size > 0 && this.#replies.isHalfFree(stream)) this.#markReady(stream);
    this.#maybeReportProgress(stream);
  }

  /** The store was replaced by a newer one. Synced watches read the missed changes from it. */
  reset(): void {
    assert(!this.isNotifying, "the store is replaced after the last event has left");
    const missedFrom = revisionOf(this.#revision + 1);
    this.#revision = this.#source.currentRevision;
    for (const stream of this.#streamsInOrder) {
      for (const watcher of stream.watchers.values()) {
        if (watcher.state !== "synced") continue;
        const next = watcher.next > missedFrom ? watcher.next : missedFrom;
        reached("watch/behind-after-snapshot", next <= this.#revision);
        if (next <= this.#revision) this.#fallBehind(watcher, next);
      }
    }
  }

  // ---- requests ----------------------------------------------------------------------------------------------

  #create(stream: WatchStream, request: WatchCreateRequest): void {
    const range = rangeOf(request);
    if (range === undefined) {
      this.#refuse(stream, "watchEmptyRange");
      return;
    }
    if (request.startRevision < 0) {
      this.#refuse(stream, "compacted");
      return;
    }
    if (request.watchId !== 0n && stream.watchers.has(request.watchId)) {
      this.#refuse(stream, "watchDuplicateId");
      return;
    }
    const { watchesPerStreamMax, watchesMax } = this.#config;
    if (stream.watchers.size >= watchesPerStreamMax || this.#watchCount >= watchesMax) {
      this.#refuse(stream, "tooManyRequests");
      return;
    }
    const watchId = request.watchId === 0n ? nextFreeId(stream) : request.watchId;
    const next = revisionOf(request.startRevision === 0 ? this.#revision + 1 : request.startRevision);
    this.#lastSerial += 1;
    const watcher = new Watcher(stream, { watchId, serial: this.#lastSerial, next, range }, request);
    stream.watchers.set(watchId, watcher);
    this.#watchCount += 1;
    this.#liveCount += 1;
    stream.live += 1;
    this.#replies.answer(stream, { headerRevision: this.#revision, watchId, created: true });
    reached("watch/started-in-future", next > this.#revision + 1);
    reached("watch/created-during-notification", this.#isCollecting);
    if (next > this.#revision) this.#synced.add(watcher);
    else this.#joinBehind(watcher);
  }

  #refuse(stream: WatchStream, refusal: RefusalName): void {
    this.#sendRefusal(stream, refusals[refusal].text);
  }

  #sendRefusal(stream: WatchStream, cancelReason: string): void {
    const headerRevision = this.#revision;
    this.#replies.answer(stream, {
      headerRevision,
      watchId: noWatchId,
      created: true,
      canceled: true,
      cancelReason,
    });
  }

  /** Also answers for an id whose watch was cancelled by a compaction. */
  cancel(streamId: StreamId, watchId: WatchId, cancelReason: string): void {
    const watcher = this.#streams.get(streamId)?.watchers.get(watchId);
    if (watcher === undefined) return;
    const { stream } = watcher;
    reached("watch/cancelled-while-behind", watcher.state === "behind");
    reached("watch/cancelled-after-compaction", watcher.state === "gone");
    stream.watchers.delete(watchId);
    this.#watchCount -= 1;
    this.#detach(watcher);
    this.#replies.answer(stream, { headerRevision: this.#revision, watchId, canceled: true, cancelReason });
    this.#maybeReportProgress(stream);
  }

  // ---- synced watches ----------------------------------------------------------------------------------------

  /** A watch that becomes synced meanwhile begins after this revision, so it receives no part of it. */
  *#collectRest(changes: readonly Change[], from: number): Sliced<void> {
    for (let position = from; position < changes.length; position++) yield this.#collector.add(at(changes, position));
    this.#isCollecting = false;
    this.#maybeSendLater();
    for (const stream of this.#awaitingCollection) {
      this.#maybeReportProgress(stream);
      yield replyCost;
    }
    this.#awaitingCollection.clear();
  }

  #maybeSendLater(): void {
    if (!this.#collector.isEmpty && !this.#sending.hasWork) this.#sending.add(this.#sendCollected());
  }

  *#sendCollected(): Sliced<void> {
    while (!this.#collector.isEmpty && !this.#isCollecting) {
      yield this.#collector.take(this.#deliver);
    }
  }

  /** @returns the cost */
  readonly #deliver = (watcher: Watcher<WatchStream>, events: readonly WatchEvent[]): number => {
    const first = at(events, 0).keyValue.modRevision;
    reached("watch/events-waited", first < this.#revision);
    let cost = replyCost;
    if (watcher.state !== "gone") {
      if (this.#replies.hasRoom(watcher.stream)) {
        watcher.next = revisionOf(this.#revision + 1);
        cost = this.#sendEvents(watcher, events);
      } else this.#fallBehind(watcher, first);
    }
    this.#maybeReportProgress(watcher.stream);
    return cost;
  };

  /** @returns the cost */
  #sendEvents(watcher: Watcher<WatchStream>, events: readonly WatchEvent[]): number {
    watcher.busy = true;
    const { stream, watchId } = watcher;
    return this.#replies.events(stream, { headerRevision: this.#revision, watchId, events });
  }

  /** @param next the first revision that the watch has not received */
  #fallBehind(watcher: Watcher<WatchStream>, next: Revision): void {
    reached("watch/stream-full", !this.#replies.hasRoom(watcher.stream));
    this.#synced.remove(watcher);
    watcher.next = next;
    this.#joinBehind(watcher);
  }

  // ---- watches that are behind -------------------------------------------------------------------------------

  #joinBehind(watcher: Watcher<WatchStream>): void {
    watcher.state = "behind";
    watcher.isSearching = false;
    watcher.stream.behind.add(watcher);
    this.#behindCount += 1;
    if (this.#replies.hasRoom(watcher.stream)) this.#markReady(watcher.stream);
  }

  #markReady(stream: WatchStream): void {
    this.#ready.add(stream);
    if (!this.#catchingUp.hasWork) this.#catchingUp.add(this.#catchUp());
  }

  /** Each round gives each of its watches one part of history. It ends when no stream with space has such a watch. */
  *#catchUp(): Sliced<void> {
    for (let round = this.#nextRound(); round.length > 0; round = this.#nextRound()) {
      const parts = new HistoryParts<WatchStream>(this.#source, this.#config);
      for (const watcher of round) {
        if (watcher.state !== "behind" || !this.#replies.hasRoom(watcher.stream)) {
          yield 1 / keysPerUnit;
          continue;
        }
        const cost = this.#serve(watcher, parts);
        if (cost === undefined) yield* this.#serveLargeRevision(watcher.next, round);
        else yield cost;
      }
    }
  }

  /** Returns the next watches in turn whose streams can receive a reply. */
  #nextRound(): Watcher<WatchStream>[] {
    const { watchersPerCatchUpMax } = this.#config;
    const round: Watcher<WatchStream>[] = [];
    const chosen: WatchStream[] = [];
    for (const stream of this.#ready) {
      if (round.length === watchersPerCatchUpMax) break;
      this.#ready.delete(stream);
      if (stream.behind.size === 0 || !this.#replies.hasRoom(stream)) continue;
      chosen.push(stream);
      for (const watcher of stream.behind) if (round.push(watcher) === watchersPerCatchUpMax) break;
    }
    for (const stream of chosen) this.#ready.add(stream);
    return round.sort(byNeed);
  }

  /** @returns the cost; undefined when the next revision of the watch has too many changes for one part */
  #serve(watcher: Watcher<WatchStream>, parts: HistoryParts<WatchStream>): number | undefined {
    if (watcher.next < this.#source.compactRevision) {
      this.#cancelCompacted(watcher);
      return replyCost;
    }
    reached("watch/resumed-at-compact-revision", watcher.next === this.#source.compactRevision);
    // Its next turn comes after those of the stream's other watches.
    watcher.stream.behind.delete(watcher);
    watcher.stream.behind.add(watcher);
    const cost = watcher.next > this.#source.currentRevision ? replyCost : this.#sendPart(watcher, parts);
    if (watcher.next > this.#source.currentRevision) this.#becomeSynced(watcher);
    return cost;
  }

  #sendPart(watcher: Watcher<WatchStream>, parts: HistoryParts<WatchStream>): number | undefined {
    const found = parts.next(watcher);
    if (found === undefined) return undefined;
    const { part, isFresh } = found;
    const events = part.eventsFor(watcher);
    watcher.next = part.next;
    watcher.isSearching = events.length === 0;
    reached("watch/history-in-several-parts", part.next <= this.#source.currentRevision);
    const previousValues = watcher.wantsPrevious ? events.length : 0;
    const cost = isFresh ? costOf(1 + part.size + previousValues, part.bytes) : (1 + part.size) / keysPerUnit;
    return events.length === 0 ? cost : cost + this.#sendEvents(watcher, events);
  }

  /** Reads a large revision once for all watches of the round that need it next. */
  *#serveLargeRevision(revision: Revision, round: readonly Watcher<WatchStream>[]): Sliced<void> {
    reached("watch/large-revision-in-history");
    // The attempt to read it as one part has used up this step.
    yield restOfStep;
    const waiting = round.filter(({ state, next }) => state === "behind" && next === revision);
    const index = new RangeIndex<Watcher<WatchStream>>();
    for (const watcher of waiting) index.add(watcher);
    const collector = new Collector(this.#source, index);
    for (const change of this.#source.changesAt(revision))
      yield costOf(1, change.keyValue.value.length) + collector.add(change);
    const isComplete = revision >= this.#source.compactRevision;
    reached("watch/large-revision-compacted", !isComplete);
    if (isComplete) for (const watcher of waiting) watcher.next = revisionOf(revision + 1);
    const deliver = (watcher: Watcher<WatchStream>, events: readonly WatchEvent[]): number => {
      const isWanted = isComplete && watcher.state !== "gone";
      if (isWanted && this.#replies.hasRoom(watcher.stream)) return this.#sendEvents(watcher, events);
      watcher.next = revision;
      this.#maybeReportProgress(watcher.stream);
      return replyCost;
    };
    while (!collector.isEmpty) yield collector.take(deliver);
  }

  #becomeSynced(watcher: Watcher<WatchStream>): void {
    reached("watch/caught-up");
    this.#leaveBehind(watcher);
    watcher.state = "synced";
    this.#synced.add(watcher);
    this.#maybeReportProgress(watcher.stream);
  }

  #cancelCompacted(watcher: Watcher<WatchStream>): void {
    reached("watch/compacted");
    const { stream, watchId } = watcher;
    this.#detach(watcher);
    const compactRevision = this.#source.compactRevision;
    this.#replies.answer(stream, { headerRevision: 0, watchId, canceled: true, compactRevision });
    this.#maybeReportProgress(stream);
  }

  #leaveBehind(watcher: Watcher<WatchStream>): void {
    watcher.stream.behind.delete(watcher);
    this.#behindCount -= 1;
  }

  /** Ends the watch without a reply. */
  #detach(watcher: Watcher<WatchStream>): void {
    if (watcher.state === "gone") return;
    if (watcher.state === "synced") this.#synced.remove(watcher);
    else this.#leaveBehind(watcher);
    watcher.state = "gone";
    watcher.stream.live -= 1;
    this.#liveCount -= 1;
  }

  // ---- progress ----------------------------------------------------------------------------------------------

  /**
   * Answers a progress request once every watch of the stream has all events and the stream has space. This may be
   * later than requested; the answer then covers more than the client asked for. etcd does not answer in this case, and
   * the client must ask again. A stream without watches gets no answer. Neither does a stream with a watch that starts
   * in the future: its client would resume after the reported revision, and so before the start of that watch.
   */
  #maybeReportProgress(stream: WatchStream): void {
    if (!stream.progressAsked) return;
    if (stream.live === 0) stream.progressAsked = false;
    else if (this.#isCollecting) this.#awaitingCollection.add(stream);
    else if (stream.behind.size + stream.unsent === 0 && this.#replies.hasRoom(stream)) {
      stream.progressAsked = false;
      for (const watcher of stream.watchers.values()) if (watcher.startRevision > this.#revision + 1) return;
      this.#replies.answer(stream, { headerRevision: this.#revision, watchId: noWatchId });
    }
  }

  #planProgress(stream: WatchStream, nowMs: number): void {
    stream.progressDueMs = nowMs + this.#progressInterval(stream);
    this.#progressDueMs = Math.min(this.#progressDueMs, stream.progressDueMs);
  }

  *#sendNotices(nowMs: number): Sliced<void> {
    this.#progressDueMs = Number.POSITIVE_INFINITY;
    for (const stream of this.#streamsInOrder.slice()) {
      if (nowMs >= stream.progressDueMs) {
        this.#planProgress(stream, nowMs);
        for (const watcher of stream.watchers.values()) {
          while (this.#isCollecting) yield restOfStep;
          yield this.#maybeSendNotice(watcher) ? replyCost : 1 / keysPerUnit;
        }
      } else this.#progressDueMs = Math.min(this.#progressDueMs, stream.progressDueMs);
      yield 1 / keysPerUnit;
    }
  }

  /**
   * Sends a notice to a synced watch that requested notices, has reached its start revision, and had no event since the
   * last interval.
   */
  #maybeSendNotice(watcher: Watcher<WatchStream>): boolean {
    const idle = !watcher.busy && watcher.collected === undefined;
    watcher.busy = false;
    if (!idle || !watcher.wantsProgress || watcher.state !== "synced") return false;
    if (watcher.startRevision > this.#revision || !this.#replies.hasRoom(watcher.stream)) return false;
    reached("watch/progress-notified");
    this.#replies.answer(watcher.stream, { headerRevision: this.#revision, watchId: watcher.watchId });
    return true;
  }

  /**
   * The interval plus up to a tenth, fixed for each stream, so that streams do not all send notices at the same time.
   */
  #progressInterval(stream: WatchStream): number {
    const interval = this.#config.watchProgressMs;
    return interval + ((Math.imul(stream.id, 0x9e3779b1) >>> 0) % (Math.floor(interval / 10) + 1));
  }
}

/**
 * Returns the next free id. Ids only increase within a stream: freed ids are not reused, and ids chosen by the client
 * are skipped.
 */
function nextFreeId(stream: WatchStream): WatchId {
  while (stream.watchers.has(watchIdOf(stream.nextWatchId))) stream.nextWatchId += 1n;
  const watchId = watchIdOf(stream.nextWatchId);
  stream.nextWatchId += 1n;
  return watchId;
}

/** Position of the first stream with an id ≥ `streamId`. */
function positionById(streams: readonly WatchStream[], streamId: StreamId): number {
  let position = streams.length;
  while (position > 0 && at(streams, position - 1).id >= streamId) position--;
  return position;
}
