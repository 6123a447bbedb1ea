/*
 * The lineage of the applied entries (raft/lineage.ts), in the bucket `meta`. Snapshots between members contain it, so it
 * outlives the log. Snapshot files do not, because a restored cluster begins a new log.
 */
import { assert } from "../assert.ts";
import { ByteWriter, readCount } from "../bytes/byte-io.ts";
import { emptyBytes, utf8Encode } from "../bytes/bytes.ts";
import { UntrustedReader } from "../bytes/untrusted-reader.ts";
import { indexOf, type LogIndex, type Term, termOf } from "../ids.ts";
import type { Backend } from "../ports.ts";
import { lineageEndingIn, readLineage, writeLineage } from "../raft/lineage.ts";
import type { Lineage } from "../raft/message.ts";

/** Another encoding needs another name. */
export const lineageName = "lineage_1";
const lineageKey = utf8Encode(lineageName);

export function storeLineage(backend: Backend, lineage: Lineage): void {
  const writer = new ByteWriter(new Uint8Array(16 * lineage.length));
  writeLineage(writer, lineage);
  backend.put("meta", lineageKey, writer.finish());
}

/** The last entry that a backend has applied, and the lineage up to it. */
export interface AppliedHistory {
  readonly index: LogIndex;
  readonly term: Term;
  readonly lineage: Lineage;
}

export const consistentIndexKey = utf8Encode("consistent_index");
export const termKey = utf8Encode("term");

export function storedHistory(backend: Backend): AppliedHistory {
  // A lookup would take a record with a damaged key for an absent one. A scan checks each record.
  backend.scanLent("meta", { from: emptyBytes, to: undefined }, () => true);
  const numberAt = (key: Uint8Array): number => readCount(backend.get("meta", key) ?? new Uint8Array(8), 0);
  const last = { index: indexOf(numberAt(consistentIndexKey)), term: termOf(numberAt(termKey)) };
  return { ...last, lineage: lineageEndingIn(storedLineage(backend), last) };
}

/** Empty if the backend has none. */
function storedLineage(backend: Backend): Lineage {
  const bytes = backend.get("meta", lineageKey);
  if (bytes === undefined) return [];
  const reader = new UntrustedReader(bytes);
  const lineage = readLineage(reader);
  assert(reader.complete && lineage !== undefined, "a stored lineage lists terms in order");
  return lineage;
}
