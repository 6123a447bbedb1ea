/*
 * The headers of an ELF file. Source: elf(5).
 */
import { get64, hex, ints, longs, padded, pageBytes } from "../bytes.ts";

/** A program header of ELF. */
export interface Segment {
  readonly type: number;
  readonly flags: number;
  readonly offset: number;
  readonly at: number;
  readonly fileBytes: number;
  readonly sizeBytes: number;
}

/** The header of an ELF file, and its program headers. */
export function elfHeader(
  { type, machine, entryAt }: Readonly<Record<"type" | "machine" | "entryAt", number>>,
  segments: readonly Segment[],
): Buffer {
  const headers = segments.map(({ type: kind, flags, offset, at, fileBytes, sizeBytes }) =>
    Buffer.concat([ints(kind, flags), longs(offset, at, at, fileBytes, sizeBytes, kind === 1 ? pageBytes : 4)]),
  );
  return Buffer.concat([
    ...[padded(16, hex("7f454c46 020101")), ints(type | (machine << 16), 1), longs(entryAt, 64, 0)],
    ...[ints(0, 64 | (56 << 16), segments.length | (64 << 16), 0), ...headers],
  ]);
}

/** Reads a program header. */
export const segmentOf = (bytes: Buffer): Segment => ({
  type: bytes.readUInt32LE(),
  flags: bytes.readUInt32LE(4),
  offset: get64(bytes, 8),
  at: get64(bytes, 16),
  fileBytes: get64(bytes, 32),
  sizeBytes: get64(bytes, 40),
});
