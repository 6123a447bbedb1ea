/*
 * Updates the progress of a follower from its replies to appends and heartbeats.
 * Source: Raft thesis §3.5.
 */

import { assert } from "../../assert.ts";
import { reached } from "../../coverage/reached.ts";
import { indexOf, type LogIndex, noIndex } from "../../ids.ts";
import type { Leadership } from "../leadership.ts";
import type { AppendAccepted, AppendRejected, HeartbeatReply, RaftMessage } from "../message.ts";
import { promiseMsOf } from "../read-lease.ts";
import type { RaftState } from "../state.ts";
import { maybeCommit } from "./commit.ts";
import type { Progress } from "./progress.ts";
import { maybeProven, releaseReads } from "./proof.ts";
import { maybeSendTimeoutNow } from "./transfer.ts";

export function impossibilityOf(
  { log, term }: RaftState,
  leadership: Leadership,
  message: RaftMessage,
): string | undefined {
  const { type } = message;
  if (type === "appendAccepted" && message.term === term && message.matchIndex > log.lastIndex)
    return "acknowledges an entry that was never sent";
  if (type === "heartbeatReply" && message.term === term && message.readRound > leadership.reads.lastRound)
    return "confirms a read round that never began";
  return undefined;
}

/** This incarnation of the follower counts from now on. Its earlier acknowledgements may complete a quorum. */
export function beginCounting(state: RaftState, leadership: Leadership, progress: Progress): void {
  if (progress.isCounted) return;
  progress.isCounted = true;
  maybeCommit(state, leadership);
}

export function handleAccepted(
  state: RaftState,
  leadership: Leadership,
  progress: Progress,
  message: AppendAccepted,
): void {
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
  // Appends from before the transfer may still be acknowledged. That must not begin the transfer again.
  if (progress.state === "snapshot" && progress.matchIndex >= progress.neededAfter) {
    // The log was compacted beyond the snapshot during its transfer, so the follower needs another one.
    reached("snapshot/outdated-on-arrival");
    leadership.snapshotsWanted.push(progress.id);
  }
  if (message.matchIndex > state.log.commitIndex) maybeCommit(state, leadership);
  if (leadership.transferee === progress.id) maybeSendTimeoutNow(state, progress);
}

export function handleRejected(
  state: RaftState,
  leadership: Leadership,
  progress: Progress,
  message: AppendRejected,
): void {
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

export function handleHeartbeatReply(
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
