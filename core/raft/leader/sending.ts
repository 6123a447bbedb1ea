/*
 * Creates the leader's appends and heartbeats when a Ready is taken. The other files only mark what is due, so that all
 * proposals, acknowledgements and commits since the last Ready share the same messages.
 * Source: Raft thesis §3.5, §10.2.2.
 */

import { unreachable } from "../../assert.ts";
import { reached } from "../../coverage/reached.ts";
import { indexOf, noTerm } from "../../ids.ts";
import type { Leadership } from "../leadership.ts";
import { entryBytes } from "../log.ts";
import type { Entry, KnownMatch, Lineage } from "../message.ts";
import { queryAsSoleVoter } from "../recovery/sole-voter.ts";
import type { RaftState } from "../state.ts";
import type { Progress } from "./progress.ts";

/**
 * A probe with more bytes of entries is sent without them. A probe may be rejected, and it is repeated after each reply to
 * a heartbeat. On a slow link, copies of a large probe would fill the queue.
 */
const probeBytesMax = 4_096;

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
      lineage: lineageFor(state, leadership, progress),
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
  let entries = log.slice(progress.nextIndex, lastIndex, state.config.appendBytesMax);
  if (progress.state === "probe" && bytesOf(entries) > Math.min(probeBytesMax, state.config.thresholdMax)) entries = [];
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
    lineage: lineageFor(state, leadership, progress),
  });
  progress.sentCommitIndex = indexOf(Math.max(progress.sentCommitIndex, Math.min(commitIndex, lastSent)));
  if (progress.state === "replicate" && entries.length > 0) {
    progress.nextIndex = indexOf(lastSent + 1);
    progress.inflight.add(lastSent, bytesOf(entries));
  }
  return true;
}

/** A follower that has acknowledged the first entry of this term has compared all earlier terms. */
const lineageFor = ({ log }: RaftState, { startIndex, ownTerm }: Leadership, { matchIndex }: Progress): Lineage =>
  matchIndex < startIndex ? log.lineage : ownTerm;

function bytesOf(entries: readonly Entry[]): number {
  let sizeBytes = 0;
  for (let position = 0; position < entries.length; position++) sizeBytes += entryBytes(entries[position] as Entry);
  return sizeBytes;
}
