/*
 * One watch: its range and options, its progress, and the conversion of changes to events. hub.ts decides when it is
 * served, replies.ts what its stream can receive. Source: etcd v3 API, Watch.
 */
import { textOfBytes } from "../bytes/bytes.ts";
import { type Revision, revisionOf, type WatchId } from "../ids.ts";
import type { Change, HistorySource } from "../mvcc/change.ts";
import type { WatchCreateRequest, WatchEvent } from "../request.ts";

/** Keys as texts with one character per byte, which compare like the bytes. */
export interface WatchedRange {
  readonly from: string;
  /** Exclusive; undefined: every key ≥ from. Not used for a single key. */
  readonly to: string | undefined;
  readonly singleKey: boolean;
}

/**
 * `synced`: receives every change from `next` on when it is applied. `behind`: reads changes from `next` on from the
 * store, in rounds. `gone`: cancelled because its history was compacted; only its id is kept.
 */
export type WatcherState = "synced" | "behind" | "gone";

export class Watcher<Stream> {
  readonly stream: Stream;
  readonly watchId: WatchId;
  /** Increases with every watch created on this member. Watches are served in this order. */
  readonly serial: number;
  readonly range: WatchedRange;
  /** As requested; 0: from the next change on. */
  readonly startRevision: number;
  readonly wantsPuts: boolean;
  readonly wantsDeletes: boolean;
  readonly wantsPrevious: boolean;
  readonly wantsProgress: boolean;
  readonly wantsOneEvent: boolean;
  state: WatcherState = "synced";
  /**
   * No event below this revision is sent again. For a synced watch it is exact only while it is in the future:
   * revisions without an event for the watch do not change it.
   */
  next: Revision;
  /** The watch has too many keys for a history part of its own. */
  isWide = false;
  /** The last history part contained no event for the watch. */
  isSearching = false;
  /** An event was sent since the last progress interval. */
  busy = false;
  /** Events that wait to be sent; see collector.ts. */
  collected: WatchEvent[] | undefined = undefined;

  constructor(
    stream: Stream,
    watch: {
      readonly watchId: WatchId;
      readonly serial: number;
      readonly next: Revision;
      readonly range: WatchedRange;
    },
    request: WatchCreateRequest,
  ) {
    this.stream = stream;
    this.watchId = watch.watchId;
    this.serial = watch.serial;
    this.next = watch.next;
    this.range = watch.range;
    this.startRevision = request.startRevision;
    this.wantsOneEvent = request.wantsOneEvent === true;
    this.wantsPuts = !request.noPut;
    this.wantsDeletes = !request.noDelete;
    this.wantsPrevious = request.prevKv;
    this.wantsProgress = request.progressNotify;
  }

  wants(change: Change): boolean {
    return change.type === "put" ? this.wantsPuts : this.wantsDeletes;
  }
}

/**
 * An empty key stands for the key of one zero byte, and a range end of one zero byte for no upper end.
 *
 * @returns undefined when the range is empty, because it ends at or before its key
 */
export function rangeOf(request: WatchCreateRequest): WatchedRange | undefined {
  const from = request.key.length === 0 ? "\0" : textOfBytes(request.key);
  const { rangeEnd } = request;
  if (rangeEnd === undefined || rangeEnd.length === 0) return { from, to: from, singleKey: true };
  const to = textOfBytes(rangeEnd);
  if (to === "\0") return { from, to: undefined, singleKey: false };
  return to <= from ? undefined : { from, to, singleKey: false };
}

/** Returns 0 for ranges with the same keys. The order has no other meaning. */
export function compareRanges(a: WatchedRange, b: WatchedRange): number {
  if (a.from !== b.from) return a.from < b.from ? -1 : 1;
  if (a.singleKey !== b.singleKey) return a.singleKey ? -1 : 1;
  if (a.to === b.to) return 0;
  return b.to === undefined || (a.to !== undefined && a.to < b.to) ? -1 : 1;
}

export function covers(range: WatchedRange, key: string): boolean {
  if (range.singleKey) return key === range.from;
  return key >= range.from && (range.to === undefined || key < range.to);
}

/** Converts a change to an event. Events are immutable and shared between watches; lists of events are not shared. */
export const plainEvent = (change: Change): WatchEvent => ({
  type: change.type,
  keyValue: change.keyValue,
  prevKv: undefined,
});

/**
 * {@link plainEvent} with the value of the key at the previous revision, if that can still be read. A put that creates
 * its key has none, also if the same transaction has deleted the key before.
 */
export function eventWithPrevious({ type, keyValue }: Change, source: HistorySource): WatchEvent {
  const isCreation = keyValue.createRevision === keyValue.modRevision;
  const prevKv = isCreation ? undefined : source.valueAt(keyValue.key, revisionOf(keyValue.modRevision - 1));
  return { type, keyValue, prevKv };
}
