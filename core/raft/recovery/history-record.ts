/*
 * What a member keeps beside its log, so that no later start destroys writes that only it may have. The world stores the
 * record with the identity of the member: a snapshot replaces the backend, and a salvage or a forced new cluster the log.
 */
import type { Term } from "../../ids.ts";
import type { DiskEvidence } from "./recovery-state.ts";

export interface HistoryRecord {
  /**
   * The term of the disk when a start of this member as the sole voter first found it to be a copy. A sole voter begins a new
   * term at each start, so the entries of later terms are those that it has committed since the restore.
   *
   * A later copy does not raise it: that may be a copy of writes which exist nowhere else. Absent: a restore may have
   * happened unnoticed at any time, so all entries may be such writes.
   */
  readonly copiedInTerm?: Term;
  /** Why the member has stopped for its diverged history, and the remedy. It never starts on this disk again. */
  readonly divergence?: string;
}

export interface FoundDisk {
  readonly evidence: DiskEvidence | undefined;
  /** Of the hard state. */
  readonly term: Term;
  /** According to the backend. */
  readonly isSoleVoter: boolean;
}

/** Returns why the member must not start; undefined if it may. Ask before anything on the disk is changed. */
export const refusalOfStart = ({ divergence }: HistoryRecord): string | undefined => divergence;

/** Returns the record of a member that starts; the same object if nothing is new. */
export function recordAtStart(stored: HistoryRecord, { evidence, term, isSoleVoter }: FoundDisk): HistoryRecord {
  const isFirstCopy = evidence === "copied" && isSoleVoter && stored.copiedInTerm === undefined;
  return isFirstCopy ? { ...stored, copiedInTerm: term } : stored;
}
