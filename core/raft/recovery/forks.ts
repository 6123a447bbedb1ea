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
import { contradictsCommitted, differAt, isSameLeadership, termStartAt, termWithTwoLeaders } from "../lineage.ts";
import type { Entry, HelloReply, LeaderMessage, Lineage, PreVote, RaftMessage, Vote } from "../message.ts";
import { majorityOf } from "../quorum.ts";
import type { Fork, MemberState } from "./recovery-state.ts";

/** The rivals are forgotten when all of them have been silent for this many election timeouts. */
const silenceTimeouts = 2;

/** Whether the sender leads another history. The message must be dropped then. */
export function leadsOtherHistory(state: MemberState, message: LeaderMessage): boolean {
  const { from, term, lineage = [] } = message;
  const { log, recovery } = state;
  // The logs show later which of the two leaders of this term has another history.
  if (term === state.term && (state.leaderId ?? from) !== from) return true;
  // In steady operation, the log already has the leader's first entry.
  if (isSameLeadership(lineage.at(-1), log.lineage.at(-1))) return false;
  // A deposed leader lacks later entries in any history.
  const isDeposed = term < state.term;
  const fork = forkOf(state, message, lineage, isDeposed ? undefined : log.commitIndex);
  if (fork !== undefined) return recordRival(state, fork, { leads: true });
  if (isDeposed || termStartAt(lineage, log.commitIndex) !== undefined) return false;
  // The lineage begins too late, or the leader runs release 0.6.0. The voters could then prove nothing either.
  const place = placesIn(message).find((each) => contradictsCommitted(log, each));
  if (place !== undefined)
    recovery.divergence ??= { type: "entries", from, index: Math.min(place.index, log.commitIndex) };
  return place !== undefined;
}

function placesIn(message: LeaderMessage): readonly Pick<Entry, "index" | "term">[] {
  if (message.type === "snapshotChunk") return [{ index: message.snapshotIndex, term: message.snapshotTerm }];
  return message.type === "append" ? [{ index: message.prevIndex, term: message.prevTerm }, ...message.entries] : [];
}

/** Whether a term of the candidate's log has had another leader here. The request must be dropped then. */
export function campaignsInOtherHistory(state: MemberState, request: PreVote | Vote): boolean {
  const fork = request.lineage && forkOf(state, request, request.lineage, undefined);
  return fork !== undefined && recordRival(state, fork, { leads: false });
}

/** Whether the sender has another history. What it knows of this member then describes that history. */
export function answersFromOtherHistory(state: MemberState, reply: HelloReply): boolean {
  const { log } = reply;
  const fork = log && forkOf(state, reply, log.lineage, Math.min(state.log.commitIndex, log.commitIndex));
  if (fork === undefined) state.recovery.rivals?.ids.delete(reply.from);
  return fork !== undefined && recordRival(state, fork, reply);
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
  const { recovery, cluster } = state;
  recovery.rivals ??= { fork, hasLeader: false, ids: new Set(), silentTicks: 0 };
  const { rivals } = recovery;
  if (leads || !rivals.hasLeader) rivals.fork = fork;
  rivals.hasLeader ||= leads;
  rivals.silentTicks = 0;
  if (cluster.voterIds.includes(fork.from)) rivals.ids.add(fork.from);
  const isOutvoted = rivals.hasLeader && rivals.ids.size >= majorityOf(cluster.voterIds.length);
  if (isOutvoted) recovery.divergence ??= rivals.fork;
  return true;
}

export function tickRivals({ recovery, config }: MemberState): void {
  const { rivals } = recovery;
  if (rivals !== undefined && ++rivals.silentTicks > silenceTimeouts * config.electionTicks)
    recovery.rivals = undefined;
}
