/*
 * Counts what the index of a backend would hold, without building it. Its own table is outside V8's heap, so it works
 * when the heap is too small for the index.
 */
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
  /** Stored changes of all keys. */
  readonly revisions: number;
  readonly leases: number;
}

export function keyCensus(backend: Pick<BackendReader, "scanLent">): KeyCensus {
  const census = { keys: 0, keyBytes: 0, leasedKeys: 0, revisions: 0, leases: 0 };
  const all = { from: new Uint8Array(1), to: undefined };
  const fields = new StoredFields();
  const seen = new HashSet();
  backend.scanLent("key", all, (_revision, value) => {
    fields.read(value);
    census.revisions += 1;
    if (!seen.add(hashOf(value, fields.keyFrom, fields.keyTo))) return true;
    census.keys += 1;
    census.keyBytes += fields.keyTo - fields.keyFrom;
    if (fields.lease !== noLease) census.leasedKeys += 1;
    return true;
  });
  backend.scanLent("lease", all, () => {
    census.leases += 1;
    return true;
  });
  return census;
}

/** Open addressing; 0 is an empty slot. At least a quarter of the slots are empty. */
class HashSet {
  #slots = new Float64Array(1_024);
  #size = 0;

  /** @returns false if the hash was there already */
  add(hash: number): boolean {
    if (!insert(this.#slots, hash)) return false;
    this.#size += 1;
    if (4 * this.#size < 3 * this.#slots.length) return true;
    const old = this.#slots;
    this.#slots = new Float64Array(2 * old.length);
    for (const other of old) if (other !== 0) insert(this.#slots, other);
    return true;
  }
}

function insert(slots: Float64Array, hash: number): boolean {
  const mask = slots.length - 1;
  let slot = hash & mask;
  for (; slots[slot] !== 0; slot = (slot + 1) & mask) if (slots[slot] === hash) return false;
  slots[slot] = hash;
  return true;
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
