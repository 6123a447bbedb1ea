/*
 * A sole voter whose disk was restored from the time before other members joined. It can lead alone next to its cluster,
 * and so begin a history of its own. Once it hears of the others, it stops if it may have acknowledged writes that they
 * lack. If their lineage shows that they have all of its writes, a snapshot replaces its state.
 *
 * A sole voter sends only `hello` to a member that has not answered yet. A refusal with its higher term would depose a
 * working leader, and a learner of its configuration may be a voter of the cluster. It reports no commit index to
 * candidates, which may have another, uncommitted entry with the same index and term, and would commit it.
 * Tests: the interaction files whose names contain `sole-voter`, and
 * test/sim/scopes/raft/plans/commit-of-another-history.json.
 */

import { reached } from "../../coverage/reached.ts";
import { indexOf, type LogIndex, type MemberId, noIndex } from "../../ids.ts";
import { isSameConfiguration, votersOf } from "../cluster-configuration.ts";
import { lastSharedIndex } from "../lineage.ts";
import type { AppliedConfiguration, HelloReply, RaftMessage } from "../message.ts";
import type { MemberState, OtherHistory } from "./recovery-state.ts";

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
 * Handles a message to a sole voter. It follows no other leader, and answers only members that are known to follow it. That
 * holds before its election too, unless its log has a change that may end its time as the sole voter.
 *
 * @returns whether the message is done
 */
export function stepAsSoleVoter(state: MemberState, message: RaftMessage): boolean {
  const { cluster, leadership, log, recovery } = state;
  if (!cluster.isSoleVoter || recovery.status !== "normal") return false;
  if (leadership === undefined && log.firstUnappliedConfiguration(log.lastIndex) !== undefined) return false;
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
      if (leadership?.progressOf(message.from)?.isFollowing === true) return false;
      queryAsSoleVoter(state, message.from);
      return true;
    default:
      // All other messages are harmless whatever the sender follows.
      return false;
  }
}

/**
 * Handles the answer to {@link queryAsSoleVoter}. If it shows no other history, this leader tells a previous leader that its
 * term is over, and begins to replicate to a learner.
 *
 * A leader of the same or a later term belongs to another history. In this one, it would hold the entry that made this
 * member the sole voter, and would need its vote, which it does not give while it leads.
 */
export function handleSoleVoterReply(state: MemberState, reply: HelloReply): OtherHistory | undefined {
  const { from, term, incarnation, leads, applied } = reply;
  if (incarnation !== state.incarnation || !state.cluster.isSoleVoter) return undefined;
  if (hasOtherMembers(state, applied)) return { type: "members", from, index: applied.index };
  const { leadership } = state;
  if (leadership === undefined) return undefined;
  if (leads && term >= state.term) return { type: "leads", from, term };
  if (leads) state.rejectOldLeader(from);
  else if (!namesUnknownVoter(state, applied)) leadership.beginFollowing(from);
  return undefined;
}

/** Whether another member has applied this member's last change or a later entry, and has other members there. */
export function hasOtherMembers(state: MemberState, { index, configuration }: AppliedConfiguration): boolean {
  const since = lastChange(state);
  return since !== undefined && index >= since && !isSameConfiguration(configuration, state.cluster.configuration);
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

/** Whether the sender belongs to a cluster that went on with other voters. A learner may follow this member instead. */
export const namesOtherVoter = ({ id }: MemberState, { applied }: HelloReply): boolean =>
  votersOf(applied.configuration).some((voter) => voter !== id);

/**
 * A sole voter has learned from `reply` that its cluster went on without its disk. It stops if it may have acknowledged
 * writes that the cluster lacks. Otherwise it has at most the entries that each start writes. They may be applied, and may
 * have the index and the term of other entries of the cluster, so only a snapshot can replace them.
 *
 * @returns whether it may recover
 */
export function mayLeaveOwnHistory(state: MemberState, reply: HelloReply, other: OtherHistory): boolean {
  const { log, recovery } = state;
  reached("recovery/sole-voter-lost-state");
  const held = namesOtherVoter(state, reply) ? reply.log : undefined;
  const shared = held === undefined ? noIndex : Math.min(held.commitIndex, lastSharedIndex(log.lineage, held.lineage));
  if (!hasWritesAfter(state, shared)) {
    // The snapshot must end after all of these entries.
    log.commitTo(log.lastIndex);
    return true;
  }
  recovery.divergence ??= other;
  return false;
}

/** Whether an entry after that index is a write, or is compacted and may have been one. */
function hasWritesAfter({ log, recovery }: MemberState, sharedIndex: number): boolean {
  for (let index = log.lastIndex; index > sharedIndex; index = indexOf(index - 1)) {
    const entry = log.entryAt(index);
    if (entry === undefined || recovery.isWrite(entry)) return true;
  }
  return false;
}
