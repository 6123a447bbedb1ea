/*
 * The write-back of the machine's versions 1 and 2, on which released plans run. The changes of a file reach the disk
 * in order. A failed sync tells only its caller, and its pages never leave the cache.
 */
import type { Range } from "./extents.ts";
import { forEachPart, type LayoutChange, Pages, pageBytes, sectorBytes } from "./pages.ts";
import type { FileLoss, LossRandom } from "./power-loss.ts";
import { type EndSync, type Outage, unsyncedPagesMax, type Write, type WriteBack } from "./write-back.ts";

type Change = Write | LayoutChange;

const emptyWrite: Write = { type: "write", offset: 0, end: 0, pages: [] };

const isApart = (change: Change, range: Range | undefined): boolean =>
  range !== undefined && change.type === "write" && (change.end <= range.start || change.offset >= range.end);

/** How many of the oldest changes a sync of that range stores. Only a write within the range can overtake older ones. */
function countInOrder(changes: readonly Change[], range: Range): number {
  const isWithin = (change: Change): boolean =>
    change === emptyWrite || (change.type === "write" && change.offset >= range.start && change.end <= range.end);
  const needed = 1 + changes.findLastIndex((change) => !isWithin(change) && !isApart(change, range));
  const firstLeft = changes.findIndex((change, position) => position >= needed && !isWithin(change));
  return firstLeft < 0 ? changes.length : firstLeft;
}

/** A power loss keeps a prefix of the changes. */
export class OrderedWriteBack implements WriteBack {
  readonly durable = new Pages();
  readonly failures = 0;
  readonly layoutTimes = [];
  /** Oldest first. */
  readonly #unsynced: Change[] = [];
  #unsyncedPages = 0;
  #changes = 0;
  /** For each page that a failed sync dropped, the number of written bytes that the disk lacks. */
  readonly #droppedBytes = new Map<number, number>();

  droppedIn(): readonly number[] {
    return [];
  }

  storePage(start: number, cached: Pages): void {
    const page = cached.pageAt(start);
    if (page !== undefined) this.durable.store(start, Math.min(cached.size, start + pageBytes), [page]);
  }

  /** @param range writes to other pages stay unsynced, unless a covered change depends on them */
  beginSync(range?: Range): EndSync {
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

  /** Loses the unsynced changes: all of them, or those after a random point, which may lie inside a write. */
  losePower({ kind, random }: Outage): FileLoss {
    const losesAll = kind === "all" || kind === "data";
    for (const change of this.#takeOldest(losesAll ? 0 : random.below(this.#unsynced.length + 1))) this.#store(change);
    let lostBytes = 0;
    for (const [position, change] of this.#takeOldest(this.#unsynced.length).entries()) {
      if (change.type !== "write") continue;
      const keptBytes = position === 0 && !losesAll && change !== emptyWrite ? this.#tear(change, random) : 0;
      lostBytes += change.end - change.offset - keptBytes;
    }
    for (const count of this.#droppedBytes.values()) lostBytes += count;
    this.#droppedBytes.clear();
    return { lostBytes, isReordered: false, losesLayout: false };
  }

  add(change: Change): void {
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
    if (change.type !== "write") {
      this.durable.change(change);
      return;
    }
    this.durable.store(change.offset, change.end, change.pages);
    forEachPart(change.offset, change.end - change.offset, (index) => this.#droppedBytes.delete(index));
  }

  /** The size is durable, because it travels in the journal. The new part of the file holds zeros. */
  #drop({ offset, end }: Write): void {
    this.durable.store(offset, end, []);
    forEachPart(offset, end - offset, (index, _inPage, from, to) =>
      this.#droppedBytes.set(index, (this.#droppedBytes.get(index) ?? 0) + to - from),
    );
  }

  /** Stores the sectors of a write up to a random one. Returns the number of stored bytes. */
  #tear({ offset, end, pages }: Write, random: LossRandom): number {
    const point = offset + random.below(end - offset);
    const keptBytes = Math.max(0, point - (point % sectorBytes) - offset);
    forEachPart(offset, keptBytes, (index, inPage, from, to) => {
      const page = pages[index - Math.floor(offset / pageBytes)];
      if (page !== undefined) this.durable.write(offset + from, page.subarray(inPage, inPage + to - from));
    });
    return keptBytes;
  }
}

const weightOf = (change: Change): number => (change.type === "write" ? change.pages.length : 1);
