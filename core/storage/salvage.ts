/*
 * Replaces a log whose middle the disk damaged, if other members have the lost entries. The entries before the damage
 * are kept. Everything after it counts as lost, with the votes and acknowledgements in it, so the member begins to
 * recover (raft/recovery/README.md). No data is deleted: the damaged segments are set aside, and a new log replaces
 * them in one durable step. After a crash, the member finds either the damage again or the new log.
 *
 * Many entries after the damage can still be read, but they are not used. Without the entries in between, their
 * position is unknown. They count again when a leader sends them, so the ordinary rules of Raft remove those that were
 * never committed.
 *
 * Only the newest term and vote after the damage are used, because they were given in any case. Their commit index is
 * not, because its entries are lost.
 *
 * Source: Alagappan et al., Protocol-Aware Recovery for Consensus-Based Storage (FAST 2018): a damaged entry must
 * neither be cut off nor be treated as absent.
 */
import { ByteSlab } from "../bytes/byte-slab.ts";
import type { MemberConfig } from "../config.ts";
import { indexOf, type LogIndex, noIndex } from "../ids.ts";
import type { LogOperation } from "../output.ts";
import { blankHardState } from "../raft/hard-state.ts";
import type { Entry, EntryList, HardState } from "../raft/message.ts";
import type { Damage } from "./log-reader.ts";
import { decodeSegmentStart, decodeWrite, type LogBase, type LogIdentity, ownerOf } from "./log-record.ts";
import { type LogStore, replaceLog } from "./log-store.ts";
import { RecordReader, recordKindAt } from "./record.ts";

export interface SalvagedLog {
  readonly store: LogStore;
  readonly operations: readonly LogOperation[];
  readonly base: LogBase;
  readonly entries: readonly Entry[];
  /** States that the member is recovering. */
  readonly hardState: HardState;
  /** Tells the operator what was found and what is done about it. */
  readonly note: string;
}

/** @param applied the last entry of the durable backend: the new log begins there */
export function salvageLog(
  damage: Damage,
  {
    identity,
    config,
    applied,
  }: { readonly identity: LogIdentity; readonly config: MemberConfig; readonly applied: LogBase },
): SalvagedLog {
  const { found, before } = damage;
  const behind = readBehind(damage, ownerOf(identity));
  const entries = before === undefined ? [] : entriesAfter(applied, before);
  const last = entries[entries.length - 1] ?? applied;
  const newest = behind.hardState ?? before?.hardState ?? blankHardState;
  const term = Math.max(newest.term, behind.highestTerm, last.term);
  const commitIndex = Math.max(applied.index, Math.min(before?.hardState.commitIndex ?? noIndex, last.index));
  const hardState: HardState = {
    ...newest,
    term: term as HardState["term"],
    votedFor: term === newest.term ? newest.votedFor : undefined,
    commitIndex: indexOf(commitIndex),
    isRecovering: true,
  };
  const segments = found.map(({ name }) => name);
  // The new log must not take the place of a lost segment. If a crash tore it, the old log would seem complete.
  const sequence = damage.lostSequence ?? found[found.length - 1]?.sequence ?? 0;
  const { store, operations } = replaceLog({ segments, sequence, identity }, config, {
    base: applied,
    hardState,
    entries,
  });
  const upTo = behind.lastIndex > last.index ? `, among them entries ${last.index + 1} to ${behind.lastIndex}` : "";
  const note = `${damage.text}; what this member promised behind that place may be lost${upTo}: it keeps entries up to ${last.index}, gets the others from the cluster, and does not count until it has them; the damaged segments are set aside`;
  return { store, operations, base: applied, entries, hardState, note };
}

/** Entries of the old log after the applied state; none if there is a gap between them. */
function entriesAfter(
  applied: LogBase,
  before: { readonly base: LogBase; readonly entries: EntryList },
): readonly Entry[] {
  const { base, entries } = before;
  const skipped = applied.index - base.index;
  if (skipped < 0) return [];
  const term = skipped === 0 ? base.term : entries.at(skipped - 1)?.term;
  return term === applied.term ? [...entries.slice(skipped)] : [];
}

interface Behind {
  /** The newest one that can be read there. */
  readonly hardState: HardState | undefined;
  readonly highestTerm: number;
  /** Highest index of an entry that is mentioned there. */
  readonly lastIndex: LogIndex;
}

/** Reads all valid records after the damaged position, wherever they begin. */
function readBehind({ found, position, offset }: Damage, owner: number): Behind {
  const slab = new ByteSlab();
  let hardState: HardState | undefined;
  let highestTerm = 0;
  let lastIndex = noIndex;
  for (let turn = position; turn < found.length; turn++) {
    const segment = found[turn];
    if (segment === undefined) continue;
    const { bytes, sequence } = segment;
    const record = new RecordReader(bytes, sequence);
    for (let at = turn === position ? offset : 0; at < bytes.length;) {
      const kind = recordKindAt(bytes, at);
      if (kind === undefined || !record.read(at, kind === "segment" ? 0 : owner)) {
        at += 1;
        continue;
      }
      at = record.next;
      if (record.kind === "segment") {
        const start = decodeSegmentStart(bytes, record.payload);
        if (start?.identity !== undefined) hardState = start.hardState;
      } else if (record.kind === "write") {
        const write = decodeWrite(bytes, record.payload, slab);
        hardState = write?.hardState ?? hardState;
        for (const { index, term } of write?.entries ?? []) {
          if (index > lastIndex) lastIndex = index;
          if (term > highestTerm) highestTerm = term;
        }
      }
    }
  }
  return { hardState, highestTerm: Math.max(highestTerm, hardState?.term ?? 0), lastIndex };
}
