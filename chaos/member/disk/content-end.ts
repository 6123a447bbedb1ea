/*
 * Finds where the content of a log segment ends. Up to a megabyte of zeros follows it (disk.ts), and a member that
 * starts would need tens of milliseconds to look at each of these bytes.
 */
const zeros = Buffer.alloc(4_096);

/** Returns the position after the last byte that is not zero, or 0 if there is none. */
export function contentEnd(bytes: Uint8Array): number {
  let end = bytes.length;
  while (end >= zeros.length && zeros.equals(bytes.subarray(end - zeros.length, end))) end -= zeros.length;
  return bytes.subarray(0, end).findLastIndex((byte) => byte !== 0) + 1;
}
