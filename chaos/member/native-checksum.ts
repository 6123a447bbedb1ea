/*
 * CRC-32C with the processor's own instruction, for snapshots and batches of entries between members. In JavaScript,
 * checksums take a third of a transfer. The library is loaded at its first use, so it does not delay the start.
 */
import { createRequire } from "node:module";
import { type Checksum, crc32c } from "../../core/index.ts";
import { messageOf } from "../../core/text.ts";
import type { Log } from "./log/log.ts";

/** Returns the checksum of the core instead if the platform lacks the library, and logs that once. */
export function nativeChecksum(log: Pick<Log, "warn">, load = loadLibrary): Checksum {
  let checksum: Checksum | undefined;
  return (bytes) => {
    try {
      checksum ??= load();
    } catch (error) {
      log.warn("cannot load the npm package @node-rs/crc32; large messages are slower", { error: messageOf(error) });
      checksum = crc32c;
    }
    return checksum(bytes);
  };
}

function loadLibrary(): Checksum {
  const library: typeof import("@node-rs/crc32") = createRequire(import.meta.url)("@node-rs/crc32");
  return library.crc32c;
}
