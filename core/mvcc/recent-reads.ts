/*
 * A cache of decoded key-values that were read recently. A stored revision never changes, so an entry stays valid until
 * the whole store is replaced. Only reads fill the cache, never writes: so every answered value was decoded from stored
 * bytes at least once on its member.
 */
import type { KeyValue } from "../request.ts";

/** Together with {@link cachedBytesMax} it bounds the size of the cache. */
const slotsMax = 256;
/** Larger key-values are decoded at each read. */
export const cachedBytesMax = 1_024;

export class RecentReads {
  readonly #keyValues: (KeyValue | undefined)[];
  readonly #subRevisions: number[];
  readonly #slotMask: number;

  constructor(thresholdMax: number) {
    const slots = 1 << Math.floor(Math.log2(Math.min(slotsMax, thresholdMax)));
    this.#keyValues = new Array(slots).fill(undefined);
    this.#subRevisions = new Array(slots).fill(0);
    this.#slotMask = slots - 1;
  }

  /** The key-value put at that revision, if it is in the cache. */
  find(mainRevision: number, subRevision: number): KeyValue | undefined {
    const slot = (mainRevision + subRevision) & this.#slotMask;
    const cached = this.#keyValues[slot];
    return cached?.modRevision === mainRevision && this.#subRevisions[slot] === subRevision ? cached : undefined;
  }

  add(keyValue: KeyValue, subRevision: number, storedBytes: number): void {
    if (storedBytes > cachedBytesMax) return;
    const slot = (keyValue.modRevision + subRevision) & this.#slotMask;
    this.#keyValues[slot] = keyValue;
    this.#subRevisions[slot] = subRevision;
  }

  clear(): void {
    this.#keyValues.fill(undefined);
  }
}
