/*
 * The role of the leader: begins a leadership, dispatches messages and ticks, and steps down when it hears no quorum.
 * Source: Raft thesis §3.5, §6.2 (check-quorum).
 */

import { assert } from "../../assert.ts";
import { reached } from "../../coverage/reached.ts";
import { Leadership } from "../leadership.ts";
import type { RaftMessage } from "../message.ts";
import type { RaftState } from "../state.ts";
import {
  appendOwn,
  hasConfigurationDue,
  maybeAppendConfiguration,
  proposeConfigurationAsLeader,
  proposeDeferred,
  proposeForOthers,
} from "./appending.ts";
import { bytesBetween, leaderPersisted } from "./commit.ts";
import { addRead, maybeProven, releaseReads } from "./proof.ts";
import { beginCounting, handleAccepted, handleHeartbeatReply, handleRejected } from "./replies.ts";
import { tickTransfer } from "./transfer.ts";

export function becomeLeader(state: RaftState): void {
  assert(state.role === "candidate", "a member became leader without a campaign", state.role);
  state.role = "leader";
  state.clearVotes();
  state.resetElectionTimer();
  state.changeLeader(state.id);
  const leadership = new Leadership({
    id: state.id,
    configuration: state.cluster.configuration,
    lastIndex: state.log.lastIndex,
    lastRound: state.lastRound,
    config: state.config,
  });
  leadership.self.matchIndex = state.log.stableIndex;
  leadership.uncommittedBytes = bytesBetween(state, state.log.commitIndex, state.log.lastIndex);
  leadership.unappliedChange = state.log.firstUnappliedConfiguration(state.log.lastIndex);
  state.leadership = leadership;
  reached("raft/leader-inherited-uncommitted-entries", state.log.lastIndex > state.log.commitIndex);
  reached("membership/leader-elected-in-joint-configuration", state.cluster.configuration.outgoing.length > 0);
  // Entries of earlier terms commit only together with one of this term.
  appendOwn(state, leadership, "empty", state.newMark());
  leadership.ownTerm = state.log.lineage.slice(-1);
  proposeDeferred(state, leadership);
}

/** Handles a message of this leader's term. */
export function stepLeader(state: RaftState, leadership: Leadership, message: RaftMessage): void {
  switch (message.type) {
    case "appendAccepted":
    case "appendRejected":
    case "heartbeatReply": {
      const progress = leadership.progressOf(message.from);
      if (progress === undefined || !progress.isCurrentIncarnation(message.incarnation)) return;
      progress.heard();
      progress.isFollowing = true;
      if (message.type === "appendAccepted") state.recovery.addRegistrations(message.registrations);
      if (message.type !== "appendRejected" && !message.isRecovering) beginCounting(state, leadership, progress);
      if (message.type === "appendAccepted") handleAccepted(state, leadership, progress, message);
      else if (message.type === "appendRejected") handleRejected(state, leadership, progress, message);
      else handleHeartbeatReply(state, leadership, progress, message);
      return;
    }
    case "readIndex":
      // The sender repeats a request that gets no reply.
      if (leadership.reads.count < state.config.proposalsMax) addRead(state, leadership, message);
      return;
    case "propose":
      if (!leadership.forwarded.take(message)) return;
      reached("proposal/forwarded-while-held", leadership.holdsProposals);
      // The next leader can append it. Its sender waits for no reply and would learn of a refusal late.
      if (leadership.holdsProposals && state.forwarding.defer(message.commands)) return;
      proposeForOthers(state, leadership, message.commands);
      return;
    case "proposeConfiguration":
      if (!leadership.forwarded.take(message)) return;
      if (proposeConfigurationAsLeader(state, leadership, message.command) === "dropped") {
        state.forwarding.dropped.push(message.command);
      }
      return;
    case "append":
    case "heartbeat":
      assert(false, "two leaders in one term", state.id, message.from);
      return;
    default:
      // Replies to a campaign that has ended.
      return;
  }
}

export function tickLeader(state: RaftState, leadership: Leadership): void {
  leadership.readLease?.tick(state.nowMs);
  if (leadership.transferee !== undefined) tickTransfer(state, leadership, leadership.transferee);
  else if (hasConfigurationDue(state, leadership)) maybeAppendConfiguration(state, leadership);
  for (const progress of leadership.peers) if (progress.respondingTicks > 0) progress.respondingTicks--;
  leadership.quorumTicks++;
  if (leadership.quorumTicks >= state.config.electionTicks) {
    leadership.quorumTicks = 0;
    const isHeard = leadership.checkQuorum();
    if (state.config.checkQuorum && !isHeard) {
      reached("raft/leader-lost-quorum");
      state.becomeFollower(state.term, undefined);
      return;
    }
  }
  leadership.heartbeatsDue = true;
  const { lastMatchTurn } = leadership;
  leadership.lastMatchTurn = lastMatchTurn >= leadership.peers.length ? 0 : lastMatchTurn + 1;
  leadership.matchTurn = leadership.lastMatchTurn;
}

/** The voters changed. The replies received so far may be enough for the new quorum. */
export function leaderReconfigured(state: RaftState, leadership: Leadership): void {
  reached("read/waited-across-membership-change", leadership.reads.count > 0);
  leaderPersisted(state, leadership);
  releaseReads(state, leadership);
  maybeProven(state, leadership);
}
