/*
 * Streams a part of a file, and decompresses it. The first bytes decide the format, because the legacy archives of
 * Docker have no media types.
 */
import type { Hash } from "node:crypto";
import { closeSync, createReadStream, openSync, readSync } from "node:fs";
import { createRequire } from "node:module";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import type * as Zstd from "fzstd";
import { messageOf } from "../../../../core/text.ts";
import { BadImage } from "../problem.ts";

/** A whole file, or a member of an archive. */
export interface Extent {
  readonly path: string;
  readonly start: number;
  readonly sizeBytes: number;
}

interface Reading {
  readonly signal: AbortSignal;
  /** Gets the bytes as they are stored. */
  readonly hash?: Hash | undefined;
  onBytes(bytes: Buffer): void;
}

/** The default limit of the program zstd. */
const zstdWindowBytesMax = 2 ** 27;
const magicNumbers = { gzip: /^1f8b08/, zstd: /^(?:28b52ffd|5.2a4d18)/, xz: /^fd377a585a00/, bzip2: /^425a683.3141/ };

/** Returns the first bytes. */
export function readStart({ path, start, sizeBytes }: Extent, bytesMax: number): Buffer {
  const [file, bytes] = [openSync(path, "r"), Buffer.alloc(Math.min(sizeBytes, bytesMax))];
  try {
    return bytes.subarray(0, readSync(file, bytes, 0, bytes.length, start));
  } finally {
    closeSync(file);
  }
}

/** Returns the name of the format, or undefined for plain bytes. */
export function compressionOf(extent: Extent): string | undefined {
  const start = readStart(extent, 6).toString("hex");
  return Object.entries(magicNumbers).find(([, pattern]) => pattern.test(start))?.[0];
}

/** Hands over the decompressed bytes in small pieces. @throws BadImage, and the errors of `onBytes` */
export async function readDecompressed(extent: Extent, { signal, hash, onBytes }: Reading): Promise<void> {
  const { path, start, sizeBytes } = extent;
  if (sizeBytes === 0) return;
  const compression = compressionOf(extent);
  // fzstd recurses for each frame of a piece, and a layer can have a frame for each file.
  const highWaterMark = compression === "zstd" ? 2 ** 14 : 2 ** 18;
  async function* stored(): AsyncGenerator<Buffer> {
    for await (const bytes of createReadStream(path, { start, end: start + sizeBytes - 1, highWaterMark })) {
      signal.throwIfAborted();
      hash?.update(bytes);
      yield bytes;
    }
  }
  let refusal: unknown;
  const deliver = (bytes: Uint8Array): void => {
    try {
      onBytes(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
    } catch (error) {
      refusal = error;
      throw error;
    }
  };
  const deliverAll = async (pieces: AsyncIterable<Buffer>): Promise<void> => {
    for await (const bytes of pieces) deliver(bytes);
  };
  if (compression === undefined) return deliverAll(stored());
  if (compression !== "gzip" && compression !== "zstd")
    throw new BadImage(`it is compressed with ${compression}, but Faultline reads only gzip and zstd`);
  if (compression === "zstd" && zstdWindowBytes(readStart(extent, 14)) > zstdWindowBytesMax)
    throw new BadImage("its zstd window has more than 128 MiB, as after `zstd --long=28`");
  try {
    if (compression === "gzip") await pipeline(stored, createGunzip({ chunkSize: 2 ** 18 }), deliverAll);
    else await decodeZstd(stored(), deliver);
  } catch (error) {
    signal.throwIfAborted();
    throw refusal ?? new BadImage(`its ${compression} data is cut off or damaged (${messageOf(error)})`);
  }
}

/** The memory that the decoder needs for the first frame. Source: RFC 8878, section 3.1.1.1. */
function zstdWindowBytes(start: Buffer): number {
  if (start.length < 14 || start[0] !== 0x28) return 0;
  const flags = start.readUInt8(4);
  const isOneSegment = (flags & 0x20) !== 0;
  return isOneSegment ? start.readUIntLE(5, Math.min(6, 1 << (flags >> 6))) : 2 ** (10 + (start.readUInt8(5) >> 3));
}

/** Node 20 has no zstd. */
async function decodeZstd(pieces: AsyncIterable<Buffer>, deliver: (bytes: Uint8Array) => void): Promise<void> {
  const { Decompress }: typeof Zstd = createRequire(import.meta.url)("fzstd");
  const decoder = new Decompress(deliver);
  for await (const bytes of pieces) decoder.push(bytes);
  decoder.push(new Uint8Array(), true);
}
