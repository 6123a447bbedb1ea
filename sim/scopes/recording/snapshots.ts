/*
 * The parts of a member's snapshot that the scopes share: its Raft state, its log, and the keys of a backend. Reading
 * them changes nothing, so a replay can continue afterwards.
 */

import {
  type BackendReader,
  decodeCommand,
  decodeKeyValue,
  describeConfiguration,
  type Entry,
  emptyBytes,
  type HardState,
  indexOf,
  isTombstone,
  type MemberId,
  type RaftView,
  textOfBytes,
} from "../../../core/index.ts";
import type { EntrySnapshot, Fact } from "../../../scenarios/history/trace.ts";
import { quoteBytes } from "../../../scenarios/workloads/texts.ts";
import type { EntryText } from "./message-label.ts";

/** A snapshot has the last entries of a log and the first keys of a store. */
export const entriesShownMax = 12;
const keysShownMax = 12;
const bytesShownMax = 24;

/** In every scope, the member with id 2 is the second one. */
const nameOf = (id: MemberId | undefined): string => (id === undefined ? "none" : `n${id}`);

export function raftFacts(raft: RaftView, appliedIndex: number): Fact[] {
  return [
    ["term", String(raft.term)],
    ["vote", nameOf(raft.votedFor)],
    ["leader", nameOf(raft.leaderId)],
    ["commit", String(raft.commitIndex)],
    ["applied", String(appliedIndex)],
    ["members", describeConfiguration(raft.configuration)],
    ...(raft.recoveryStatus === "normal" ? [] : [["recovery", raft.recoveryStatus] as const]),
  ];
}

export function logOf(raft: RaftView, appliedIndex: number, entryText: EntryText): EntrySnapshot[] {
  const entries: EntrySnapshot[] = [];
  for (let index = Math.max(raft.firstIndex, raft.lastIndex - entriesShownMax + 1); index <= raft.lastIndex; index++) {
    const entry = raft.entryAt(indexOf(index));
    const progress = index <= appliedIndex ? "applied" : index <= raft.commitIndex ? "committed" : "appended";
    if (entry !== undefined) entries.push({ index, term: entry.term, text: entryText(entry), progress });
  }
  return entries;
}

interface StoredLog {
  readonly hardState: HardState;
  readonly base: Pick<Entry, "index" | "term">;
  readonly entries: { at(position: number): Entry | undefined };
}

export function storedLogFacts({ hardState, base, entries }: StoredLog): Fact[] {
  const [first, last] = [entries.at(0), entries.at(-1)];
  const range = first && last ? `${first.term}/${first.index} … ${last.term}/${last.index}` : undefined;
  return [
    ["term", String(hardState.term)],
    ["vote", nameOf(hardState.votedFor)],
    ["log", range ?? (base.index === 0 ? "empty" : `empty after ${base.term}/${base.index}`)],
    ...(hardState.isRecovering ? [["recovering", "yes"] as const] : []),
  ];
}

/** The current keys of a backend with their values, in byte order. */
export function keysOf(backend: BackendReader): Fact[] {
  const values = new Map<string, string>();
  backend.scan("key", { from: emptyBytes, to: undefined }, (revision, bytes) => {
    const { key, value, modRevision, lease } = decodeKeyValue(bytes);
    if (isTombstone(revision)) values.delete(quoted(key, Number.POSITIVE_INFINITY));
    else
      values.set(
        quoted(key, Number.POSITIVE_INFINITY),
        `${quoted(value)} @${modRevision}${lease ? ` lease ${lease}` : ""}`,
      );
    return true;
  });
  const keys = [...values].sort(([a], [b]) => (a < b ? -1 : 1));
  const more = keys.length - keysShownMax;
  return more > 0 ? [...keys.slice(0, keysShownMax), ["…", `${more} more`]] : keys;
}

const quoted = (bytes: Uint8Array, lengthMax = bytesShownMax): string =>
  quoteBytes(textOfBytes(bytes.subarray(0, lengthMax + 1)), lengthMax, bytes.length);

/** The entries of a whole member. */
export const commandText: EntryText = ({ kind, data }) => {
  if (kind === "empty") return "new term";
  try {
    const { request } = decodeCommand(data);
    return request.type === "put" ? `put ${quoted(request.key)} = ${quoted(request.value)}` : request.type;
  } catch (error) {
    // A bug can put anything into a log.
    return `unreadable (${error instanceof Error ? error.message : error})`;
  }
};
