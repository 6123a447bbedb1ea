/*
 * What the disk holds of one file, and the changes on their way to it. Pages travel independently of each other, and
 * changes of the layout travel in order. docs/limits.md#the-disk-model has the rules.
 *
 * After a failed sync, Linux marks the pages as clean. They stay readable, but no later sync writes them.
 * Source: Rebello and others, "Can Applications Recover from fsync Failures?", USENIX ATC 2020.
 */

import { assert } from "../../core/index.ts";
import { Extents, type Range, wholeFile } from "./extents.ts";
import { emptyPage, type LayoutChange, Pages, pageBytes, pageStartOf } from "./pages.ts";

/** Beyond this, the oldest changes reach the disk without a sync. It bounds the memory of a file that is never synced. */
const unsyncedPagesMax = 16_384;

/** The order of all changes of one disk. */
export interface Journal {
  /** Each change gets the next number as its time. */
  now: number;
  /** Under ext4, the changes of names and layouts up to this time survive a power loss. */
  committed: number;
}

/** One write, with the whole pages that it has produced. */
interface Write {
  readonly type: "write";
  readonly offset: number;
  readonly end: number;
  readonly pages: readonly Uint8Array[];
  /** It has made the file longer. */
  readonly isAppend?: boolean;
}

/** Ends a sync. */
export type EndSync = (outcome?: "failed") => void;

/** A page as one write has left it. */
interface PageVersion {
  readonly type: "page";
  readonly time: number;
  readonly start: number;
  /** The end of the page, or that of the file if it came first. */
  readonly end: number;
  /** The range of the whole write. */
  readonly written: Range;
  /** Undefined after a failed sync. The file still grows to `end`, because its size travels in the journal. */
  readonly bytes: Uint8Array | undefined;
}
type Unsynced = PageVersion | (LayoutChange & { readonly time: number });

const isPage = (change: Unsynced): change is PageVersion => change.type === "page";
const contains = ({ start, end }: Range, offset: number): boolean => offset >= start && offset < end;
const noPages: Range = { start: 0, end: 0 };

/** Writes pages back in any order, as Linux does. */
export class PageWriteBack {
  durable: Pages;
  /** The number of failed syncs of which all open files must learn. */
  failures = 0;
  readonly #journal: Journal;
  /** Oldest first. */
  #unsynced: Unsynced[] = [];
  /** The offsets of the pages whose newest version a failed sync has dropped. */
  readonly #dropped = new Set<number>();
  /** The time of the last change of the layout that may have freed blocks. */
  #freedAt = 0;

  constructor(journal: Journal, durable = new Pages()) {
    this.durable = durable;
    this.#journal = journal;
  }

  /** @param journal that of the copy's tree */
  copy(journal: Journal): PageWriteBack {
    const copy = new PageWriteBack(journal, new Pages(this.durable));
    copy.failures = this.failures;
    copy.#unsynced = [...this.#unsynced];
    for (const start of this.#dropped) copy.#dropped.add(start);
    return copy;
  }

  /** Oldest first. */
  get unsynced(): readonly Unsynced[] {
    return this.#unsynced;
  }

  /** The offsets of the pages whose newest version a failed sync has dropped. */
  get dropped(): ReadonlySet<number> {
    return this.#dropped;
  }

  /** The disk has what the cache shows. */
  get isClean(): boolean {
    return this.#unsynced.length === 0 && this.#dropped.size === 0;
  }

  /** The disk holds these pages, and no change is on its way. */
  restore(pages: Pages): void {
    this.durable = new Pages(pages);
    this.#unsynced = [];
    this.#dropped.clear();
  }

  /**
   * As `auto_da_alloc`: if a page has no block yet, ext4 begins a write-back, and journals the size. A commit does not
   * wait for that data, so a later rename can survive without it.
   */
  allocateBlocks(cached: Pages): void {
    const blocks = new Extents(this.#keepsBlocks ? this.durable.blocks : undefined);
    let isDelayed = false;
    for (const change of this.#unsynced) {
      if (change.type === "reserve") blocks.add(change);
      else if (isPage(change)) isDelayed ||= blocks.gapsIn(change).length > 0;
    }
    if (isDelayed) this.add({ type: "grow", size: cached.size }, cached);
  }

  /** The file still has each block that it has on the disk. */
  get #keepsBlocks(): boolean {
    return this.#freedAt < (this.#unsynced[0]?.time ?? Number.POSITIVE_INFINITY);
  }

  /** @param cached already has the change */
  add(change: Write | LayoutChange, cached: Pages): void {
    const time = ++this.#journal.now;
    if (change.type !== "write") {
      this.#unsynced.push({ ...change, time });
      if (change.type !== "grow" && change.type !== "reserve") this.#freedAt = time;
    } else {
      // An append that ends in the last block needs no allocation, so ext4 journals its size at once.
      if (change.isAppend && this.#keepsBlocks && this.durable.pageAt(change.end - 1))
        this.#unsynced.push({ type: "grow", time, size: change.end });
      const written = { start: change.offset, end: change.end };
      let start = pageStartOf(change.offset);
      for (const bytes of change.pages) {
        this.#unsynced.push({
          type: "page",
          time,
          start,
          end: Math.min(cached.size, start + pageBytes),
          written,
          bytes,
        });
        this.#dropped.delete(start);
        start += pageBytes;
      }
    }
    const middle = this.#unsynced.length > unsyncedPagesMax && this.#unsynced[(this.#unsynced.length >> 1) - 1];
    if (middle) this.#store(middle.time, wholeFile);
  }

  /** Covers only the changes before its beginning. @param range whole pages */
  beginSync(range = wholeFile): EndSync {
    const time = this.#journal.now;
    return (outcome) => (outcome === "failed" ? this.#drop(time, range) : this.#store(time, range));
  }

  /** The page that begins at this offset reaches the disk now. */
  storePage(start: number): void {
    this.#store(this.#journal.now, { start, end: start + pageBytes });
  }

  /** The offsets of the pages in that range which a failed sync has dropped. `durable` has their older bytes. */
  droppedIn(range: Range): readonly number[] {
    const starts = [...this.#dropped].filter((start) => contains(range, start));
    // Otherwise `durable` could have bytes that a truncation has removed.
    if (starts.length > 0) this.#store(this.#journal.now, noPages);
    return starts;
  }

  /** Stores the changes up to that time: all of the layout, and the pages in that range. */
  #store(time: number, range: Range): void {
    const [{ durable }, journal] = [this, this.#journal];
    let left: Unsynced[] = [];
    let leftEnd = 0;
    for (const change of this.#unsynced) {
      if (change.time > time) left.push(change);
      else if (isPage(change) && !contains(range, change.start)) {
        left.push(change);
        leftEnd = Math.max(leftEnd, change.end);
      } else if (isPage(change)) {
        // ext4 allocates a block only when it writes the page, so that enters the journal now.
        const isOverwrite = change.end <= durable.size && durable.pageAt(change.start) !== undefined;
        if (!isOverwrite) journal.committed = Math.max(journal.committed, time);
        this.#storeWhole(change);
      } else {
        journal.committed = Math.max(journal.committed, change.time);
        durable.change(change);
        const onlyAdds =
          change.type === "grow" || change.type === "reserve" || (change.type === "resize" && change.size >= leftEnd);
        if (!onlyAdds) left = left.filter(isPage).flatMap((version) => remainsOf(version, change));
      }
    }
    this.#unsynced = left;
  }

  #drop(time: number, range: Range): void {
    let hasDropped = false;
    for (const [position, change] of this.#unsynced.entries()) {
      if (!isPage(change) || change.bytes === undefined || !contains(range, change.start)) continue;
      if (change.time > time) this.#dropped.delete(change.start);
      else {
        this.#unsynced[position] = { ...change, bytes: undefined };
        this.#dropped.add(change.start);
        hasDropped = true;
      }
    }
    if (hasDropped) this.failures += 1;
  }

  #storeWhole({ start, end, bytes }: PageVersion): void {
    this.durable.store(start, end, bytes === undefined ? [] : [bytes]);
  }
}

/** What a later change of the layout leaves of an unsynced page. */
function remainsOf(version: PageVersion, change: LayoutChange): readonly PageVersion[] {
  assert(change.type !== "shift", "a file is written back before its pages move");
  if (change.type === "punch" && contains(change, version.start)) return [{ ...version, bytes: undefined }];
  if (change.type !== "resize" || change.size >= version.end) return [version];
  const length = change.size - version.start;
  return length <= 0 ? [] : [{ ...version, end: change.size, bytes: version.bytes?.slice().fill(0, length) }];
}

/** Counts what a power loss has taken. @param written the offsets of pages, in the order of their writes */
export function compare(
  written: readonly number[],
  { before, after }: { readonly before: Pages; readonly after: Pages },
) {
  let [lostBytes, isReordered, keepsLater] = [0, false, false];
  for (const start of new Set(written.toReversed())) {
    const [old, present] = [before.pageAt(start) ?? emptyPage, after.pageAt(start) ?? emptyPage];
    if (start >= before.size) continue;
    const length = Math.min(pageBytes, before.size - start);
    const keptLength = Math.max(0, Math.min(length, after.size - start));
    let count = length - keptLength;
    for (let at = 0; old !== present && at < keptLength; at++) if (old[at] !== present[at]) count += 1;
    lostBytes += count;
    isReordered ||= count > 0 && keepsLater;
    keepsLater ||= old === present && old !== emptyPage;
  }
  return { lostBytes, isReordered };
}
