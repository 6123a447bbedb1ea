/*
 * Counts what the index of a backend would hold, without building it. Its own table is outside V8's heap, so it works
 * when the heap is too small for the index.
 */
import { textBetween } from "../bytes/bytes.ts";
import { noLease } from "../ids.ts";
import type { BackendReader } from "../ports.ts";
import { StoredFields } from "./key-value.ts";

export interface KeyCensus {
  /** Includes deleted keys that no compaction has removed. Keys are told apart by a hash of 53 bits. */
  readonly keys: number;
  /** Each key counts once. */
  readonly keyBytes: number;
  /** Keys whose oldest stored revision has a lease. */
  readonly leasedKeys: number;
  readonly keysWithTwoRevisions: number;
  /** These count as keys with two revisions too. */
  readonly keysWithMoreRevisions: number;
  /** Stored changes of all keys. */
  readonly revisions: number;
  readonly leases: number;
  /** The keys were first written in ascending order, so that a load need not sort them. */
  readonly isInOrder: boolean;
}

export function keyCensus(backend: Pick<BackendReader, "scanLent">): KeyCensus {
  const census = {
    keys: 0,
    keyBytes: 0,
    leasedKeys: 0,
    keysWithTwoRevisions: 0,
    keysWithMoreRevisions: 0,
    revisions: 0,
    leases: 0,
    isInOrder: true,
  };
  const all = { from: new Uint8Array(1), to: undefined };
  const fields = new StoredFields();
  const seen = new HashCounts();
  let lastText = "";
  backend.scanLent("key", all, (_revision, value) => {
    fields.read(value);
    census.revisions += 1;
    const count = seen.add(hashOf(value, fields.keyFrom, fields.keyTo));
    if (count === 2) census.keysWithTwoRevisions += 1;
    if (count === 3) census.keysWithMoreRevisions += 1;
    if (count > 1) return true;
    census.keys += 1;
    census.keyBytes += fields.keyTo - fields.keyFrom;
    if (fields.lease !== noLease) census.leasedKeys += 1;
    if (!census.isInOrder) return true;
    const text = textBetween(value, fields.keyFrom, fields.keyTo);
    census.isInOrder = lastText < text;
    lastText = text;
    return true;
  });
  backend.scanLent("lease", all, () => {
    census.leases += 1;
    return true;
  });
  return census;
}

/** Open addressing; 0 is an empty slot. At least a quarter of the slots are empty. */
class HashCounts {
  #hashes = new Float64Array(1_024);
  #counts = new Uint8ClampedArray(1_024);
  #size = 0;

  /** Returns how often the hash was added, up to 255. */
  add(hash: number): number {
    if (4 * this.#size >= 3 * this.#hashes.length) this.#grow();
    const slot = this.#place(hash);
    if (this.#counts[slot] === 0) this.#size += 1;
    (this.#counts[slot] as number) += 1;
    return this.#counts[slot] as number;
  }

  #place(hash: number): number {
    const hashes = this.#hashes;
    const mask = hashes.length - 1;
    let slot = hash & mask;
    while (hashes[slot] !== 0 && hashes[slot] !== hash) slot = (slot + 1) & mask;
    hashes[slot] = hash;
    return slot;
  }

  #grow(): void {
    const [hashes, counts] = [this.#hashes, this.#counts];
    this.#hashes = new Float64Array(2 * hashes.length);
    this.#counts = new Uint8ClampedArray(2 * hashes.length);
    hashes.forEach((hash, slot) => {
      if (hash !== 0) this.#counts[this.#place(hash)] = counts[slot] as number;
    });
  }
}

/** Two independent multiplicative hashes, joined to a positive number. */
function hashOf(bytes: Uint8Array, from: number, to: number): number {
  let low = 0x811c9dc5;
  let high = 0x41c6ce57;
  for (let position = from; position < to; position++) {
    const byte = bytes[position] as number;
    low = Math.imul(low ^ byte, 0x9e3779b1);
    low ^= low >>> 15;
    high = Math.imul(high ^ byte, 0x5f356495);
    high ^= high >>> 13;
  }
  return (high >>> 11) * 2 ** 32 + (low >>> 0) + 1;
}
