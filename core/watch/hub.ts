/*
 * All watches of one member. A synced watch receives the events of each revision when it is applied. A watch that
 * starts at an earlier revision, or whose stream is full, is behind. It reads history from the store in rounds until it
 * has caught up. No watch buffers events in memory, so a client that does not read needs almost no memory.
 *
 *     create ──start > current──▶ synced ◀──────── caught up ───────┐
 *        │                          │ stream full, store replaced   │
 *        └──start ≤ current────────▶└──────────▶ behind ────────────┘
 *                                                  └── history compacted ──▶ gone (id known, cancelled)
 *
 * Each watch has one source of events at a time: `notify` while it is synced, the rounds while it is behind. So no
 * revision is sent twice, out of order, or in two parts. Source: etcd v3 API, Watch.
 */

import { assert, at, unreachable } from "../assert.ts";
import type { MemberConfig } from "../config.ts";
import type { WatchCounts } from "../counts.ts";
import { reached } from "../coverage/reached.ts";
import { type RefusalName, refusals } from "../errors.ts";
import { type Revision, revisionOf, type StreamId, type WatchId, watchIdOf } from "../ids.ts";
import type { Change, HistorySource } from "../mvcc/change.ts";
import type { StreamRequest, WatchCreateRequest, WatchEvent } from "../request.ts";
import { restOfStep, type Sliced, SlicedQueue } from "../sliced.ts";
import { Collector } from "./collector.ts";
import { type HistoryBounds, type HistoryPart, HistoryParts } from "./history-part.ts";
import { insertBySerial, positionBySerial, RangeIndex, removeBySerial } from "./range-index.ts";
import { type ReplyBounds, type StreamBuffer, WatchReplies, type WatchReplyBody } from "./replies.ts";
import { compareRanges, rangeOf, Watcher } from "./watcher.ts";

export type WatchRequest = Exclude<StreamRequest, { readonly type: "leaseKeepAlive" }>;
type WatchConfig = HistoryBounds &
  ReplyBounds &
  Pick<
    MemberConfig,
    | "watchesPerStreamMax"
    | "watchesMax"
    | "watchersPerCatchUpMax"
    | "watchBytesPerCatchUpMax"
    | "watchVainReadsPerCatchUpMax"
    | "watchCatchUpMs"
    | "watchProgressMs"
  >;

interface WatchStream extends StreamBuffer {
  readonly watchers: Map<WatchId, Watcher<WatchStream>>;
  nextWatchId: bigint;
  /** Watches that are synced or behind. */
  live: number;
  behind: number;
  /** True while a progress request waits until all watches of the stream are synced. */
  progressAsked: boolean;
  /** Infinite until the first tick. */
  progressDueMs: number;
}

/** Groups watches that need the same part of history, and among them watches of the same keys. */
const byNeed = (a: Watcher<WatchStream>, b: Watcher<WatchStream>): number =>
  a.next - b.next || compareRanges(a.range, b.range) || a.serial - b.serial;

const noWatchId: WatchId = watchIdOf(-1n);

export class WatchHub {
  readonly #source: HistorySource;
  readonly #config: WatchConfig;
  readonly #replies: WatchReplies;
  readonly #streams = new Map<StreamId, WatchStream>();
  /** The same streams, in id order. */
  readonly #streamsInOrder: WatchStream[] = [];
  readonly #synced = new RangeIndex<Watcher<WatchStream>>();
  /** In order of serial. */
  readonly #behind: Watcher<WatchStream>[] = [];
  /** Last revision passed to `notify`. Synced watches have received everything up to it, unless `isNotifying`. */
  #revision: Revision;
  #lastSerial = 0;
  /** Watches of all streams, including those cancelled by a compaction, because their ids are kept. */
  #watchCount = 0;
  /** Serial of the last watch served in a round. The next round continues after it. */
  #lastServed = 0;
  #catchUpDueMs = 0;
  /** Bytes sent to watches that are behind, since the last interval began. */
  #sentBytes = 0;
  /** Changes read since then that their watch did not want, and bytes of parts in which it wanted nothing. */
  #unwantedChanges = 0;
  #unwantedBytes = 0;
  /** The current round, and the position reached in it. */
  #round: readonly Watcher<WatchStream>[] = [];
  #roundAt = 0;
  /** Earliest time at which a progress notice can be due. Streams opened since the last tick have no time yet. */
  #progressDueMs = Number.POSITIVE_INFINITY;
  #opened: WatchStream[] = [];
  readonly #collector: Collector<WatchStream>;
  /** Revisions with more than `keysPerStepMax` changes: at most one for the synced watches and one for those behind. */
  readonly work: SlicedQueue;
  #isNotifying = false;
  /** The large revision that is being read. Watches that are behind at this revision wait for it. */
  #largeRevision: Revision | undefined;

  constructor(options: {
    readonly source: HistorySource;
    readonly config: WatchConfig;
    readonly emit: (streamId: StreamId, reply: WatchReplyBody) => void;
  }) {
    this.#source = options.source;
    this.#config = options.config;
    this.#replies = new WatchReplies(options);
    this.#collector = new Collector(options.source, this.#synced);
    this.work = new SlicedQueue(options.config.keysPerStepMax);
    this.#revision = options.source.currentRevision;
  }

  /** Present number of streams and watches, and events sent in this incarnation. */
  get counts(): WatchCounts {
    let watches = 0;
    for (const { live } of this.#streamsInOrder) watches += live;
    return { streams: this.#streams.size, watches, behind: this.#behind.length, events: this.#replies.eventsSent };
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
      behind: 0,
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
        this.#cancel(stream, request.watchId);
        return;
      case "watchProgress":
        stream.progressAsked = true;
        reached("watch/progress-requested-while-behind", stream.behind > 0);
        this.#maybeReportProgress(stream);
        return;
      default:
        unreachable(request);
    }
  }

  /** Refuses a create request for a reason found outside the hub. */
  refuse(streamId: StreamId, cancelReason: string): void {
    const stream = this.#streams.get(streamId);
    if (stream !== undefined) this.#sendRefusal(stream, cancelReason);
  }

  /**
   * Sends the changes of one revision to the synced watches. Call it once for each applied write, with the store's
   * current revision.
   */
  notify(changes: readonly Change[], revision: Revision): void {
    if (changes.length === 0) return;
    assert(
      revision > this.#revision && !this.#isNotifying,
      "revisions are handed out in order",
      revision,
      this.#revision,
    );
    this.#revision = revision;
    if (this.#synced.isEmpty) return;
    if (changes.length > this.#config.keysPerStepMax) {
      reached("watch/large-revision-notified");
      this.#isNotifying = true;
      this.work.add(this.#notifyInSlices(changes));
      return;
    }
    for (const change of changes) this.#collector.add(change);
    this.#collector.flush(this.#deliver);
  }

  /** True while the synced watches wait for the events of the last revision. The store must not change meanwhile. */
  get isNotifying(): boolean {
    return this.#isNotifying;
  }

  /** Serves the watches that are behind, and sends progress notices, each at its interval. */
  tick(nowMs: number): void {
    if (this.#behind.length > 0 && nowMs >= this.#catchUpDueMs) {
      this.#catchUpDueMs = nowMs + this.#config.watchCatchUpMs;
      this.#sentBytes = 0;
      this.#unwantedChanges = 0;
      this.#unwantedBytes = 0;
      if (this.#roundAt >= this.#round.length) {
        this.#round = this.#nextRound();
        this.#roundAt = 0;
      }
      this.#roundAt = this.#catchUp(this.#round, this.#roundAt);
    }
    for (const stream of this.#opened) this.#planProgress(stream, nowMs);
    this.#opened = [];
    if (nowMs < this.#progressDueMs || this.#isNotifying) return;
    this.#progressDueMs = Number.POSITIVE_INFINITY;
    for (const stream of this.#streamsInOrder) {
      if (nowMs >= stream.progressDueMs) {
        this.#planProgress(stream, nowMs);
        this.#notifyProgress(stream);
      } else this.#progressDueMs = Math.min(this.#progressDueMs, stream.progressDueMs);
    }
  }

  /**
   * The client has received that many more replies. The stream's watches continue at once when half of its buffer is
   * free.
   */
  drained(streamId: StreamId, replies: number): void {
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    this.#replies.taken(stream, replies);
    if (stream.behind > 0 && this.#replies.isHalfFree(stream)) {
      const round: Watcher<WatchStream>[] = [];
      for (const watcher of stream.watchers.values()) {
        if (watcher.state === "behind") round.push(watcher);
      }
      round.sort((a, b) => a.serial - b.serial);
      if (round.length > this.#config.watchersPerCatchUpMax) round.length = this.#config.watchersPerCatchUpMax;
      this.#catchUp(round.sort(byNeed), 0);
    }
    this.#maybeReportProgress(stream);
  }

  /** The store was replaced by a newer one. Synced watches read the missed changes from it. */
  reset(): void {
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
    stream.live += 1;
    this.#replies.answer(stream, { headerRevision: this.#revision, watchId, created: true });
    reached("watch/started-in-future", next > this.#revision + 1);
    reached("watch/created-during-notification", this.#isNotifying);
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
  #cancel(stream: WatchStream, watchId: WatchId): void {
    const watcher = stream.watchers.get(watchId);
    if (watcher === undefined) return;
    reached("watch/cancelled-while-behind", watcher.state === "behind");
    reached("watch/cancelled-after-compaction", watcher.state === "gone");
    stream.watchers.delete(watchId);
    this.#watchCount -= 1;
    this.#detach(watcher);
    this.#replies.answer(stream, { headerRevision: this.#revision, watchId, canceled: true });
    this.#maybeReportProgress(stream);
  }

  // ---- synced watches ----------------------------------------------------------------------------------------

  /** A watch that becomes synced meanwhile begins after this revision, so it receives no part of it. */
  *#notifyInSlices(changes: readonly Change[]): Sliced<void> {
    for (const change of changes) yield this.#collector.add(change);
    this.#collector.flush(this.#deliver);
    this.#isNotifying = false;
    for (const stream of this.#streamsInOrder) this.#maybeReportProgress(stream);
  }

  readonly #deliver = (watcher: Watcher<WatchStream>, events: readonly WatchEvent[]): void => {
    const revision = this.#revision;
    if (this.#replies.hasRoom(watcher.stream)) {
      watcher.next = revisionOf(revision + 1);
      this.#sendEvents(watcher, events);
    } else this.#fallBehind(watcher, revision);
  };

  /** @returns the size of the keys and values sent */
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
    watcher.stream.behind += 1;
    insertBySerial(this.#behind, watcher);
  }

  /** Returns the next watches in turn whose streams can receive a reply. */
  #nextRound(): Watcher<WatchStream>[] {
    const behind = this.#behind;
    const round: Watcher<WatchStream>[] = [];
    const first = positionBySerial(behind, this.#lastServed + 1);
    for (let step = 0; step < behind.length && round.length < this.#config.watchersPerCatchUpMax; step++) {
      const watcher = at(behind, (first + step) % behind.length);
      if (this.#replies.hasRoom(watcher.stream)) round.push(watcher);
    }
    this.#lastServed = round.at(-1)?.serial ?? 0;
    return round.sort(byNeed);
  }

  /**
   * Sends at most one reply to each watch. Watches that found no events continue reading, up to a limit.
   *
   * @returns the position reached before the limit of sent bytes
   */
  #catchUp(round: readonly Watcher<WatchStream>[], from: number): number {
    let searching: Watcher<WatchStream>[] = [];
    const position = this.#serveEach(round, from, searching);
    while (searching.length > 0 && !this.#isSendLimitReached() && !this.#isSearchLimitReached()) {
      const turn = searching;
      searching = [];
      this.#serveEach(turn, 0, searching);
    }
    return position;
  }

  /**
   * @param searching receives the watches that found no events and are still behind
   * @returns the position reached before the limit of sent bytes
   */
  #serveEach(round: readonly Watcher<WatchStream>[], from: number, searching: Watcher<WatchStream>[]): number {
    const parts = new HistoryParts<WatchStream>(this.#source, this.#config);
    for (let position = from; position < round.length; position++) {
      reached("watch/catch-up-limit-reached", this.#isSendLimitReached());
      if (this.#isSendLimitReached()) return position;
      const watcher = at(round, position);
      // The watch may have been served in another way since the round began.
      if (watcher.state !== "behind" || !this.#replies.hasRoom(watcher.stream)) continue;
      // This limit delays only watches that found nothing in their last part of history.
      if (watcher.isSearching && this.#isSearchLimitReached()) continue;
      if (watcher.next < this.#source.compactRevision) {
        this.#cancelCompacted(watcher);
        continue;
      }
      reached("watch/resumed-at-compact-revision", watcher.next === this.#source.compactRevision);
      if (watcher.next <= this.#source.currentRevision) this.#serve(watcher, parts);
      if (watcher.next > this.#source.currentRevision) this.#becomeSynced(watcher);
      else if (watcher.isSearching) searching.push(watcher);
    }
    return round.length;
  }

  #serve(watcher: Watcher<WatchStream>, parts: HistoryParts<WatchStream>): void {
    const found = watcher.next === this.#largeRevision ? undefined : parts.next(watcher);
    if (found === undefined) {
      watcher.isSearching = false;
      if (this.#largeRevision !== undefined) return;
      reached("watch/large-revision-in-history");
      this.#largeRevision = watcher.next;
      this.work.add(this.#serveInSlices(watcher.next));
      return;
    }
    const { part, isFresh } = found;
    const events = part.eventsFor(watcher);
    watcher.next = part.next;
    watcher.isSearching = events.length === 0;
    reached("watch/history-in-several-parts", part.next <= this.#source.currentRevision);
    if (isFresh) this.#countUnwanted(part, events.length);
    if (events.length > 0) this.#sentBytes += this.#sendEvents(watcher, events);
  }

  /** Reads a large revision once for all watches that need it next, then lets them continue. */
  *#serveInSlices(revision: Revision): Sliced<void> {
    // The rest of the round may bring more watches to this revision.
    yield restOfStep;
    const waiting = this.#behind.filter(({ next }) => next === revision);
    const index = new RangeIndex<Watcher<WatchStream>>();
    for (const watcher of waiting) index.add(watcher);
    const collector = new Collector(this.#source, index);
    for (const change of this.#source.changesAt(revision)) yield collector.add(change);
    const isComplete = revision >= this.#source.compactRevision;
    reached("watch/large-revision-compacted", !isComplete);
    if (isComplete) for (const watcher of waiting) watcher.next = revisionOf(revision + 1);
    collector.flush((watcher, events) => {
      if (isComplete && this.#replies.hasRoom(watcher.stream)) this.#sentBytes += this.#sendEvents(watcher, events);
      else watcher.next = revision;
    });
    this.#largeRevision = undefined;
    this.#catchUp(waiting.slice(0, this.#config.watchersPerCatchUpMax), 0);
  }

  #countUnwanted(part: HistoryPart, wanted: number): void {
    this.#unwantedChanges += part.size - wanted;
    if (wanted === 0) this.#unwantedBytes += part.bytes;
  }

  /** Within the present interval. */
  #isSendLimitReached(): boolean {
    return this.#sentBytes >= this.#config.watchBytesPerCatchUpMax;
  }

  #isSearchLimitReached(): boolean {
    const { watchBytesPerCatchUpMax, watchVainReadsPerCatchUpMax } = this.#config;
    return this.#unwantedBytes >= watchBytesPerCatchUpMax || this.#unwantedChanges >= watchVainReadsPerCatchUpMax;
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
    removeBySerial(this.#behind, watcher);
    watcher.stream.behind -= 1;
  }

  /** Ends the watch without a reply. */
  #detach(watcher: Watcher<WatchStream>): void {
    if (watcher.state === "gone") return;
    if (watcher.state === "synced") this.#synced.remove(watcher);
    else this.#leaveBehind(watcher);
    watcher.state = "gone";
    watcher.stream.live -= 1;
  }

  // ---- progress ----------------------------------------------------------------------------------------------

  /**
   * Answers a progress request once every watch of the stream is synced and the stream can receive a reply. This may be
   * later than requested; the answer then covers more than the client asked for. etcd does not answer in this case, and
   * the client must ask again. A stream without watches gets no answer. Neither does a stream with a watch that starts
   * in the future: its client would resume after the reported revision, and so before the start of that watch.
   */
  #maybeReportProgress(stream: WatchStream): void {
    if (!stream.progressAsked || this.#isNotifying) return;
    if (stream.live === 0) stream.progressAsked = false;
    else if (stream.behind === 0 && this.#replies.hasRoom(stream)) {
      stream.progressAsked = false;
      for (const watcher of stream.watchers.values()) if (watcher.startRevision > this.#revision + 1) return;
      this.#replies.answer(stream, { headerRevision: this.#revision, watchId: noWatchId });
    }
  }

  #planProgress(stream: WatchStream, nowMs: number): void {
    stream.progressDueMs = nowMs + this.#progressInterval(stream);
    this.#progressDueMs = Math.min(this.#progressDueMs, stream.progressDueMs);
  }

  /**
   * Sends a notice to each synced watch that requested notices, has reached its start revision, and received nothing
   * since the last interval.
   */
  #notifyProgress(stream: WatchStream): void {
    for (const watcher of stream.watchers.values()) {
      const idle = !watcher.busy;
      watcher.busy = false;
      if (!idle || !watcher.wantsProgress || watcher.state !== "synced") continue;
      if (watcher.startRevision > this.#revision || !this.#replies.hasRoom(stream)) continue;
      reached("watch/progress-notified");
      this.#replies.answer(stream, { headerRevision: this.#revision, watchId: watcher.watchId });
    }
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
