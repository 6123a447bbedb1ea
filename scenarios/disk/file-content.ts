/*
 * The bytes of one file: what the page cache shows, what the disk holds, and the changes on their way between the two.
 *
 * After a failed sync, Linux marks the pages as clean. They stay readable, but no later sync writes them.
 * Source: Rebello and others, "Can Applications Recover from fsync Failures?", USENIX ATC 2020.
 */
import type { Random } from "../../core/index.ts";
import { forEachPart, Pages, pageBytes } from "./pages.ts";

/** A disk writes a sector completely or not at all. */
const sectorBytes = 512;
/** Beyond this, the oldest changes reach the disk without a sync. It bounds the memory of a file that is never synced. */
const unsyncedPagesMax = 16_384;

interface Write {
  readonly type: "write";
  readonly offset: number;
  readonly end: number;
  readonly pages: readonly Uint8Array[];
}
type Change = Write | { readonly type: "resize"; readonly size: number };

const emptyWrite: Write = { type: "write", offset: 0, end: 0, pages: [] };

/** In bytes, from the beginning of one page to that of another. */
export interface PageRange {
  readonly start: number;
  readonly end: number;
}

const isApart = (change: Change, range: PageRange | undefined): boolean =>
  range !== undefined && change.type === "write" && (change.end <= range.start || change.offset >= range.end);

/** How many of the oldest changes a sync of that range stores. Only a write within the range can overtake older ones. */
function countInOrder(changes: readonly Change[], range: PageRange): number {
  const isWithin = (change: Change): boolean =>
    change === emptyWrite || (change.type === "write" && change.offset >= range.start && change.end <= range.end);
  const needed = 1 + changes.findLastIndex((change) => !isWithin(change) && !isApart(change, range));
  const firstLeft = changes.findIndex((change, position) => position >= needed && !isWithin(change));
  return firstLeft < 0 ? changes.length : firstLeft;
}

export class FileContent {
  #cached = new Pages();
  readonly #durable = new Pages();
  /** Oldest first. */
  readonly #unsynced: Change[] = [];
  #unsyncedPages = 0;
  #changes = 0;
  /** For each page that a failed sync dropped, the number of written bytes that the disk lacks. */
  readonly #droppedBytes = new Map<number, number>();

  get size(): number {
    return this.#cached.size;
  }

  /** Returns the number of bytes read, which is smaller at the end of the file. */
  readInto(target: Uint8Array, offset: number): number {
    return this.#cached.readInto(target, offset);
  }

  /** Returns fewer bytes at the end of the file. */
  read(offset: number, length: number): Uint8Array {
    const bytes = new Uint8Array(Math.max(0, Math.min(length, this.size - offset)));
    this.readInto(bytes, offset);
    return bytes;
  }

  /** The pages that were written, each with its offset. All others hold zeros. */
  storedPages(): Iterable<readonly [number, Uint8Array]> {
    return this.#cached.stored();
  }

  /** The page that contains this offset. Undefined if it was never written. */
  pageAt(offset: number): Uint8Array | undefined {
    return this.#cached.pageAt(offset);
  }

  /** Whether all pages of that range were written before. */
  isStored(offset: number, length: number): boolean {
    for (let at = offset - (offset % pageBytes); at < offset + length; at += pageBytes) {
      if (this.pageAt(at) === undefined) return false;
    }
    return true;
  }

  /** The page that begins at this offset reaches the disk now, before older changes. */
  writeBack(offset: number): void {
    const page = this.pageAt(offset);
    if (page !== undefined) this.#durable.store(offset, Math.min(this.size, offset + pageBytes), [page]);
  }

  /** Copies the bytes. */
  write(offset: number, bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    const pages = this.#cached.write(offset, bytes);
    this.#add({ type: "write", offset, end: offset + bytes.length, pages });
  }

  resize(size: number): void {
    this.#cached.resize(size);
    this.#add({ type: "resize", size });
  }

  /**
   * Returns the function that ends the sync. It covers only the changes before its beginning.
   *
   * @param range writes to other pages stay unsynced, unless a covered change depends on them. Absent: the whole file
   */
  beginSync(range?: PageRange): (outcome?: "failed") => void {
    const covered = this.#changes;
    return (outcome) => {
      const settle = (change: Change): void =>
        outcome === "failed" && change.type === "write" ? this.#drop(change) : this.#store(change);
      const count = Math.max(0, this.#unsynced.length - (this.#changes - covered));
      const inOrder = range === undefined ? count : countInOrder(this.#unsynced.slice(0, count), range);
      for (const change of this.#takeOldest(inOrder)) settle(change);
      for (const [position, change] of this.#unsynced.slice(0, count - inOrder).entries()) {
        if (isApart(change, range)) continue;
        settle(change);
        this.#unsyncedPages -= weightOf(change);
        // Other syncs that have begun rely on the positions in the list.
        this.#unsynced[position] = emptyWrite;
      }
    };
  }

  /**
   * Loses the unsynced changes: all of them, or those after a random point, which may lie inside a write.
   *
   * @returns the number of written bytes that are lost
   */
  losePower(random: Pick<Random, "below">, { losesAll }: { readonly losesAll: boolean }): number {
    for (const change of this.#takeOldest(losesAll ? 0 : random.below(this.#unsynced.length + 1))) this.#store(change);
    let lostBytes = 0;
    for (const [position, change] of this.#takeOldest(this.#unsynced.length).entries()) {
      if (change.type === "resize") continue;
      const keptBytes = position === 0 && !losesAll && change !== emptyWrite ? this.#tear(change, random) : 0;
      lostBytes += change.end - change.offset - keptBytes;
    }
    for (const count of this.#droppedBytes.values()) lostBytes += count;
    this.#droppedBytes.clear();
    this.#cached = new Pages(this.#durable);
    return lostBytes;
  }

  #add(change: Change): void {
    this.#changes += 1;
    this.#unsynced.push(change);
    this.#unsyncedPages += weightOf(change);
    if (this.#unsyncedPages <= unsyncedPagesMax) return;
    for (const old of this.#takeOldest(Math.floor(this.#unsynced.length / 2))) this.#store(old);
  }

  #takeOldest(count: number): readonly Change[] {
    const taken = this.#unsynced.splice(0, count);
    for (const change of taken) this.#unsyncedPages -= weightOf(change);
    return taken;
  }

  /** A page reaches the disk as a whole, so a write also saves the dropped bytes beside it. */
  #store(change: Change): void {
    if (change.type === "resize") {
      this.#durable.resize(change.size);
      return;
    }
    this.#durable.store(change.offset, change.end, change.pages);
    forEachPart(change.offset, change.end - change.offset, (index) => this.#droppedBytes.delete(index));
  }

  /** The size is durable, because it travels in the journal. The new part of the file holds zeros. */
  #drop({ offset, end }: Write): void {
    this.#durable.store(offset, end, []);
    forEachPart(offset, end - offset, (index, _inPage, from, to) =>
      this.#droppedBytes.set(index, (this.#droppedBytes.get(index) ?? 0) + to - from),
    );
  }

  /** Stores the sectors of a write up to a random one. Returns the number of stored bytes. */
  #tear({ offset, end, pages }: Write, random: Pick<Random, "below">): number {
    const point = offset + random.below(end - offset);
    const keptBytes = Math.max(0, point - (point % sectorBytes) - offset);
    forEachPart(offset, keptBytes, (index, inPage, from, to) => {
      const page = pages[index - Math.floor(offset / pageBytes)];
      if (page !== undefined) this.#durable.write(offset + from, page.subarray(inPage, inPage + to - from));
    });
    return keptBytes;
  }
}

const weightOf = (change: Change): number => (change.type === "write" ? change.pages.length : 1);
