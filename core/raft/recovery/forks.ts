/*
 * Detects that another member has a different history, by the lineage in its messages (../lineage.ts). Two histories
 * cannot be joined, because writes acknowledged in either are committed there. A member takes nothing from a leader of
 * another history, and gives its candidates no vote.
 *
 * Only the history with a majority continues. A leader that was cut off or paused may have none, so its messages alone
 * must not stop the others. A member that hears such a leader asks all voters. It stops once a majority of them has shown
 * another history, and then refuses each later start (history-record.ts).
 * Tests: the interaction files whose names begin with `fork-`.
 */
import { reached } from "../../coverage/reached.ts";
import type { MemberId } from "../../ids.ts";
import { contradictsCommitted, differAt, isSameLeadership, termStartAt, termWithTwoLeaders } from "../lineage.ts";
import type { Entry, HelloReply, LeaderMessage, Lineage, PreVote, RaftMessage, Vote } from "../message.ts";
import { majorityOf } from "../quorum.ts";
import type { Fork, MemberState, Rivals } from "./recovery-state.ts";

/** The rivals are forgotten when all of them have been silent for this many election timeouts. */
const silenceTimeouts = 2;

/** Whether the sender leads another history. The message must be dropped then. */
export function leadsOtherHistory(state: MemberState, message: LeaderMessage): boolean {
  const { from, term, lineage = [] } = message;
  const { log } = state;
  // The logs show later which of the two leaders of this term has another history.
  if (term === state.term && (state.leaderId ?? from) !== from) return true;
  // In steady operation, the log already has the leader's first entry.
  if (isSameLeadership(lineage.at(-1), log.lineage.at(-1))) return false;
  // A deposed leader lacks later entries in any history.
  const isDeposed = term < state.term;
  const fork = forkOf(state, message, lineage, isDeposed ? undefined : log.commitIndex);
  if (fork !== undefined) return recordRival(state, fork, { leads: true });
  if (isDeposed || termStartAt(lineage, log.commitIndex) !== undefined) return false;
  return contradictsByTerms(state, message);
}

/** The lineage begins too late, or the leader runs release 0.6.0. Its heartbeats show nothing, so it is remembered. */
function contradictsByTerms(state: MemberState, message: LeaderMessage): boolean {
  const { from, term } = message;
  const { log, recovery } = state;
  if (recovery.rivals?.termWithoutLineage === term) return recordRival(state, recovery.rivals.fork, { leads: true });
  const place = placesIn(message).find((each) => contradictsCommitted(log, each));
  if (place === undefined) return false;
  const fork: Fork = { type: "entries", from, index: Math.min(place.index, log.commitIndex) };
  rivalsOf(state, fork).termWithoutLineage = term;
  return recordRival(state, fork, { leads: true });
}

function placesIn(message: LeaderMessage): readonly Pick<Entry, "index" | "term">[] {
  if (message.type === "snapshotChunk") return [{ index: message.snapshotIndex, term: message.snapshotTerm }];
  if (message.type === "readIndexReply") return [{ index: message.readIndex, term: message.term }];
  return message.type === "append" ? [{ index: message.prevIndex, term: message.prevTerm }, ...message.entries] : [];
}

/** Whether a term of the candidate's log has had another leader here. The request must be dropped then. */
export function campaignsInOtherHistory(state: MemberState, request: PreVote | Vote): boolean {
  const fork = request.lineage && forkOf(state, request, request.lineage, undefined);
  return fork !== undefined && recordRival(state, fork, { leads: false });
}

/** Whether the sender has another history. What it knows of this member then describes that history. */
export function answersFromOtherHistory(state: MemberState, reply: HelloReply): boolean {
  const { from, term, log } = reply;
  const index = Math.min(state.log.commitIndex, log?.commitIndex ?? 0);
  const fork = log && forkOf(state, reply, log.lineage, index);
  if (fork !== undefined) return recordRival(state, fork, reply);
  const { rivals } = state.recovery;
  // A voter in the term of a leader without a lineage counts for that leader, unless it shows this member's history.
  const isCompared = [log?.lineage ?? [], state.log.lineage].every((each) => termStartAt(each, index) !== undefined);
  if (rivals?.termWithoutLineage === term && !isCompared) countRival(state, rivals, from);
  else rivals?.ids.delete(from);
  return false;
}

/** @param index an entry that is committed here, and that the sender must have in the same history */
function forkOf(
  { log }: MemberState,
  { from }: RaftMessage,
  lineage: Lineage,
  index: number | undefined,
): Fork | undefined {
  const term = termWithTwoLeaders(log.lineage, lineage, log.commitIndex);
  if (term !== undefined) return { type: "twoLeaders", from, term };
  return index !== undefined && differAt(log.lineage, lineage, index) ? { type: "entries", from, index } : undefined;
}

function recordRival(state: MemberState, fork: Fork, { leads }: { readonly leads: boolean }): true {
  reached("recovery/other-history-met");
  const rivals = rivalsOf(state, fork);
  if (leads || !rivals.hasLeader) rivals.fork = fork;
  rivals.hasLeader ||= leads;
  rivals.silentTicks = 0;
  countRival(state, rivals, fork.from);
  return true;
}

function rivalsOf({ recovery }: MemberState, fork: Fork): Rivals {
  recovery.rivals ??= { fork, hasLeader: false, ids: new Set(), silentTicks: 0 };
  return recovery.rivals;
}

function countRival({ recovery, cluster }: MemberState, rivals: Rivals, id: MemberId): void {
  if (cluster.voterIds.includes(id)) rivals.ids.add(id);
  const isOutvoted = rivals.hasLeader && rivals.ids.size >= majorityOf(cluster.voterIds.length);
  if (isOutvoted) recovery.divergence ??= rivals.fork;
}

export function tickRivals({ recovery, config }: MemberState): void {
  const { rivals } = recovery;
  if (rivals !== undefined && ++rivals.silentTicks > silenceTimeouts * config.electionTicks)
    recovery.rivals = undefined;
}
