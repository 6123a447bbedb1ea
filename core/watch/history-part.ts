/*
 * A part of history, read once from the store for all watches that are at about the same revision. Each watch takes the
 * events it wants; the event objects are shared. A watch of few keys that is far behind gets a part with only its keys,
 * so that changes of other keys need not be read. hub.ts decides when each watch is served.
 */

import { assert } from "../assert.ts";
import { textOfBytes } from "../bytes/bytes.ts";
import type { MemberConfig } from "../config.ts";
import { reached } from "../coverage/reached.ts";
import type { Revision } from "../ids.ts";
import type { Change, History, HistorySource } from "../mvcc/change.ts";
import type { WatchEvent } from "../request.ts";
import { compareRanges, covers, eventWithPrevious, plainEvent, type WatchedRange, type Watcher } from "./watcher.ts";

/** Limits of one part: those of one reply. */
export type HistoryBounds = Pick<
  MemberConfig,
  "watchRevisionsPerReplyMax" | "watchBytesPerReplyMax" | "watchStreamBytesMax" | "keysPerStepMax"
>;

/** The size of a part for a watch that wants one event. */
const fewRevisions = 16;

export class HistoryPart {
  readonly #source: HistorySource;
  readonly #from: Revision;
  /** First revision after this part, which contains only complete revisions. */
  readonly next: Revision;
  readonly #changes: readonly Change[];
  /** Key of each change, as text. */
  readonly #keys: readonly string[];
  /** Each change as an event, without and with its previous value. Created on first use, one object for all watches. */
  readonly #plain: (WatchEvent | undefined)[] = [];
  readonly #withPrevious: (WatchEvent | undefined)[] = [];

  constructor(source: HistorySource, from: Revision, { changes, next }: History) {
    assert(next > from, "a look at history gets on", from, next);
    this.#source = source;
    this.#from = from;
    this.next = next;
    this.#changes = changes;
    this.#keys = changes.map((change) => textOfBytes(change.keyValue.key));
  }

  /** Number of changes read. */
  get size(): number {
    return this.#changes.length;
  }

  /** Size of the keys and values read. */
  get bytes(): number {
    let bytes = 0;
    for (const { keyValue } of this.#changes) bytes += keyValue.key.length + keyValue.value.length;
    return bytes;
  }

  /** Whether this part can serve a watch that needs history from that revision. */
  begins(from: Revision): boolean {
    return from >= this.#from && from < this.next;
  }

  /** Returns the events that the watch wants and has not received yet. */
  eventsFor<Stream>(watcher: Watcher<Stream>): WatchEvent[] {
    const events: WatchEvent[] = [];
    for (let position = 0; position < this.#changes.length; position++) {
      const change = this.#changes[position] as Change;
      if (change.keyValue.modRevision < watcher.next || !watcher.wants(change)) continue;
      if (!covers(watcher.range, this.#keys[position] as string)) continue;
      const made = watcher.wantsPrevious ? this.#withPrevious : this.#plain;
      const event =
        made[position] ?? (watcher.wantsPrevious ? eventWithPrevious(change, this.#source) : plainEvent(change));
      made[position] = event;
      events.push(event);
    }
    return events;
  }
}

/** The parts read during one round. Watches that need the same part share it. */
export class HistoryParts<Stream> {
  readonly #source: HistorySource;
  readonly #bounds: HistoryBounds;
  /** The latest part with all keys, and the latest part with only a few keys. */
  #whole: HistoryPart | undefined;
  #ofKeys: { readonly range: WatchedRange; readonly from: Revision; readonly part: HistoryPart } | undefined;
  /** A compaction hides changes and previous values at its revision, so it ends the use of earlier parts. */
  #compactRevision: Revision;

  constructor(source: HistorySource, bounds: HistoryBounds) {
    this.#source = source;
    this.#bounds = bounds;
    this.#compactRevision = source.compactRevision;
  }

  /**
   * Returns the next part for the watch, and whether it was read just now. The watch's next revision must be neither
   * compacted nor in the future. Returns undefined when that revision has too many changes for one step.
   */
  next(watcher: Watcher<Stream>): { readonly part: HistoryPart; readonly isFresh: boolean } | undefined {
    const { next: from, range } = watcher;
    if (this.#compactRevision !== this.#source.compactRevision) {
      this.#compactRevision = this.#source.compactRevision;
      this.#whole = undefined;
      this.#ofKeys = undefined;
    }
    const known = this.#ofKeys;
    if (known !== undefined && known.from === from && compareRanges(known.range, range) === 0)
      return { part: known.part, isFresh: false };
    const part = this.#readKeys(watcher);
    if (part !== undefined) {
      reached("watch/history-read-by-key");
      this.#ofKeys = { range, from, part };
      return { part, isFresh: true };
    }
    if (this.#whole?.begins(from) === true) return { part: this.#whole, isFresh: false };
    const { watchRevisionsPerReplyMax, keysPerStepMax } = this.#bounds;
    // A large revision takes a reply of its own. If it were smaller than a full reply, a watch might never catch up.
    const changesMax = Math.max(keysPerStepMax, watchRevisionsPerReplyMax);
    const read = this.#source.changesFrom(from, this.#revisionsMax(watcher), this.#bytesMax(), changesMax);
    if (read.next === from) return undefined;
    this.#whole = new HistoryPart(this.#source, from, read);
    return { part: this.#whole, isFresh: true };
  }

  /**
   * Used only when reading all keys would take more than one part. Returns undefined otherwise, or when the watch has
   * too many keys.
   */
  #readKeys(watcher: Watcher<Stream>): HistoryPart | undefined {
    const { watchRevisionsPerReplyMax } = this.#bounds;
    const { next, range } = watcher;
    if (watcher.isWide || this.#source.currentRevision - next < watchRevisionsPerReplyMax) return undefined;
    const keys = range.singleKey ? { from: range.from, to: `${range.from}\0` } : range;
    const read = this.#source.changesOf(keys, next, this.#revisionsMax(watcher), this.#bytesMax());
    if (read !== undefined) return new HistoryPart(this.#source, next, read);
    watcher.isWide = true;
    return undefined;
  }

  /** A watch for one event reads a full part only after a part without any event. */
  #revisionsMax({ wantsOneEvent, isSearching }: Watcher<Stream>): number {
    const { watchRevisionsPerReplyMax } = this.#bounds;
    return wantsOneEvent && !isSearching
      ? Math.min(fewRevisions, watchRevisionsPerReplyMax)
      : watchRevisionsPerReplyMax;
  }

  #bytesMax(): number {
    const { watchBytesPerReplyMax, watchStreamBytesMax } = this.#bounds;
    return Math.min(watchBytesPerReplyMax, watchStreamBytesMax);
  }
}
