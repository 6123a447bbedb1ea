/*
 * Detects that another member has a different history, by the lineage in its messages (../lineage.ts). Two histories
 * cannot be joined, because writes acknowledged in either are committed there. A member takes nothing from a leader of
 * another history, and gives its candidates no vote.
 *
 * Only the history with a majority continues. A leader that was cut off or paused may not know yet that it has none, so
 * its first message must not stop the others. A leader that is still heard after three election timeouts has a majority,
 * because check-quorum would have deposed it. The member then stops, and refuses each later start (history-record.ts).
 * Tests: the interaction files whose names begin with `fork-`.
 */
import { reached } from "../../coverage/reached.ts";
import { differAt, isSameLeadership, termWithTwoLeaders } from "../lineage.ts";
import type { HelloReply, LeaderMessage, Lineage, PreVote, RaftMessage, Vote } from "../message.ts";
import type { Fork, MemberState } from "./recovery-state.ts";

/** Check-quorum deposes a leader within two election timeouts. */
const majorityTimeouts = 3;
/** A rival that is silent for this many election timeouts is forgotten. */
const silenceTimeouts = 2;

/** Whether the sender leads another history. The message must be dropped then. */
export function leadsOtherHistory(state: MemberState, message: LeaderMessage): boolean {
  const fork = forkOfLeader(state, message);
  if (fork === undefined) return false;
  recordRival(state, fork, { leads: true });
  // Campaigns of this member would depose the leader again and again.
  if (state.leaderId === undefined) state.resetElectionTimer();
  return true;
}

function forkOfLeader(state: MemberState, message: LeaderMessage): Fork | undefined {
  const { from, term, lineage } = message;
  if (term === state.term && (state.leaderId ?? from) !== from) return { type: "twoLeaders", from, term };
  // In steady operation, the log already has the leader's first entry.
  if (lineage === undefined || isSameLeadership(lineage.at(-1), state.log.lineage.at(-1))) return undefined;
  // A deposed leader lacks later entries in any history.
  return forkOf(state, message, lineage, term < state.term ? undefined : state.log.commitIndex);
}

/** Whether a term of the candidate's log has had another leader here. The request must be dropped then. */
export function campaignsInOtherHistory(state: MemberState, request: PreVote | Vote): boolean {
  const fork = request.lineage && forkOf(state, request, request.lineage, undefined);
  if (fork !== undefined) recordRival(state, fork, { leads: false });
  return fork !== undefined;
}

/** Whether the sender has another history. What it knows of this member then describes that history. */
export function answersFromOtherHistory(state: MemberState, reply: HelloReply): boolean {
  const { log } = reply;
  const fork = log && forkOf(state, reply, log.lineage, Math.min(state.log.commitIndex, log.commitIndex));
  if (fork !== undefined) recordRival(state, fork, { leads: false });
  return fork !== undefined;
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

function recordRival({ recovery }: MemberState, fork: Fork, { leads }: { readonly leads: boolean }): void {
  reached("recovery/other-history-met");
  const known = recovery.rival;
  const isSame = known?.fork.from === fork.from;
  // The questions and campaigns of other members must not interrupt the count of a leader's ticks.
  if (known !== undefined && !isSame && !leads && known.ledTicks > 0) return;
  recovery.rival = {
    fork,
    silentTicks: 0,
    hasLed: leads || (isSame && known.hasLed),
    ledTicks: isSame ? known.ledTicks : Number(leads),
  };
}

/** Counts the ticks in which a leader of another history is heard, and none of this member's own. */
export function tickRival({ recovery, config, leaderId }: MemberState): void {
  const { rival } = recovery;
  if (rival === undefined) return;
  if (leaderId !== undefined) rival.ledTicks = 0;
  else if (rival.hasLed) rival.ledTicks++;
  rival.hasLed = false;
  if (rival.ledTicks > majorityTimeouts * config.electionTicks) recovery.divergence ??= rival.fork;
  if (++rival.silentTicks > silenceTimeouts * config.electionTicks) recovery.rival = undefined;
}
