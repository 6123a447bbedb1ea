/*
 * The lineage of the applied entries (raft/lineage.ts), in the bucket `meta`. Snapshots between members contain it, so it
 * outlives the log. Snapshot files do not, because a restored cluster begins a new log.
 */
import { assert } from "../assert.ts";
import { ByteWriter } from "../bytes/byte-io.ts";
import { utf8Encode } from "../bytes/bytes.ts";
import { UntrustedReader } from "../bytes/untrusted-reader.ts";
import type { Backend } from "../ports.ts";
import { readLineage, writeLineage } from "../raft/lineage.ts";
import type { Lineage } from "../raft/message.ts";

/** Another encoding needs another name. */
export const lineageName = "lineage_1";
const lineageKey = utf8Encode(lineageName);

export function storeLineage(backend: Backend, lineage: Lineage): void {
  const writer = new ByteWriter(new Uint8Array(16 * lineage.length));
  writeLineage(writer, lineage);
  backend.put("meta", lineageKey, writer.finish());
}

/** Empty if the backend has none. */
export function storedLineage(backend: Backend): Lineage {
  const bytes = backend.get("meta", lineageKey);
  if (bytes === undefined) return [];
  const reader = new UntrustedReader(bytes);
  const lineage = readLineage(reader);
  assert(reader.complete && lineage !== undefined, "a stored lineage lists terms in order");
  return lineage;
}
