/*
 * Proves with a round of heartbeats that this member still leads: before it answers a read, and after a pause.
 * Source: Raft thesis §6.4.
 */

import { reached } from "../../coverage/reached.ts";
import type { Leadership } from "../leadership.ts";
import type { ProvenRead, WaitingRead } from "../readindex.ts";
import type { RaftState } from "../state.ts";
import { proposeDeferred } from "./appending.ts";

/** Adds a read that waits for proof of leadership. A sole voter and a leader with a read lease answer it at once. */
export function addRead(state: RaftState, leadership: Leadership, read: WaitingRead): void {
  const waiting: WaitingRead = {
    from: read.from,
    readContext: read.readContext,
    incarnation: read.incarnation,
  };
  reached("read/before-first-commit", state.log.commitIndex < leadership.startIndex);
  if (state.log.commitIndex < leadership.startIndex) {
    leadership.reads.addEarly(waiting);
    return;
  }
  const { readLease } = leadership;
  if (readLease?.holds(state.nowMs) === true) {
    reached("read/served-by-lease");
    answerRead(state, { readIndex: state.log.commitIndex, ...waiting });
    return;
  }
  leadership.reads.add(waiting, state.log.commitIndex);
  beginReadRound(state, leadership);
}

export function beginReadRound(state: RaftState, leadership: Leadership): void {
  if (state.cluster.isSoleVoter) {
    leadership.reads.closeRound();
    releaseReads(state, leadership);
  } else {
    leadership.heartbeatsDue = true;
  }
}

export function releaseReads(state: RaftState, leadership: Leadership): void {
  if (leadership.reads.roundAwaited === 0) return;
  for (const read of leadership.reads.confirm(leadership.confirmedByQuorum())) answerRead(state, read);
}

function answerRead(state: RaftState, read: ProvenRead): void {
  const { from, readContext, incarnation, readIndex } = read;
  if (from === undefined) state.readStates.push({ readContext, readIndex });
  else {
    state.messages.push({
      type: "readIndexReply",
      from: state.id,
      to: from,
      term: state.term,
      readContext,
      incarnation,
      readIndex,
      // The read index is in this term, so the follower needs to compare no earlier one.
      lineage: state.leadership?.ownTerm,
    });
  }
}

/**
 * The leader's clock advanced by more than an election timeout at once, so the process was paused and another member may
 * lead. Proposals are held until a quorum has answered a new heartbeat. Otherwise this leader would append entries that the
 * next leader replaces.
 */
export function leaderResumed(state: RaftState, leadership: Leadership): void {
  if (state.cluster.isSoleVoter) return;
  reached("raft/leader-resumed");
  leadership.proofRound = leadership.reads.openRound();
  leadership.heartbeatsDue = true;
}

/** Ends the wait after a pause, once a quorum has answered. */
export function maybeProven(state: RaftState, leadership: Leadership): void {
  if (leadership.proofRound === 0 || leadership.confirmedByQuorum() < leadership.proofRound) return;
  reached("raft/leader-confirmed-after-pause");
  leadership.proofRound = 0;
  proposeDeferred(state, leadership);
}
