/*
 * Cuts many small byte strings from a few large allocations. Measured on V8: a Uint8Array of 100 bytes takes 800 ns and
 * burdens the garbage collector, because its memory is outside the heap; a piece of a slab takes 50 ns. V8 keeps up to
 * 64 bytes in the heap, but moves them out at the first `subarray`, so short strings also come from a slab.
 *
 * A piece that is kept also keeps its whole slab in memory. Therefore slabs are small, and large pieces have their own
 * allocation.
 */

const slabBytes = 8_192;
const pieceBytesMax = 2_048;

export class ByteSlab {
  private slab: ArrayBuffer | undefined = undefined;
  private position = slabBytes;

  /** Returns zeroed bytes that are not shared with any other piece. */
  take(length: number): Uint8Array {
    if (length > pieceBytesMax) return new Uint8Array(length);
    if (this.slab === undefined || this.position + length > slabBytes) {
      this.slab = new ArrayBuffer(slabBytes);
      this.position = 0;
    }
    const piece = new Uint8Array(this.slab, this.position, length);
    this.position += length;
    return piece;
  }
}
