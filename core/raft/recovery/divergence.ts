/*
 * Detects a member whose history is not that of its cluster. This happens to a sole voter whose disk is restored from the
 * time before other members joined, and to a forced new cluster next to members that still run. The histories cannot be
 * joined: entries acknowledged in either are committed there. So the member stops before it acknowledges more. Proofs:
 * 1. Another member has applied the same entry as this one, or a later one, and has other members in its configuration.
 * 2. This member leads as the sole voter, and another member leads in the same term or a later one.
 * 3. A leader sends a different entry for an index that is committed here.
 *
 * Proof 2 is valid because a later leader would hold the entry that made this member the sole voter, and would need its
 * vote, which it does not give while it leads.
 *
 * Such a leader sends only `hello` to a member that has not answered yet. A refusal with its higher term would depose a
 * working leader, and a learner of its configuration may be a voter of the cluster. It reports no commit index to
 * candidates, which may have another, uncommitted entry with the same index and term, and would commit it.
 *
 * With two histories, an equal index and term no longer imply an equal entry: both leaders may write in the same term.
 * So such a leader serves only members that follow it. When it recovers, it compares all its entries with those of the
 * leader, and takes a snapshot if it has compacted its log.
 * Tests: the interaction files whose names contain `sole-voter`, and
 * test/sim/raft/plans/commit-of-another-history.json.
 */

import { equalBytes } from "../../bytes/bytes.ts";
import { reached } from "../../coverage/reached.ts";
import { indexOf, type LogIndex, type MemberId } from "../../ids.ts";
import { isSameConfiguration, votersOf } from "../cluster-configuration.ts";
import type { Append, AppliedConfiguration, Entry, HelloReply, RaftMessage, SnapshotChunk } from "../message.ts";
import type { MemberState, RecoveryProcedure } from "./recovery-state.ts";

/**
 * Asks another member what it knows, if this member is the sole voter. A checking member asks anyway. The question waits
 * until the term is durable: a crash could undo the term, and a member that had heard of it would report a state loss.
 */
export function queryAsSoleVoter(state: MemberState, to: MemberId): void {
  if (!state.cluster.isSoleVoter || state.recovery.procedure !== undefined) return;
  const { id: from, term, incarnation } = state;
  state.sendOnTerm({ type: "hello", from, to, term, incarnation });
}

/**
 * Handles a message to a leader that is the sole voter. Such a leader follows no other one, and answers only members that
 * are known to follow it.
 *
 * @returns whether the message is done
 */
export function stepAsSoleVoter(state: MemberState, message: RaftMessage): boolean {
  if (!state.cluster.isSoleVoter || state.leadership === undefined) return false;
  reached(
    "recovery/sole-voter-challenged",
    message.type === "heartbeat" || message.type === "preVote" || message.type === "vote",
  );
  switch (message.type) {
    case "append":
    case "heartbeat":
    case "snapshotChunk":
    case "preVote":
    case "vote":
      queryAsSoleVoter(state, message.from);
      return true;
    case "readIndex":
    case "propose":
    case "proposeConfiguration":
    case "appendAccepted":
    case "appendRejected":
    case "heartbeatReply":
      // The sender may follow another leader of the same term, or answer a previous incarnation of this member.
      if (state.leadership.progressOf(message.from)?.isFollowing === true) return false;
      queryAsSoleVoter(state, message.from);
      return true;
    default:
      // All other messages are harmless whatever the sender follows.
      return false;
  }
}

/**
 * Handles the answer to {@link queryAsSoleVoter}. If it proves no divergence, this leader tells a previous leader that its
 * term is over, and begins to replicate to a learner.
 */
export function handleSoleVoterReply(state: MemberState, reply: HelloReply): void {
  const { from, term, incarnation, leads, applied } = reply;
  if (incarnation !== state.incarnation || !state.cluster.isSoleVoter) return;
  const { leadership, recovery } = state;
  if (hasOtherMembers(state, applied)) recovery.divergence ??= { type: "members", from, index: applied.index };
  else if (leadership === undefined) return;
  else if (leads && term >= state.term) recovery.divergence ??= { type: "leads", from, term };
  else if (leads) state.rejectOldLeader(from);
  else if (!namesUnknownVoter(state, applied)) leadership.beginFollowing(from);
}

/** Proof 1. If this log does not reach that entry, its member may merely be behind. */
function hasOtherMembers(state: MemberState, { index, configuration }: AppliedConfiguration): boolean {
  const since = lastChange(state);
  return since !== undefined && index >= since && !isSameConfiguration(configuration, state.cluster.configuration);
}

/** Proof 1 for a member that is checking or recovering. If true, the member must stop instead of recovering. */
export function provesDivergence(
  state: MemberState,
  { from, applied }: { readonly from: MemberId; readonly applied: AppliedConfiguration },
): boolean {
  if (!state.cluster.isSoleVoter || applied.index > state.log.lastIndex || !hasOtherMembers(state, applied)) {
    return false;
  }
  state.recovery.divergence ??= { type: "members", from, index: applied.index };
  return true;
}

/** An index from which on this member's configuration is the present one; undefined while a change is not applied. */
function lastChange({ log }: MemberState): LogIndex | undefined {
  let index = log.lastIndex;
  while (index >= log.firstIndex && log.entryAt(index)?.kind !== "configuration") index = indexOf(index - 1);
  return index > log.appliedIndex ? undefined : index;
}

/**
 * Whether a configuration lists a voter that this sole voter never had. No such configuration can follow from its history:
 * a sole voter has applied every change that added a voter (see {@link commitNextChange}).
 */
export const namesUnknownVoter = (state: MemberState, { configuration }: AppliedConfiguration): boolean =>
  votersOf(configuration).some((id) => id !== state.id && !state.recovery.wasVoter(id));

/**
 * A starting sole voter commits its log up to the next membership change, so that the change is applied before the first
 * answer arrives. No other member decided these entries. Without this, an answer could not be compared:
 * 1. n1 is the only voter and adds n2. Both apply the change. n1 restarts, and its disk does not say that it is committed.
 * 2. n2 answers that the voters are n1 and n2. By its own configuration {n1}, n1 would conclude that it lost entries.
 */
export function commitNextChange({ cluster, log }: MemberState): void {
  if (!cluster.isSoleVoter) return;
  for (let index = indexOf(log.appliedIndex + 1); index <= log.lastIndex; index = indexOf(index + 1)) {
    if (log.entryAt(index)?.kind !== "configuration") continue;
    reached("recovery/sole-voter-found-unapplied-change");
    log.commitTo(index);
    return;
  }
}

/**
 * Begins to compare all entries of a recovering sole voter with the leader's. The sole voter committed them without another
 * member, up to the next membership change; the commit index on its disk can be too low. Later entries are dropped. The
 * comparison cannot begin at the entry of its configuration: it may have added and removed a learner while it was alone.
 */
export function compareOwnEntries(state: MemberState, procedure: RecoveryProcedure): void {
  const { cluster, log } = state;
  if (!cluster.isSoleVoter) return;
  reached("recovery/sole-voter-lost-state");
  procedure.sharedIndex = indexOf(log.firstIndex - 1);
  let ownIndex = log.appliedIndex;
  while (ownIndex < log.lastIndex) {
    ownIndex = indexOf(ownIndex + 1);
    if (log.entryAt(ownIndex)?.kind === "configuration") break;
  }
  log.commitTo(ownIndex);
  log.dropUncommitted();
}

const lastIndexOf = ({ prevIndex, entries }: Append): LogIndex => indexOf(prevIndex + entries.length);

/** An append that begins where the logs match was accepted: they match up to its end. */
export function recordCompared(state: MemberState, procedure: RecoveryProcedure, append: Append): void {
  recordComparedTo(state, procedure, lastIndexOf(append));
}

/** The logs match up to this index. The comparison ends at the commit index. */
export function recordComparedTo({ log }: MemberState, procedure: RecoveryProcedure, lastNewIndex: LogIndex): void {
  if (procedure.sharedIndex === undefined || lastNewIndex <= procedure.sharedIndex) return;
  procedure.sharedIndex = lastNewIndex < log.commitIndex ? lastNewIndex : undefined;
}

/** The index up to which an accepted append proves that the logs match. */
export function comparedIndex({ log, recovery }: MemberState, append: Append): LogIndex {
  const lastNewIndex = lastIndexOf(append);
  const sharedIndex = recovery.procedure?.sharedIndex;
  // Committed entries match too, unless they are being compared.
  if (sharedIndex === undefined) return lastNewIndex > log.commitIndex ? lastNewIndex : log.commitIndex;
  return lastNewIndex < sharedIndex ? lastNewIndex : sharedIndex;
}

/** Whether the logs may differ before an append that begins at `prevIndex`. */
export const isUncompared = ({ sharedIndex }: RecoveryProcedure, prevIndex: LogIndex): boolean =>
  sharedIndex !== undefined && prevIndex > sharedIndex;

/**
 * Whether an append ends the comparison of a sole voter that has compacted its log. The remaining entries are equal, but
 * the compacted ones may differ, so only a snapshot gives this member the state of its cluster. It does not stop, because
 * its disk may be a harmless old copy.
 */
export const needsSnapshot = (
  { cluster, log }: MemberState,
  { sharedIndex }: RecoveryProcedure,
  append: Append,
): boolean =>
  sharedIndex !== undefined && cluster.isSoleVoter && log.firstIndex > 1 && lastIndexOf(append) >= log.commitIndex;

/**
 * Whether the comparison may skip the entries of a snapshot that this member has committed already. It may if its own log
 * has made the leader a voter, and other voters have since helped to commit an entry. Without this rule:
 * 1. n1 adds the voter n2 and loses state. It restarts with a backend from before the change, so it begins to compare.
 * 2. n2 leads and has compacted its log, so it can send only a snapshot. n1 waits for one beyond its commit index.
 * 3. n2 can commit nothing without n1, so both wait forever.
 * The change alone proves nothing, because a restored sole voter can add n2 a second time. The rule is no proof
 * either: that member can first add a new voter, which then helps it. README.md has this among its limits.
 * Tests: former-sole-voter-skips-compacted.txt, diverged-sole-voter-{adds-voter-again,had-other-voter}.txt.
 */
export const sharesSnapshot = (
  { cluster, log }: MemberState,
  { hasSharedCommit }: RecoveryProcedure,
  { from, snapshotIndex, snapshotTerm }: SnapshotChunk,
): boolean =>
  hasSharedCommit && cluster.voterIds.includes(from) && (log.termAt(snapshotIndex) ?? snapshotTerm) === snapshotTerm;

/** Proof 3. If true, the append must not be accepted. Every legitimate leader holds all committed entries. */
export function contradictsCommitted(state: MemberState, { from, prevIndex, prevTerm, entries }: Append): boolean {
  const { log, recovery } = state;
  // Appends in steady operation begin at the commit index or after it.
  if (prevIndex > log.commitIndex) return false;
  const wasAlone = recovery.mayHaveOwnHistory;
  const ownTerm = log.termAt(prevIndex);
  if (ownTerm !== undefined && ownTerm !== prevTerm) {
    recovery.divergence ??= { type: "entries", from, index: prevIndex, ownTerm, term: prevTerm, wasAlone };
    return true;
  }
  for (let position = 0; position < entries.length; position++) {
    const entry = entries[position] as Entry;
    if (entry.index > log.commitIndex) return false;
    // The term of the entry before the first one is known too.
    const term = log.termAt(entry.index);
    const own = recovery.procedure?.sharedIndex === undefined ? undefined : log.entryAt(entry.index);
    if (term === undefined || (term === entry.term && (own === undefined || isSameEntry(own, entry)))) continue;
    recovery.divergence ??= { type: "entries", from, index: entry.index, ownTerm: term, term: entry.term, wasAlone };
    return true;
  }
  return false;
}

/** Within one history, equal index and term imply equal entries. Two histories need this comparison. */
const isSameEntry = (one: Entry, other: Entry): boolean => one.kind === other.kind && equalBytes(one.data, other.data);
