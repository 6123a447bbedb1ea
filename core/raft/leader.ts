/*
 * The leader: appends entries to its log, replicates them, commits what a quorum has made durable, and proves that it still
 * leads. Handlers only mark what is to be sent. `flushLeader` creates the messages when a Ready is taken, so that all
 * proposals, acknowledgements and commits since the last one share them.
 * Source: Raft thesis §3.5, §3.6.2, §3.10, §6.2 (check-quorum), §6.4.
 */

import { assert, unreachable } from "../assert.ts";
import { emptyBytes } from "../bytes.ts";
import { reached } from "../coverage/reached.ts";
import { indexOf, type LogIndex, type MemberId, noIndex, noTerm } from "../ids.ts";
import { Leadership } from "./leadership.ts";
import { entryBytes } from "./log.ts";
import type {
  AppendAccepted,
  AppendRejected,
  Entry,
  EntryKind,
  ForwardedProposal,
  HeartbeatReply,
  KnownMatch,
  RaftMessage,
} from "./message.ts";
import type { Progress } from "./progress.ts";
import { promiseMsOf } from "./read-lease.ts";
import type { ProvenRead, WaitingRead } from "./readindex.ts";
import { queryAsSoleVoter } from "./recovery/divergence.ts";
import type { RaftState, RemovalTransfer } from "./state.ts";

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
  appendOwn(state, leadership, "empty", emptyBytes);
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
      progress.recentActive = true;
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

/**
 * Appends all commands, or drops them all: while proposals are held (see {@link Leadership.holdsProposals}), and when too
 * many bytes are uncommitted.
 */
export function proposeAsLeader(
  state: RaftState,
  leadership: Leadership,
  commands: readonly Uint8Array[],
): "appended" | "dropped" {
  if (leadership.holdsProposals) return "dropped";
  if (leadership.uncommittedBytes > 0) {
    let bytes = leadership.uncommittedBytes;
    for (const command of commands) bytes += command.length;
    reached("proposal/uncommitted-limit-reached", bytes > state.config.uncommittedBytesMax);
    if (bytes > state.config.uncommittedBytesMax) return "dropped";
  }
  for (const command of commands) appendOwn(state, leadership, "command", command);
  return "appended";
}

/** Appends the proposals of other members that were held, once this member certainly continues to lead. */
function proposeDeferred(state: RaftState, leadership: Leadership): void {
  if (leadership.holdsProposals) return;
  for (const commands of state.forwarding.takeDeferred()) proposeForOthers(state, leadership, commands);
}

/**
 * Handles a proposal that was forwarded to a previous leadership of this member and arrives late. This member did not take
 * it, and no other member has it, so it may be forwarded to the present leader, once. Without this, its client would wait
 * for a whole request timeout, and every planned restart of a leader would cause some such waits.
 */
export function handleLateProposal(state: RaftState, message: ForwardedProposal): void {
  const { forwarding, leadership, leaderId } = state;
  const { previousLeadership } = forwarding;
  if (previousLeadership?.term !== message.term || !previousLeadership.taken.take(message)) return;
  reached("proposal/arrived-after-leadership");
  if (leadership !== undefined && !leadership.holdsProposals) proposeForOthers(state, leadership, message.commands);
  else if (leadership === undefined && leaderId !== undefined) forwarding.forward(leaderId, message.commands);
  else if (!forwarding.defer(message.commands)) forwarding.dropped.push(...message.commands);
}

function proposeForOthers(state: RaftState, leadership: Leadership, commands: readonly Uint8Array[]): void {
  if (proposeAsLeader(state, leadership, commands) === "dropped") state.forwarding.dropped.push(...commands);
}

/**
 * Proposes a membership change. The leader appends a change only after it has applied the previous one, so that the
 * majorities of any two configurations in use overlap. Until then the change waits; it is lost if leadership ends.
 * Source: Raft thesis §4.1.
 */
export function proposeConfigurationAsLeader(
  state: RaftState,
  leadership: Leadership,
  command: Uint8Array,
): "appended" | "waiting" | "dropped" {
  if (leadership.configurationsWaiting.length >= configurationsWaitingMax) return "dropped";
  leadership.configurationsWaiting.push(command);
  maybeAppendConfiguration(state, leadership);
  reached("membership/change-waited", leadership.configurationsWaiting.length > 0);
  return leadership.configurationsWaiting.length === 0 ? "appended" : "waiting";
}

/** Whether a change waits, or a joint configuration must be left. */
export const hasConfigurationDue = (state: RaftState, leadership: Leadership): boolean =>
  leadership.configurationsWaiting.length > 0 || state.cluster.configuration.outgoing.length > 0;

/** Leaves the joint configuration, or appends the oldest waiting change, once the previous change is applied. */
export function maybeAppendConfiguration(state: RaftState, leadership: Leadership): void {
  if (leadership.holdsProposals || state.log.appliedIndex < leadership.configurationIndex) return;
  const { leaveJoint } = state;
  const { configuration } = state.cluster;
  // The joint configuration must be applied before it is left: until then its majorities do not decide.
  const command =
    configuration.outgoing.length > 0 && leaveJoint !== undefined
      ? leaveJoint(configuration)
      : leadership.configurationsWaiting.shift();
  if (command === undefined) return;
  appendOwn(state, leadership, "configuration", command);
  leadership.configurationIndex = state.log.lastIndex;
  leadership.unappliedChange ??= state.log.lastIndex;
}

/** Limits waiting changes. Operators make them by hand, so more than this at once is a mistake. */
const configurationsWaitingMax = 64;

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

/** The voters changed. The replies received so far may be enough for the new quorum. */
export function leaderReconfigured(state: RaftState, leadership: Leadership): void {
  reached("read/waited-across-membership-change", leadership.reads.count > 0);
  leaderPersisted(state, leadership);
  releaseReads(state, leadership);
  maybeProven(state, leadership);
}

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
function maybeProven(state: RaftState, leadership: Leadership): void {
  if (leadership.proofRound === 0 || leadership.confirmedByQuorum() < leadership.proofRound) return;
  reached("raft/leader-confirmed-after-pause");
  leadership.proofRound = 0;
  proposeDeferred(state, leadership);
}

export function tickLeader(state: RaftState, leadership: Leadership): void {
  leadership.readLease?.tick(state.nowMs);
  if (leadership.transferee !== undefined) tickTransfer(state, leadership, leadership.transferee);
  else if (hasConfigurationDue(state, leadership)) maybeAppendConfiguration(state, leadership);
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

/** Sends what is due. Nothing leaves before the leader's term is durable: candidate.ts explains this for sole voters. */
export function flushLeader(state: RaftState, leadership: Leadership): void {
  if (state.durableTerm < state.term) return;
  if (leadership.heartbeatsDue) {
    leadership.heartbeatsDue = false;
    sendHeartbeats(state, leadership);
  }
  if (leadership.appendsDue) {
    leadership.appendsDue = false;
    const peers = leadership.peers;
    for (let position = 0; position < peers.length; position++) {
      sendAppends(state, leadership, peers[position] as Progress);
    }
  }
}

// ---- the log ---------------------------------------------------------------------------------------------------

function appendOwn(state: RaftState, leadership: Leadership, kind: EntryKind, data: Uint8Array): void {
  const entry = { index: indexOf(state.log.lastIndex + 1), term: state.term, kind, data };
  state.log.append(entry);
  leadership.uncommittedBytes += entryBytes(entry);
  leadership.appendsDue = true;
}

/**
 * Commits what a quorum has, if that includes an entry of this term. Entries after a membership change need a quorum of the
 * new voters, so they wait until it is applied (recovery/README.md, counterexample 7). Source: Raft thesis §3.6.2.
 */
function maybeCommit(state: RaftState, leadership: Leadership): void {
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
function bytesBetween(state: RaftState, from: LogIndex, to: LogIndex): number {
  let bytes = 0;
  for (let index = from + 1; index <= to; index++) {
    const entry = state.log.entryAt(indexOf(index));
    if (entry !== undefined) bytes += entryBytes(entry);
  }
  return bytes;
}

// ---- replies ---------------------------------------------------------------------------------------------------

/** This incarnation of the follower counts from now on. Its earlier acknowledgements may complete a quorum. */
function beginCounting(state: RaftState, leadership: Leadership, progress: Progress): void {
  if (progress.isCounted) return;
  progress.isCounted = true;
  maybeCommit(state, leadership);
}

function handleAccepted(state: RaftState, leadership: Leadership, progress: Progress, message: AppendAccepted): void {
  assert(message.matchIndex <= state.log.lastIndex, "a follower acknowledged an entry never sent", message.matchIndex);
  const isHigher = progress.advanceMatch(message.matchIndex);
  if (isHigher) progress.inflight.widen();
  if (progress.state === "replicate") {
    progress.inflight.freeTo(message.matchIndex);
    // While the window was full, the follower may also have missed a higher commit index.
    const isBehind = progress.nextIndex <= state.log.lastIndex || progress.sentCommitIndex < state.log.commitIndex;
    if (isBehind) leadership.appendsDue = true;
  } else if (message.matchIndex === progress.matchIndex && state.log.termAt(progress.matchIndex) !== undefined) {
    // A probe succeeded, or a snapshot is installed and the log continues from there. An acknowledgement from before the
    // snapshot ends before this log begins, and changes nothing.
    progress.becomeReplicate();
    leadership.appendsDue = true;
  }
  if (!isHigher) return;
  if (progress.state === "snapshot") {
    // The log was compacted beyond the snapshot during its transfer, so the follower needs another one.
    reached("snapshot/outdated-on-arrival");
    leadership.snapshotsWanted.push(progress.id);
  }
  if (message.matchIndex > state.log.commitIndex) maybeCommit(state, leadership);
  if (leadership.transferee === progress.id) maybeSendTimeoutNow(state, progress);
}

function handleRejected(state: RaftState, leadership: Leadership, progress: Progress, message: AppendRejected): void {
  if (message.rejectedIndex === noIndex && message.hintIndex > noIndex) {
    handleSnapshotRequest(state, leadership, progress, message.hintIndex);
    return;
  }
  // Ignore late replies: that position is known to match, or is not being probed.
  if (progress.state === "snapshot" || message.rejectedIndex <= progress.matchIndex) return;
  if (progress.state === "probe" && message.rejectedIndex !== progress.nextIndex - 1) return;
  if (message.rejectedIndex >= progress.nextIndex) return;
  // Both sides skip entries that cannot match. The follower sent its last entry whose term is at most the rejected one's,
  // and the leader goes back to its own last entry whose term is at most that.
  const agreement = state.log.conflictHint(message.hintIndex, message.hintTerm);
  const nextIndex = Math.max(progress.matchIndex + 1, Math.min(message.rejectedIndex, agreement + 1));
  reached("raft/probe-skipped-conflicting-entries", agreement < message.hintIndex);
  reached("raft/replication-fell-back-to-probe", progress.state === "replicate");
  if (progress.state === "replicate") progress.inflight.narrow();
  progress.becomeProbe(indexOf(nextIndex));
  leadership.appendsDue = true;
}

/** The follower needs a snapshot that ends after `index`. It asks again if this leader has none yet. */
function handleSnapshotRequest(state: RaftState, leadership: Leadership, progress: Progress, index: LogIndex): void {
  if (progress.state === "snapshot" || progress.matchIndex > index || state.log.appliedIndex <= index) return;
  progress.becomeSnapshot();
  leadership.snapshotsWanted.push(progress.id);
}

function handleHeartbeatReply(
  state: RaftState,
  leadership: Leadership,
  progress: Progress,
  message: HeartbeatReply,
): void {
  progress.probeSent = false;
  if (progress.matchIndex < state.log.lastIndex || message.isRecovering) {
    // An append or its reply may be lost; an empty append finds out. A recovering member also needs the commit index.
    progress.appendDue = true;
    leadership.appendsDue = true;
  }
  if (!message.isRecovering && message.readRound > progress.confirmedRound) {
    assert(message.readRound <= leadership.reads.lastRound, "a read round was confirmed that never began");
    progress.confirmedRound = message.readRound;
    const { readLease } = leadership;
    if (readLease !== undefined && message.promisedMs >= promiseMsOf(state.config)) {
      progress.promisedRound = message.readRound;
      readLease.promised(leadership.promisedByQuorum());
    }
    releaseReads(state, leadership);
    maybeProven(state, leadership);
  }
}

// ---- reads -----------------------------------------------------------------------------------------------------

function beginReadRound(state: RaftState, leadership: Leadership): void {
  if (state.cluster.isSoleVoter) {
    leadership.reads.closeRound();
    releaseReads(state, leadership);
  } else {
    leadership.heartbeatsDue = true;
  }
}

function releaseReads(state: RaftState, leadership: Leadership): void {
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
    });
  }
}

// ---- transfer --------------------------------------------------------------------------------------------------

function tickTransfer(state: RaftState, leadership: Leadership, to: MemberId): void {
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
function maybeSendTimeoutNow(state: RaftState, progress: Progress): void {
  if (progress.matchIndex < state.log.lastIndex) return;
  const { id: from, term, committed } = state;
  state.messages.push({ type: "timeoutNow", from, to: progress.id, term, committed });
}

// ---- sending ---------------------------------------------------------------------------------------------------

function sendHeartbeats(state: RaftState, leadership: Leadership): void {
  const { readLease } = leadership;
  const isRoundNeeded = readLease !== undefined || leadership.proofRound > 0;
  const readRound = isRoundNeeded ? leadership.reads.openRound() : leadership.reads.roundAwaited;
  readLease?.sent(readRound, state.nowMs);
  leadership.reads.closeRound();
  const knownMatch = takeKnownMatch(state, leadership);
  for (const progress of leadership.peers) {
    if (state.cluster.isSoleVoter && !progress.isFollowing) {
      queryAsSoleVoter(state, progress.id);
      continue;
    }
    const commitIndex = indexOf(Math.min(progress.matchIndex, state.log.commitIndex));
    state.messages.push({
      type: "heartbeat",
      from: state.id,
      to: progress.id,
      term: state.term,
      // At most what is known to match: the follower's log may differ after that.
      commitIndex,
      toIncarnation: progress.incarnation,
      readRound,
      knownMatch,
    });
    state.recovery.evidenceOf(progress.id)?.recordMatch(commitIndex, state.log.termAt(commitIndex) ?? noTerm);
  }
}

/** Committed entries that one member is known to hold; another member each tick. */
function takeKnownMatch(state: RaftState, leadership: Leadership): KnownMatch | undefined {
  if (leadership.matchTurn === undefined) return undefined;
  const { id, countedIndex } = leadership.peers[leadership.matchTurn] ?? leadership.self;
  leadership.matchTurn = undefined;
  const index = indexOf(Math.min(countedIndex, state.log.commitIndex));
  return { memberId: id, index, term: state.log.termAt(index) ?? noTerm };
}

function sendAppends(state: RaftState, leadership: Leadership, progress: Progress): void {
  if (state.cluster.isSoleVoter && !progress.isFollowing) {
    if (!progress.probeSent) queryAsSoleVoter(state, progress.id);
    progress.probeSent = true;
    return;
  }
  switch (progress.state) {
    case "snapshot":
      return;
    case "probe":
      if (!progress.probeSent) progress.probeSent = sendAppend(state, leadership, progress, true);
      return;
    case "replicate":
      replicate(state, leadership, progress);
      return;
    default:
      unreachable(progress.state);
  }
}

function replicate(state: RaftState, leadership: Leadership, progress: Progress): void {
  const lastIndex = state.log.lastIndex;
  let isSent = false;
  while (progress.nextIndex <= lastIndex && !progress.inflight.isFull) {
    if (!sendAppend(state, leadership, progress, true)) return;
    isSent = true;
  }
  reached("raft/append-window-full", progress.nextIndex <= lastIndex);
  const learnable = Math.min(state.log.commitIndex, progress.nextIndex - 1);
  const isCommitHigher = learnable > progress.sentCommitIndex && !progress.inflight.isFull;
  if (!isSent && (progress.appendDue || isCommitHigher)) sendAppend(state, leadership, progress, false);
  progress.appendDue = false;
}

/** Sends one append from nextIndex on. Returns false if the entry before it is compacted: then a snapshot is needed. */
function sendAppend(state: RaftState, leadership: Leadership, progress: Progress, withEntries: boolean): boolean {
  const log = state.log;
  const prevIndex = indexOf(progress.nextIndex - 1);
  const prevTerm = log.termAt(prevIndex);
  if (prevTerm === undefined) {
    reached("snapshot/withheld-from-silent-member", !progress.recentActive);
    // A snapshot for a member that is offline would only keep resources in use.
    if (progress.recentActive) {
      progress.becomeSnapshot();
      leadership.snapshotsWanted.push(progress.id);
    }
    return false;
  }
  const lastIndex = withEntries ? log.lastIndex : prevIndex;
  const entries = log.slice(progress.nextIndex, lastIndex, state.config.appendBytesMax);
  const commitIndex = log.commitIndex;
  const lastSent = indexOf(prevIndex + entries.length);
  state.messages.push({
    type: "append",
    from: state.id,
    to: progress.id,
    term: state.term,
    prevIndex,
    prevTerm,
    entries,
    commitIndex,
    toIncarnation: progress.incarnation,
  });
  progress.sentCommitIndex = indexOf(Math.max(progress.sentCommitIndex, Math.min(commitIndex, lastSent)));
  if (progress.state === "replicate" && entries.length > 0) {
    progress.nextIndex = indexOf(lastSent + 1);
    let sizeBytes = 0;
    for (let position = 0; position < entries.length; position++) sizeBytes += entryBytes(entries[position] as Entry);
    progress.inflight.add(lastSent, sizeBytes);
  }
  return true;
}
