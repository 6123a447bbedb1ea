/*
 * Opens the log when a member starts: creates a new one, or brings the one on the disk into agreement with the backend.
 * The two become durable independently, so after a crash either may be ahead. If other members have the missing
 * entries, a damaged log is salvaged. Anything else that a crash cannot explain is refused, with the remedy, and
 * nothing is changed.
 */

import type { MemberConfig } from "../config.ts";
import { reached } from "../coverage/reached.ts";
import { hexOf, indexOf, type LogIndex, type Term } from "../ids.ts";
import type { LogOperation } from "../output.ts";
import { blankHardState } from "../raft/hard-state.ts";
import type { EntryList, HardState } from "../raft/message.ts";
import { type Damage, missingEnd } from "./log-reader.ts";
import {
  createLog,
  type DoubtfulBytes,
  type LogIdentity,
  type LogRecovery,
  type LogSegment,
  type LogStore,
  neverBegun,
  recoverLog,
} from "./log-store.ts";
import { salvageLog } from "./salvage.ts";

export interface LogOpening {
  /** As found on the disk, in any order; empty for a new member. */
  readonly segments: readonly LogSegment[];
  readonly identity: LogIdentity;
  readonly config: MemberConfig;
  /** The last entry in the backend; index 0 if it is empty. */
  readonly applied: LogPlace;
  /** The last entry in the backend when a snapshot last replaced it; index 0: never. */
  readonly installedAt: LogIndex;
  /** Other members can send this one the entries that a damaged log lacks. */
  readonly canBeFilledUp: boolean;
}

export interface LogPlace {
  readonly index: LogIndex;
  readonly term: Term;
}

/** Before the first entry. */
export const noPlace: LogPlace = { index: indexOf(0), term: 0 as Term };

export interface OpenedLog {
  readonly ok: true;
  readonly store: LogStore;
  /** Must be carried out and synced before anything else: a first segment, or repairs. */
  readonly operations: readonly LogOperation[];
  /** The entry before the first one in `entries`. */
  readonly base: LogPlace;
  readonly entries: EntryList;
  readonly hardState: HardState;
  /** Describes the repairs for the member's log. */
  readonly notes: readonly string[];
  /** Part of the log was damaged, so the member has to recover. */
  readonly isDamaged: boolean;
  /** Bytes that may not be on the disk. The caller writes them again before anything else, if it cannot be sure. */
  readonly doubtful: readonly DoubtfulBytes[];
}

interface Refused {
  readonly ok: false;
  /** Names the object, the place and the remedy. */
  readonly reason: string;
  /** For a damaged log: the place and what is wrong there, without a remedy. */
  readonly finding?: string;
}

export function openLog(opening: LogOpening): OpenedLog | Refused {
  return neverBegun(opening.segments) ? newLog(opening) : oldLog(opening);
}

function newLog({ applied, identity, config, segments }: LogOpening): OpenedLog | Refused {
  if (applied.index > 0) {
    return {
      ok: false,
      reason: `the backend holds entries up to index ${applied.index} but the write-ahead log is missing; put the log back, or move the data directory aside and add this member again`,
    };
  }
  const { store, operations } = createLog(identity, config, segments);
  store.persisted({ sequence: 0, offset: 0 });
  return {
    ok: true,
    store,
    operations,
    base: noPlace,
    entries: [],
    hardState: blankHardState,
    notes: [],
    isDamaged: false,
    doubtful: [],
  };
}

function oldLog(opening: LogOpening): OpenedLog | Refused {
  const { applied, config, segments } = opening;
  const recovered = recoverLog(segments, config);
  if (!recovered.ok) {
    return recovered.damage === undefined ? recovered : damagedLog(opening, recovered.damage);
  }
  const wrong = refusalOf(opening, recovered);
  if (wrong !== undefined) return wrong;
  // Otherwise the second write would state that the first is durable, and a crash during both would look like damage.
  recovered.store.persisted(recovered.store.end);
  const log = { isDamaged: false, ...recovered };
  const found =
    applied.index === log.base.index ? log.base.term : log.entries.at(applied.index - log.base.index - 1)?.term;
  if (found === applied.term || applied.index === 0) return log;
  // Entries are durable in the log before they are applied, so only a snapshot can bring the backend beyond the log.
  if (applied.index !== opening.installedAt) return brokenOff(opening, recovered, found);
  // The member crashed after a snapshot replaced the backend, and before the log began again after it.
  reached("snapshot/crash-during-install");
  const term = log.hardState.term > applied.term ? log.hardState.term : applied.term;
  const votedFor = term === log.hardState.term ? log.hardState.votedFor : undefined;
  const hardState = { ...log.hardState, term, votedFor, commitIndex: applied.index };
  const operations = [...log.operations, ...log.store.reset(applied, hardState)];
  return { ...log, operations, base: applied, entries: [], hardState };
}

/** Refuses the log of another member, and a log that begins after the backend's last entry. */
function refusalOf(
  { applied, identity }: LogOpening,
  log: { readonly identity: LogIdentity | undefined; readonly base: LogPlace },
): Refused | undefined {
  const owner = log.identity ?? identity;
  if (owner.memberId !== identity.memberId || owner.clusterId !== identity.clusterId) {
    return {
      ok: false,
      reason: `the write-ahead log belongs to member ${hexOf(owner.memberId)} of cluster ${hexOf(owner.clusterId)}, not to member ${hexOf(identity.memberId)} of cluster ${hexOf(identity.clusterId)}; start with the data directory of this member`,
    };
  }
  if (applied.index < log.base.index) {
    return {
      ok: false,
      reason: `the backend ends at index ${applied.index} but the write-ahead log begins after index ${log.base.index}; the backend is older than its log: restore both from one backup, or move the data directory aside and add this member again`,
    };
  }
  return undefined;
}

/**
 * Refuses a log without the last entry of the backend: the end of the log is missing, or they belong to different
 * members.
 *
 * @param found term of the log's entry at that index; undefined: the log ends before it
 */
function brokenOff(
  opening: LogOpening,
  log: LogRecovery & { readonly ok: true },
  found: Term | undefined,
): OpenedLog | Refused {
  const { applied, segments } = opening;
  if (found !== undefined) {
    return {
      ok: false,
      reason: `the backend ends with entry ${applied.index} of term ${applied.term}, and in the write-ahead log entry ${applied.index} is of term ${found}: they do not belong together; restore both from one backup, or move the data directory aside and add this member again`,
    };
  }
  const lastIndex = log.base.index + log.entries.length;
  const text = `the write-ahead log ends at index ${lastIndex}, in segment ${log.store.lastSegment}, but the backend holds entries up to index ${applied.index}: the end of the log is missing`;
  return damagedLog(opening, missingEnd(segments, log, text));
}

const adviceWithoutVoters =
  "No other voter is known that could send the missing entries. If this is the only member, you can keep all data except the writes that only the log had: faultline etcdutl snapshot restore DATA-DIR --skip-hash-check --apply-log=false --data-dir NEW-DIR. Or put the damaged file back from an exact copy, or restore a snapshot. If the cluster has other members, move the data directory aside, remove this member and add it again.";

/** Salvages the log if the other members have what was lost. A member without others cannot know what is missing. */
function damagedLog(opening: LogOpening, damage: Damage): OpenedLog | Refused {
  const wrong = refusalOf(opening, { identity: damage.identity, base: damage.before?.base ?? noPlace });
  if (wrong !== undefined) return wrong;
  if (!opening.canBeFilledUp)
    return { ok: false, reason: `${damage.text}. ${adviceWithoutVoters}`, finding: damage.text };
  const salvaged = salvageLog(damage, opening);
  reached("disk/log-salvaged");
  reached("disk/salvage-kept-entries", salvaged.entries.length > 0);
  return { ok: true, ...salvaged, notes: [salvaged.note], isDamaged: true, doubtful: [] };
}
