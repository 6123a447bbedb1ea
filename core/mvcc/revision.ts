/*
 * Encodes the revision under which a change is stored: 8 bytes main revision, "_", 8 bytes sub revision, both
 * big-endian, and "t" at the end of a tombstone's. Byte order equals the order of the changes.
 * Source: etcd's `key` bucket (storage form of the v3 API).
 */
import { assert } from "../assert.ts";
import { readCount, writeCount } from "../bytes/byte-io.ts";

const underscore = 0x5f;
const letterT = 0x74;

/** Returns 17 bytes for a put and 18 for a tombstone. */
export function encodeRevision(mainRevision: number, subRevision: number, tombstone: boolean): Uint8Array {
  const bytes = new Uint8Array(tombstone ? 18 : 17);
  writeCount(bytes, 0, mainRevision);
  bytes[8] = underscore;
  writeCount(bytes, 9, subRevision);
  if (tombstone) bytes[17] = letterT;
  return bytes;
}

/** Main revision of stored bytes. */
export function mainRevisionOf(bytes: Uint8Array): number {
  assert(bytes.length === 17 || bytes.length === 18, "a revision has 17 or 18 bytes", bytes.length);
  return readCount(bytes, 0);
}

/** Sub revision of stored bytes. */
export const subRevisionOf = (bytes: Uint8Array): number => readCount(bytes, 9);

/** True for the stored bytes of a tombstone. */
export const isTombstone = (bytes: Uint8Array): boolean => bytes.length === 18;
