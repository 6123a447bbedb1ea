/*
 * Transfers leadership to another voter, on request or because the leader was removed.
 * Source: Raft thesis §3.10, §4.2.2.
 */

import { reached } from "../../coverage/reached.ts";
import type { MemberId } from "../../ids.ts";
import type { Leadership } from "../leadership.ts";
import type { RaftState, RemovalTransfer } from "../state.ts";
import { proposeDeferred } from "./appending.ts";
import type { Progress } from "./progress.ts";
import { flushLeader } from "./sending.ts";

/** Begins a leadership transfer. Returns false if that member is unknown or a learner. */
export function startTransfer(state: RaftState, leadership: Leadership, to: MemberId): boolean {
  if (to === state.id) return true;
  const progress = leadership.progressOf(to);
  if (progress === undefined || !state.cluster.voterIds.includes(to)) return false;
  if (leadership.transferee === to) return true;
  reached("raft/transfer-redirected", leadership.transferee !== undefined);
  reached("raft/transfer-to-lagging-member", progress.matchIndex < state.log.lastIndex);
  leadership.readLease?.end();
  leadership.transferee = to;
  leadership.transferTicks = 0;
  leadership.appendsDue = true;
  maybeSendTimeoutNow(state, progress);
  return true;
}

export function tickTransfer(state: RaftState, leadership: Leadership, to: MemberId): void {
  leadership.transferTicks++;
  const progress = leadership.progressOf(to);
  if (progress === undefined || leadership.transferTicks >= state.config.electionTicks) {
    reached("raft/transfer-given-up");
    reached("membership/transferee-removed", progress === undefined);
    leadership.transferee = undefined;
    proposeDeferred(state, leadership);
    return;
  }
  maybeSendTimeoutNow(state, progress);
}

/** Tells the transferee to campaign once it has the whole log. Repeated each tick, because the message may be lost. */
export function maybeSendTimeoutNow(state: RaftState, progress: Progress): void {
  if (progress.matchIndex < state.log.lastIndex) return;
  const { id: from, term, committed } = state;
  state.messages.push({ type: "timeoutNow", from, to: progress.id, term, committed });
}

/**
 * A leader that was removed sends the commit index to all members, and tells the most up-to-date voter to campaign at once.
 * Otherwise the others would wait for an election timeout.
 */
export function transferOnRemoval(state: RaftState, leadership: Leadership): void {
  reached("membership/leader-removed");
  leadership.appendsDue = true;
  flushLeader(state, leadership);
  const voters = leadership.peers.filter(({ id }) => state.cluster.voterIds.includes(id));
  voters.sort((a, b) => b.matchIndex - a.matchIndex);
  state.removalTransfer = { term: state.term, successors: voters.map(({ id }) => id), ticks: 0 };
  sendTimeoutNow(state, state.removalTransfer, 0);
}

/**
 * Repeats the request to campaign, to one voter after the other, until a higher term begins or an election timeout has
 * passed. The request also says that the removal is committed, and no other message may say so:
 * 1. Of the members n1 to n4, n4 is down. n1 leads and is removed.
 * 2. n2 and n3 have that entry but do not know that it is committed. They count a majority of four, so they elect no leader,
 *    although they are a majority of the remaining members.
 */
export function tickRemovalTransfer(state: RaftState, transfer: RemovalTransfer): void {
  transfer.ticks++;
  if (state.term > transfer.term || transfer.ticks >= state.config.electionTicks) state.removalTransfer = undefined;
  // The first tick may follow the first request at once. A second candidate would split the votes.
  else if (transfer.ticks > 1) sendTimeoutNow(state, transfer, transfer.ticks - 1);
}

function sendTimeoutNow(state: RaftState, { successors }: RemovalTransfer, turn: number): void {
  const to = successors[turn % successors.length];
  if (to === undefined) return;
  reached("membership/removed-leader-asked-again", turn > 0);
  state.messages.push({ type: "timeoutNow", from: state.id, to, term: state.term, committed: state.committed });
}
