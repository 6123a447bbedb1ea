/*
 * The appends to one follower that are not answered yet: their last indexes and sizes, oldest first. This window limits
 * how far a leader sends ahead of the replies, by count and by bytes.
 *
 * After a rejection the window has room for one append, and each acknowledgement adds one, as in the slow start of TCP. If
 * the leader sent the whole window again at once, appends that overtake each other would never end:
 * 1. The leader sends a hundred appends. The second arrives first and is rejected, so all must be sent again.
 * 2. Rejections of the other old appends arrive later. Each would have the whole window sent again.
 * Source: Raft thesis §10.2.1 (pipelining); RFC 5681 §3.1 (slow start).
 */
import { assert } from "../../assert.ts";
import type { LogIndex } from "../../ids.ts";

export class Inflight {
  /** Last indexes in a ring buffer. It doubles up to the limit, so idle followers need no memory. */
  private ring: number[] = [];
  /** Bytes of each append, at the same positions. */
  private sizes: number[] = [];
  private start = 0;
  private used = 0;
  private usedBytes = 0;
  /** Appends that may be unanswered at present, at most countMax. */
  private countLimit: number;
  private readonly countMax: number;
  private readonly bytesMax: number;

  /**
   * @param bounds.countMax unanswered appends at once, at least 1
   * @param bounds.bytesMax no append is sent while the unanswered ones have at least this many bytes
   */
  constructor(bounds: { readonly countMax: number; readonly bytesMax: number }) {
    this.countMax = bounds.countMax;
    this.countLimit = bounds.countMax;
    this.bytesMax = bounds.bytesMax;
  }

  get count(): number {
    return this.used;
  }

  /** While the window is full, the leader sends no entries to this follower. */
  get isFull(): boolean {
    return this.used >= this.countLimit || (this.used > 0 && this.usedBytes >= this.bytesMax);
  }

  /** An append with that last index was sent. Indexes never decrease. */
  add(lastIndex: LogIndex, sizeBytes: number): void {
    assert(!this.isFull, "an append was sent into a full window", lastIndex);
    if (this.used === this.ring.length) this.grow();
    const position = (this.start + this.used) % this.ring.length;
    this.ring[position] = lastIndex;
    this.sizes[position] = sizeBytes;
    this.used++;
    this.usedBytes += sizeBytes;
  }

  /** The follower has all entries up to that index: removes the appends that end there or before. */
  freeTo(index: LogIndex): void {
    while (this.used > 0 && (this.ring[this.start] as number) <= index) {
      this.usedBytes -= this.sizes[this.start] as number;
      this.start = this.start + 1 === this.ring.length ? 0 : this.start + 1;
      this.used--;
    }
  }

  /** An append that was sent ahead was rejected. */
  narrow(): void {
    this.countLimit = 1;
  }

  /** The follower acknowledged new entries. */
  widen(): void {
    if (this.countLimit < this.countMax) this.countLimit++;
  }

  clear(): void {
    this.start = 0;
    this.used = 0;
    this.usedBytes = 0;
  }

  private grow(): void {
    const size = Math.min(this.countMax, Math.max(4, this.ring.length * 2));
    this.ring = this.unrolled(this.ring, size);
    this.sizes = this.unrolled(this.sizes, size);
    this.start = 0;
  }

  private unrolled(ring: readonly number[], size: number): number[] {
    const grown: number[] = [];
    for (let position = 0; position < size; position++) {
      grown.push(position < this.used ? (ring[(this.start + position) % ring.length] as number) : 0);
    }
    return grown;
  }
}
