/*
 * Reads and joins the bytes of a connection.
 */

/**
 * Returns memory of that length, with any content. A new Uint8Array for each call would slow a member down, so callers on
 * a hot path pass a pool.
 */
export type Allocate = (length: number) => Uint8Array;

export const newBytes: Allocate = (length) => new Uint8Array(length);

export function joined(pieces: readonly Uint8Array[], allocate = newBytes): Uint8Array {
  let length = 0;
  for (const piece of pieces) length += piece.length;
  const bytes = allocate(length);
  let at = 0;
  for (const piece of pieces) {
    bytes.set(piece, at);
    at += piece.length;
  }
  return bytes;
}

export function copyOf(bytes: Uint8Array, allocate = newBytes): Uint8Array {
  const copy = allocate(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Big-endian. Bytes after the end count as 0. */
export const uint16At = (bytes: Uint8Array, at: number): number => ((bytes[at] ?? 0) << 8) | (bytes[at + 1] ?? 0);
export const uint32At = (bytes: Uint8Array, at: number): number =>
  uint16At(bytes, at) * 0x1_0000 + uint16At(bytes, at + 2);
