/*
 * Reads the write-ahead log of a stock etcd. Each record has a length of 8 bytes, and a checksum that continues the one
 * of the record before it.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { crc32c, hasEmptySector } from "../../../core/index.ts";
import { ProtoError, ProtoFields } from "../proto-fields.ts";
import { SnapshotError } from "../snapshot-file.ts";

export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

export interface StockEntry extends LogPosition {
  /** False: a change of members. */
  readonly isRequest: boolean;
  readonly data: Uint8Array;
}

export interface StockLog {
  readonly memberId: bigint;
  /** The last Raft snapshot. Entries up to it may never have been committed. */
  readonly snapshot: LogPosition & { readonly configuration: ProtoFields };
  /** Without those that a later leader replaced. */
  readonly entries: readonly StockEntry[];
}

/** The field of InternalRaftRequest that each request of API v3 has. Those of API v2 lack it. */
export const headerField = 100;

const recordTypes = { metadata: 1, entry: 2, checksum: 4, snapshot: 5 } as const;

/**
 * @param entries receives the entries, so that the caller has those before a damaged place too
 * @throws SnapshotError if the log is missing or damaged. A last record that a crash has torn is no damage
 */
export function readStockLog(directory: string, entries: StockEntry[] = []): StockLog {
  const names = readdirSync(directory)
    .filter((name) => name.endsWith(".wal"))
    .sort();
  if (names.length === 0) throw new SnapshotError(`${directory} contains no log; give the --wal-dir of this etcd`);
  let memberId = 0n;
  let snapshot = { index: 0, term: 0, configuration: new ProtoFields(new Uint8Array()) };
  for (const name of names) {
    for (const record of recordsOf(join(directory, name), name === names.at(-1))) {
      const [type, fields] = [record.count(1), new ProtoFields(record.bytes(3))];
      if (type === recordTypes.metadata) memberId = fields.integer(1);
      if (type === recordTypes.snapshot && fields.count(1) > snapshot.index) {
        snapshot = { index: fields.count(1), term: fields.count(2), configuration: fields.message(3) };
      }
      if (type !== recordTypes.entry) continue;
      const index = fields.count(3);
      while ((entries.at(-1)?.index ?? -1) >= index) entries.pop();
      entries.push({ index, term: fields.count(2), isRequest: fields.count(1) === 0, data: fields.bytes(4) });
    }
  }
  // A snapshot from the leader also replaces the entries of earlier terms beyond its index.
  const isReplaced = ({ index, term }: StockEntry): boolean => index > snapshot.index && term < snapshot.term;
  return { memberId, snapshot, entries: entries.filter((entry) => !isReplaced(entry)) };
}

/** A term or an index in the name of one of etcd's files. */
export const paddedHex = (number: number): string => number.toString(16).padStart(16, "0");

/**
 * @returns the Raft snapshot, with the store of API v2 in field 1 and its metadata in field 2
 * @throws SnapshotError if the file is damaged
 */
export function readSnapFile(path: string): ProtoFields {
  try {
    const file = new ProtoFields(readFileSync(path));
    if (file.bytes(2).length > 0 && crc32c(file.bytes(2)) === file.count(1)) return file.message(2);
  } catch (error) {
    if (!(error instanceof ProtoError)) throw error;
  }
  throw new SnapshotError(
    `${path} is damaged; use the directory of another member. Or move that file aside, and lose the list of voters and any keys of API v2 in it`,
  );
}

function* recordsOf(path: string, isLast: boolean): Generator<ProtoFields> {
  const bytes = readFileSync(path);
  let checksum = 0;
  for (let at = 0; at + 8 <= bytes.length;) {
    const length = bytes.readUIntLE(at, 6);
    const end = at + 8 + length + (bytes.readUInt8(at + 7) & 7);
    const record = length === 0 ? undefined : validRecord(bytes.subarray(at + 8, at + 8 + length), checksum);
    if (record === undefined) {
      if (length === 0 || (isLast && hasEmptySector(bytes, at + 8, end))) return;
      throw new SnapshotError(`${path} is damaged at byte ${at}; use the directory of another member, or a snapshot`);
    }
    checksum = record.count(2);
    yield record;
    at = end;
  }
}

function validRecord(bytes: Uint8Array, previousChecksum: number): ProtoFields | undefined {
  try {
    const record = new ProtoFields(bytes);
    const isValid =
      record.count(1) === recordTypes.checksum || crc32c(record.bytes(3), previousChecksum) === record.count(2);
    return isValid ? record : undefined;
  } catch {
    // The bytes are no message. The caller decides whether they are torn or damaged.
    return undefined;
  }
}
