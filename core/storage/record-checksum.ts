/*
 * The stored form of a record of the backend: its value, then a CRC-32C in four little-endian bytes. The checksum covers
 * the value, the key and the bucket, so a record also counts as damaged in the place of another one.
 *
 * Only the files of a backend have this form. Hashes and snapshots contain the plain values.
 */
import { crc32c, crc32cBy } from "../bytes/crc32c.ts";
import { type Bucket, buckets, type Checksum } from "../ports.ts";

export const recordChecksumBytes = 4;

/**
 * Writes the stored form of a record.
 *
 * @param target is {@link recordChecksumBytes} longer than the value
 */
export function sealRecord(
  bucket: Bucket,
  key: Uint8Array,
  value: Uint8Array,
  target: Uint8Array,
  checksum?: Checksum,
): Uint8Array {
  const sum = sumOf(bucket, key, value, checksum);
  const end = value.length;
  target.set(value);
  target[end] = sum;
  target[end + 1] = sum >> 8;
  target[end + 2] = sum >> 16;
  target[end + 3] = sum >> 24;
  return target;
}

/** Returns the value as a view of the stored form; undefined if the record is damaged. */
export function openRecord(
  bucket: Bucket,
  key: Uint8Array,
  stored: Uint8Array,
  checksum?: Checksum,
): Uint8Array | undefined {
  const end = stored.length - recordChecksumBytes;
  if (end < 0) return undefined;
  // Unlike `subarray`, this gives a plain array for a Buffer too.
  const value = new Uint8Array(stored.buffer, stored.byteOffset, end);
  const sum =
    (stored[end] as number) |
    ((stored[end + 1] as number) << 8) |
    ((stored[end + 2] as number) << 16) |
    ((stored[end + 3] as number) << 24);
  return sum === sumOf(bucket, key, value, checksum) ? value : undefined;
}

/** Names a record for an operator. The key is in hex, because it may be damaged. */
export function damagedRecordText(bucket: Bucket, key: Uint8Array): string {
  const hex = key.subarray(0, 32).toHex();
  return `record ${hex} of bucket "${bucket}" is damaged: its checksum is wrong`;
}

/** Signed, because V8 needs an allocation for each number of 2^31 or more. The value is first, since a world's checksum takes no seed. */
function sumOf(bucket: Bucket, key: Uint8Array, value: Uint8Array, checksum: Checksum | undefined): number {
  const place = buckets.indexOf(bucket) | (key.length << 8);
  return crc32c(key, crc32cBy(checksum, value, { from: 0, to: value.length }) ^ place) | 0;
}
