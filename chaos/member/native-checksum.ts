/*
 * CRC-32C with the processor's own instruction, for stored records, snapshots and batches of entries between members. In
 * JavaScript, checksums take a third of a transfer.
 */
import { crc32c } from "node:zlib";

// @types/node lacks this function.
declare module "node:zlib" {
  function crc32c(data: Uint8Array, value?: number): number;
}

export const nativeChecksum: (bytes: Uint8Array, seed?: number) => number = crc32c;
