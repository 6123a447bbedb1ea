/*
 * What the disk holds of one file, and the changes on their way to it. Pages travel independently of each other, and
 * changes of the layout travel in order. entry/manual/disks.md has the rules.
 *
 * After a failed sync, Linux marks the pages as clean. They stay readable, but no later sync writes them.
 * Source: Rebello and others, "Can Applications Recover from fsync Failures?", USENIX ATC 2020.
 */

import { assert } from "../../core/index.ts";
import type { FileSystemKind, LossKind } from "../plan/hazards.ts";
import { Extents, type Range, wholeFile } from "./extents.ts";
import { emptyPage, type LayoutChange, Pages, pageBytes, pageStartOf, sectorBytes } from "./pages.ts";
import { allSectors, type FileLoss, type LossRandom, someCut, someSectors } from "./power-loss.ts";

/** Beyond this, the oldest changes reach the disk without a sync. It bounds the memory of a file that is never synced. */
export const unsyncedPagesMax = 16_384;

/** The order of all changes of one disk. */
export interface Journal {
  /** Each change gets the next number as its time. */
  now: number;
  /** Under ext4, the changes of names and layouts up to this time survive a power loss. */
  committed: number;
  /** From the machine's version 4 on, the size of an append can enter the journal before its data is written. */
  readonly takesEarlySizes: boolean;
}

/** One write, with the whole pages that it has produced. */
export interface Write {
  readonly type: "write";
  readonly offset: number;
  readonly end: number;
  readonly pages: readonly Uint8Array[];
  /** It has made the file longer. */
  readonly isAppend?: boolean;
}

/** Ends a sync. */
export type EndSync = (outcome?: "failed") => void;

/** A power loss, as one file meets it. */
export interface Outage {
  readonly kind: LossKind;
  readonly random: LossRandom;
  /** The time at which the journal ends. Absent: the file chooses its own. */
  readonly cut?: number | undefined;
}

/** The way from the page cache to the disk. */
export interface WriteBack {
  readonly durable: Pages;
  /** The number of failed syncs of which all open files must learn. */
  readonly failures: number;
  /** The times of the unsynced changes of the layout, ascending. */
  readonly layoutTimes: readonly number[];
  /** @param cached already has the change */
  add(change: Write | LayoutChange, cached: Pages): void;
  /** Covers only the changes before its beginning. @param range whole pages. Absent: the whole file */
  beginSync(range?: Range): EndSync;
  /** The page that begins at this offset reaches the disk now. */
  storePage(start: number, cached: Pages): void;
  /** The offsets of the pages in that range which a failed sync has dropped. `durable` has their older bytes. */
  droppedIn(range: Range): readonly number[];
  /** Before version 4 of the machine. Afterwards no change is on its way. */
  losePower(outage: Outage, cached: Pages): FileLoss;
}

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
export class PageWriteBack implements WriteBack {
  durable: Pages;
  failures = 0;
  readonly #fileSystem: FileSystemKind;
  readonly #journal: Journal;
  /** Oldest first. */
  #unsynced: Unsynced[] = [];
  /** The offsets of the pages whose newest version a failed sync has dropped. */
  readonly #dropped = new Set<number>();
  /** The time of the last change of the layout that may have freed blocks. */
  #freedAt = 0;

  constructor(fileSystem: FileSystemKind, journal: Journal, durable = new Pages()) {
    this.durable = durable;
    this.#fileSystem = fileSystem;
    this.#journal = journal;
  }

  /** @param journal that of the copy's tree */
  copy(journal: Journal): PageWriteBack {
    const copy = new PageWriteBack(this.#fileSystem, journal, new Pages(this.durable));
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

  get layoutTimes(): readonly number[] {
    return this.#unsynced.filter((change) => !isPage(change)).map(({ time }) => time);
  }

  add(change: Write | LayoutChange, cached: Pages): void {
    const time = ++this.#journal.now;
    if (change.type !== "write") {
      this.#unsynced.push({ ...change, time });
      if (change.type !== "grow" && change.type !== "reserve") this.#freedAt = time;
    } else {
      // An append that ends in the last block needs no allocation, so ext4 journals its size at once.
      if (this.#journal.takesEarlySizes && change.isAppend && this.#keepsBlocks && this.durable.pageAt(change.end - 1))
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

  beginSync(range = wholeFile): EndSync {
    const time = this.#journal.now;
    return (outcome) => (outcome === "failed" ? this.#drop(time, range) : this.#store(time, range));
  }

  storePage(start: number): void {
    this.#store(this.#journal.now, { start, end: start + pageBytes });
  }

  droppedIn(range: Range): readonly number[] {
    const starts = [...this.#dropped].filter((start) => contains(range, start));
    // Otherwise `durable` could have bytes that a truncation has removed.
    if (starts.length > 0) this.#store(this.#journal.now, noPages);
    return starts;
  }

  losePower({ kind, random, cut = someCut(kind, random, this.layoutTimes) }: Outage, cached: Pages): FileLoss {
    this.#store(cut, noPages);
    const unsynced = this.#unsynced.splice(0);
    const firstLost = unsynced.findIndex((change) => !isPage(change));
    // A write after a lost change of the layout may lie in a block that the file does not have.
    // But a growth does not hold back the overwrites of older blocks.
    const versions = (firstLost < 0 ? unsynced : unsynced.slice(0, firstLost)).filter(isPage);
    const overwrites = beforeRemoval(unsynced, this.durable.size)
      .slice(versions.length)
      .filter(({ start }) => this.durable.pageAt(start) !== undefined);
    const sectors = someSectors(kind, random, [...versions, ...overwrites]);
    if (this.#fileSystem === "ext4") this.#keepDataFirst(versions, sectors, cut);
    else {
      const sized = kind === "pages" ? versions[random.below(versions.length + 1)] : undefined;
      if (sized !== undefined) this.durable.growTo(sized.end);
      this.#keepFreely(versions, sectors);
    }
    for (const version of overwrites) this.#storeSectors(version, sectors.get(version) ?? 0);
    const written = [...this.#dropped, ...unsynced.filter(isPage).map(({ start }) => start)];
    this.#dropped.clear();
    return { ...compare(written, { before: cached, after: this.durable }), losesLayout: firstLost >= 0 };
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

  /** A new block or a larger size counts only when the journal has it, and its data has reached the disk before that. */
  #keepDataFirst(versions: readonly PageVersion[], sectors: ReadonlyMap<PageVersion, number>, cut: number): void {
    const { size } = this.durable;
    const lastAppend = versions.findLastIndex((each) => each.end > size && each.time <= cut && sectors.has(each));
    for (const [position, version] of versions.entries()) {
      const kept = sectors.get(version);
      if (version.end > size && position <= lastAppend) this.#storeWhole(version);
      else if (kept === undefined) continue;
      else if (this.durable.pageAt(version.start) !== undefined) this.#storeSectors(version, kept);
      else if (version.time <= cut) this.#storeWhole(version);
    }
  }

  #keepFreely(versions: readonly PageVersion[], sectors: ReadonlyMap<PageVersion, number>): void {
    for (const version of versions) {
      const kept = sectors.get(version);
      if (kept === undefined) continue;
      this.durable.growTo(Math.min(version.end, version.start + (32 - Math.clz32(kept)) * sectorBytes));
      this.#storeSectors(version, kept);
    }
  }

  #storeWhole({ start, end, bytes }: PageVersion): void {
    this.durable.store(start, end, bytes === undefined ? [] : [bytes]);
  }

  /** Leaves the size as it is. */
  #storeSectors(version: PageVersion, sectors: number): void {
    const { start, end, bytes } = version;
    const length = Math.min(end, this.durable.size) - start;
    if (sectors === allSectors && end <= this.durable.size) this.#storeWhole(version);
    else if (bytes !== undefined) {
      for (let at = 0; at < length; at += sectorBytes) {
        const sector = bytes.subarray(at, Math.min(length, at + sectorBytes));
        if (sectors & (1 << (at / sectorBytes))) this.durable.write(start + at, sector);
      }
    }
  }
}

/** The pages that were written before the first change that removes or moves bytes. */
function beforeRemoval(changes: readonly Unsynced[], firstSize: number): readonly PageVersion[] {
  const versions: PageVersion[] = [];
  let size = firstSize;
  for (const change of changes) {
    if (isPage(change)) {
      versions.push(change);
      size = Math.max(size, change.end);
    } else if (change.type === "resize" && change.size >= size) size = change.size;
    else if (change.type !== "reserve") break;
  }
  return versions;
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
