/*
 * The follower: appends the entries of its leader, and answers candidates. Votes are granted here, because a member that
 * grants a vote is a follower of that term by then. Source: Raft thesis §3.4–3.6, §4.2.3 (disruptive servers), §9.6.
 */
import { reached } from "../coverage/reached.ts";
import { indexOf, type MemberId, noIndex, noTerm } from "../ids.ts";
import { campaign, campaignAsAsked } from "./candidate.ts";
import type { Append, Heartbeat, PreVote, RaftMessage, ReadIndexReply, Vote } from "./message.ts";
import { promiseMsOf } from "./read-lease.ts";
import type { RaftState } from "./state.ts";

/** Handles a message of this member's term. */
export function stepFollower(state: RaftState, message: RaftMessage): void {
  switch (message.type) {
    case "append":
      state.heardLeader(message.from);
      handleAppend(state, message);
      return;
    case "heartbeat":
      state.heardLeader(message.from);
      handleHeartbeat(state, message);
      return;
    case "timeoutNow":
      campaignAsAsked(state);
      return;
    case "readIndexReply":
      handleReadIndexReply(state, message);
      return;
    default:
      // Replies to a campaign or leadership that has ended, and requests for a leader.
      return;
  }
}

export function tickFollower(state: RaftState): void {
  const isAtOnce = state.cluster.isSoleVoter && state.config.soleVoterAtOnce && state.leaderId === undefined;
  if (!isAtOnce && !state.electionTimeoutReached()) return;
  if (state.cluster.isVoter && state.recovery.status === "normal") campaign(state, { transfer: false });
  // A member that cannot campaign no longer sends requests to the lost leader, and may vote against it.
  if (state.role === "follower") state.changeLeader(undefined);
}

function handleAppend(state: RaftState, message: Append): void {
  const { log, recovery } = state;
  if (recovery.needsSnapshot) {
    requestSnapshot(state, message.from);
    return;
  }
  reached("raft/append-before-compacted-log", message.prevIndex + 1 < log.firstIndex);
  // Every leader has all committed entries, so an append that begins before the commit index matches there. Its start may
  // be compacted here, and only entries after the commit index can be new.
  if (message.prevIndex >= log.commitIndex && log.termAt(message.prevIndex) !== message.prevTerm) {
    rejectAppend(state, message);
    return;
  }
  const lastNewIndex = message.prevIndex + message.entries.length;
  log.merge(message.entries);
  log.commitTo(indexOf(Math.min(message.commitIndex, lastNewIndex)));
  // Committed entries match too.
  state.sendAccepted(message.from, indexOf(Math.max(lastNewIndex, log.commitIndex)));
  recovery.appendAccepted(message);
}

function rejectAppend(state: RaftState, message: Append): void {
  const { log } = state;
  // Committed entries match, so the hint need not be below the commit index.
  const conflict = log.conflictHint(message.prevIndex, message.prevTerm);
  reached("raft/append-rejected-for-term", message.prevIndex <= log.lastIndex && conflict < message.prevIndex);
  const hintIndex = indexOf(Math.max(conflict, log.commitIndex));
  state.sendOnTerm({
    type: "appendRejected",
    from: state.id,
    to: message.from,
    term: state.term,
    rejectedIndex: message.prevIndex,
    hintIndex,
    hintTerm: log.termAt(hintIndex) ?? noTerm,
    incarnation: state.incarnation,
  });
}

/** Requests a snapshot that replaces all committed entries. A leader that does not know this request ignores it. */
function requestSnapshot(state: RaftState, to: MemberId): void {
  reached("recovery/snapshot-requested");
  const { id: from, term, log, incarnation } = state;
  const hint = { hintIndex: log.commitIndex, hintTerm: log.termAt(log.commitIndex) ?? noTerm };
  state.sendOnTerm({ type: "appendRejected", from, to, term, rejectedIndex: noIndex, ...hint, incarnation });
}

function handleHeartbeat(state: RaftState, message: Heartbeat): void {
  const { knownMatch } = message;
  const { recovery } = state;
  const isNormal = recovery.status === "normal";
  reached(
    "recovery/heartbeat-for-previous-incarnation",
    message.toIncarnation !== state.incarnation && message.commitIndex > state.log.lastIndex,
  );
  // The commit index depends on what an incarnation acknowledged. Another one may have lost these entries with its disk.
  if (message.toIncarnation === state.incarnation) state.log.commitTo(message.commitIndex);
  if (knownMatch !== undefined) {
    recovery.evidenceFor(knownMatch.memberId).recordMatch(knownMatch.index, knownMatch.term);
  }
  const promisedMs = isNormal ? promiseMsOf(state.config) : 0;
  if (promisedMs > 0) state.promisedTicks = state.config.electionTicks;
  state.sendOnTerm({
    type: "heartbeatReply",
    from: state.id,
    to: message.from,
    term: state.term,
    // A heartbeat may not show that the leader has another history. Its entries do.
    readRound: state.log.lastTerm === message.term ? message.readRound : 0,
    incarnation: state.incarnation,
    isRecovering: !isNormal,
    promisedMs,
  });
}

function handleReadIndexReply(state: RaftState, message: ReadIndexReply): void {
  reached("read/reply-for-previous-incarnation", message.incarnation !== state.incarnation);
  if (message.incarnation !== state.incarnation || !state.forwarding.reads.take(message.readContext)) return;
  state.readStates.push({ readContext: message.readContext, readIndex: message.readIndex });
}

/**
 * Whether this member ignores campaigns because it hears a leader. A member that returns must not disrupt a leader that
 * works. This needs check-quorum: otherwise a leader that is heard, but hears no other member, would stay forever. A member
 * that promised a read lease keeps it, even if it has learned of a higher term since.
 */
export function isInLease(state: RaftState): boolean {
  if (state.promisedTicks > 0) return true;
  return state.config.checkQuorum && state.leaderId !== undefined && state.electionTicks < state.config.electionTicks;
}

/** Answers whether this member would vote for the sender in the term of the message. Changes no state. */
export function handlePreVote(state: RaftState, message: PreVote): void {
  if (!state.recovery.canVote) return;
  if ((message.term > state.term || state.promisedTicks > 0) && isInLease(state)) return;
  const isFree = message.term > state.term || (message.term === state.term && canVoteInOwnTerm(state, message));
  const granted = isFree && state.recovery.isUpToDate(message);
  reached("raft/pre-vote-refused-for-log", isFree && !granted);
  state.sendOnTerm({
    type: "preVoteReply",
    from: state.id,
    to: message.from,
    // A refusal has this member's term: a sender that is behind adopts it and can campaign above it.
    term: granted ? message.term : state.term,
    granted,
    committed: state.committed,
  });
}

/** Answers a vote request of this member's term. */
export function handleVote(state: RaftState, message: Vote): void {
  const { recovery } = state;
  reached("recovery/vote-withheld", !recovery.canVote);
  if (!recovery.canVote || (state.promisedTicks > 0 && !message.transfer && state.votedFor !== message.from)) return;
  const granted = canVoteInOwnTerm(state, message) && recovery.isUpToDate(message);
  if (!granted) {
    reached("raft/vote-refused-for-log", canVoteInOwnTerm(state, message));
    reached("raft/vote-refused-for-other-vote", state.votedFor !== undefined && state.votedFor !== message.from);
    refuseVote(state, message);
    return;
  }
  reached("raft/vote-granted-again", state.votedFor === message.from);
  reached("recovery/vote-granted", recovery.status === "recovering");
  reached("membership/vote-granted-by-non-voter", !state.cluster.isVoter);
  state.votedFor = message.from;
  // This member's own pre-vote is pointless now.
  if (state.role === "preCandidate") state.becomeFollower(state.term, undefined);
  state.resetElectionTimer();
  state.messagesAfterPersist.push({
    type: "voteReply",
    from: state.id,
    to: message.from,
    term: state.term,
    granted: true,
    committed: state.committed,
    incarnation: state.incarnation,
    registrations: recovery.registrations,
  });
}

/** Refuses a vote request of this term or an earlier one, and tells the sender this member's term. */
export function refuseVote(state: RaftState, message: Vote): void {
  const { id: from, term, committed, incarnation, recovery } = state;
  const { registrations } = recovery;
  const to = message.from;
  state.sendOnTerm({ type: "voteReply", from, to, term, granted: false, committed, incarnation, registrations });
}

function canVoteInOwnTerm(state: RaftState, message: PreVote | Vote): boolean {
  return state.votedFor === message.from || (state.votedFor === undefined && state.leaderId === undefined);
}
