/*
 * Remembers one size for each of millions of keys. A Map would fill the heap of a member, and block it while growing.
 * This table lies outside the heap and grows in small shards. It identifies a key by a hash of 61 bits.
 */

const shardCount = 256;

interface Shard {
  /** Pairs of hash and size, with linear probing. The hash 0 marks a free slot. */
  slots: Float64Array;
  used: number;
}

export class SizeTable {
  readonly #shards: Shard[] = [];

  /** Stores the size of a key, and returns its previous size; 0 for a new key. */
  exchange(key: Uint8Array, size: number): number {
    let low = 0x811c9dc5;
    let high = key.length;
    for (const byte of key) {
      low = Math.imul(low ^ byte, 0x9e3779b1);
      low ^= low >>> 15;
      high = Math.imul(high ^ byte, 0x85ebca6b);
      high ^= high >>> 13;
    }
    const number = high & (shardCount - 1);
    const shard = this.#shards[number] ?? { slots: new Float64Array(32), used: 0 };
    this.#shards[number] = shard;
    if (3 * shard.used > shard.slots.length) shard.slots = grown(shard.slots);
    const hash = (high >>> 11) * 2 ** 32 + (low >>> 0) || 1;
    const slot = slotOf(shard.slots, hash);
    const previous = shard.slots[slot + 1] ?? 0;
    if (shard.slots[slot] === 0) shard.used += 1;
    shard.slots[slot] = hash;
    shard.slots[slot + 1] = size;
    return previous;
  }
}

/** Returns the position of the hash, or the free position for it. */
function slotOf(slots: Float64Array, hash: number): number {
  const mask = slots.length - 2;
  let slot = hash & mask;
  while (slots[slot] !== 0 && slots[slot] !== hash) slot = (slot + 2) & mask;
  return slot;
}

function grown(slots: Float64Array): Float64Array {
  const larger = new Float64Array(2 * slots.length);
  for (let from = 0; from < slots.length; from += 2) {
    const hash = slots[from] ?? 0;
    if (hash === 0) continue;
    const to = slotOf(larger, hash);
    larger[to] = hash;
    larger[to + 1] = slots[from + 1] ?? 0;
  }
  return larger;
}
