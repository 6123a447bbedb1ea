/*
 * Streams a part of a file, and decompresses it. The first bytes decide the format, because the legacy archives of
 * Docker have no media types.
 */
import type { Hash } from "node:crypto";
import { closeSync, createReadStream, openSync, readSync } from "node:fs";
import { pipeline } from "node:stream/promises";
import { createGunzip, createZstdDecompress } from "node:zlib";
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

const pieceBytes = 2 ** 18;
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
  async function* stored(): AsyncGenerator<Buffer> {
    for await (const bytes of createReadStream(path, {
      start,
      end: start + sizeBytes - 1,
      highWaterMark: pieceBytes,
    })) {
      signal.throwIfAborted();
      hash?.update(bytes);
      yield bytes;
    }
  }
  let refusal: unknown;
  const deliverAll = async (pieces: AsyncIterable<Buffer>): Promise<void> => {
    for await (const bytes of pieces) {
      try {
        onBytes(bytes);
      } catch (error) {
        refusal = error;
        throw error;
      }
    }
  };
  if (compression === undefined) return deliverAll(stored());
  if (compression !== "gzip" && compression !== "zstd")
    throw new BadImage(`it is compressed with ${compression}, but Faultline reads only gzip and zstd`);
  const decoder =
    compression === "gzip"
      ? createGunzip({ chunkSize: pieceBytes })
      : createZstdDecompress({ chunkSize: pieceBytes, rejectGarbageAfterEnd: true });
  try {
    await pipeline(stored, decoder, deliverAll);
  } catch (error) {
    signal.throwIfAborted();
    if (Object(error).code === "ZSTD_error_frameParameter_windowTooLarge")
      throw new BadImage("its zstd window has more than 128 MiB, as after `zstd --long=28`");
    throw refusal ?? new BadImage(`its ${compression} data is cut off or damaged (${messageOf(error)})`);
  }
}
