/*
 * A cache of decoded key-values that were read recently. A stored revision never changes, so an entry stays valid until
 * the whole store is replaced. Only reads fill the cache, never writes: so every answered value was decoded from stored
 * bytes at least once on its member.
 */
import type { KeyValue } from "../request.ts";

/** A power of two. Together with {@link cachedBytesMax} it bounds the size of the cache. */
const slots = 256;
const slotMask = slots - 1;
/** Larger key-values are decoded at each read. */
export const cachedBytesMax = 1_024;

export class RecentReads {
  readonly #keyValues: (KeyValue | undefined)[] = new Array(slots).fill(undefined);
  readonly #subRevisions: number[] = new Array(slots).fill(0);

  /** The key-value put at that revision, if it is in the cache. */
  find(mainRevision: number, subRevision: number): KeyValue | undefined {
    const slot = (mainRevision + subRevision) & slotMask;
    const cached = this.#keyValues[slot];
    return cached?.modRevision === mainRevision && this.#subRevisions[slot] === subRevision ? cached : undefined;
  }

  add(keyValue: KeyValue, subRevision: number, storedBytes: number): void {
    if (storedBytes > cachedBytesMax) return;
    const slot = (keyValue.modRevision + subRevision) & slotMask;
    this.#keyValues[slot] = keyValue;
    this.#subRevisions[slot] = subRevision;
  }

  clear(): void {
    this.#keyValues.fill(undefined);
  }
}
