/*
 * Advances the leader's commit index when acknowledgements arrive, its own write ends, or a membership change is applied.
 * Source: Raft thesis §3.6.2, §10.2.1.
 */

import { reached } from "../../coverage/reached.ts";
import { indexOf, type LogIndex } from "../../ids.ts";
import type { Leadership } from "../leadership.ts";
import { entryBytes } from "../log.ts";
import type { RaftState } from "../state.ts";
import { beginReadRound } from "./proof.ts";

/** More of the leader's own log is durable. */
export function leaderPersisted(state: RaftState, leadership: Leadership): void {
  leadership.self.matchIndex = state.log.stableIndex;
  maybeCommit(state, leadership);
}

/** Entries were applied. After a membership change, the acknowledgements received so far may commit later entries. */
export function leaderApplied(state: RaftState, leadership: Leadership): void {
  const { log } = state;
  if (leadership.unappliedChange === undefined || log.appliedIndex < leadership.unappliedChange) return;
  leadership.unappliedChange = log.firstUnappliedConfiguration(log.lastIndex);
  maybeCommit(state, leadership);
}

/**
 * Commits what a quorum has, if that includes an entry of this term. Entries after a membership change need a quorum of the
 * new voters, so they wait until it is applied (recovery/README.md, counterexample 7). Source: Raft thesis §3.6.2.
 *
 * Without that wait, with the voters n1, n2 and n3:
 * 1. n1 leads. It appends entry k, which demotes n2, and then entry k + 1. n3 receives only k.
 * 2. n2 acknowledges both entries at once. n1 has not applied k, so it counts n2 and commits both.
 * 3. The disk of n1 is wiped. Only n3 must register it, and its log contains k. n1 votes for n3, which leads without k
 *    + 1.
 *
 * The rule only delays commits. A leader that inherits k still needs an entry of its own term on a quorum. A leader
 * that the change removes leaves the later entries to its successor.
 * Tests: configuration-limits-commit.txt, test/sim/scopes/raft/plans/entry-after-lost-change.json.
 */
export function maybeCommit(state: RaftState, leadership: Leadership): void {
  const log = state.log;
  const quorumIndex = leadership.matchedByQuorum();
  reached("raft/earlier-term-on-quorum", quorumIndex > log.commitIndex && quorumIndex < leadership.startIndex);
  if (quorumIndex <= log.commitIndex || quorumIndex < leadership.startIndex) return;
  const committed = indexOf(Math.min(quorumIndex, leadership.unappliedChange ?? quorumIndex));
  if (committed <= log.commitIndex) return;
  const isFirst = log.commitIndex < leadership.startIndex && committed >= leadership.startIndex;
  reached("raft/commit-before-own-write", committed > log.stableIndex);
  leadership.uncommittedBytes -= bytesBetween(state, log.commitIndex, committed);
  log.commitTo(committed);
  leadership.appendsDue = true;
  if (isFirst && leadership.reads.admitEarly(committed)) beginReadRound(state, leadership);
}

/** Bytes of the entries after `from` up to `to`. */
export function bytesBetween(state: RaftState, from: LogIndex, to: LogIndex): number {
  let bytes = 0;
  for (let index = from + 1; index <= to; index++) {
    const entry = state.log.entryAt(indexOf(index));
    if (entry !== undefined) bytes += entryBytes(entry);
  }
  return bytes;
}
