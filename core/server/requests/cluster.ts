/*
 * The Cluster service before the log: answers from the replicated member list, and checks of requested membership
 * changes. These checks prevent an operator from leaving the cluster with too few voters. They depend on which members
 * have started and are connected at this moment, so they are not part of the replicated state. Rules that must always
 * hold are checked again when the change is applied (core/apply/membership.ts).
 * Source: etcd v3 API, Cluster, MemberAdd to MemberPromote.
 */

import type { StateMachine } from "../../apply/state-machine.ts";
import type { RefusalName } from "../../errors.ts";
import type { MemberId } from "../../ids.ts";
import { majorityOf } from "../../raft/quorum.ts";
import type { ProgressView, Raft } from "../../raft/raft.ts";
import type { Answer, MemberAddRequest, MemberReconfigureRequest, MemberRecord } from "../../request.ts";
import type { PeerLinks } from "../peer-links.ts";

export function clusterAnswer(machine: StateMachine): Extract<Answer, { type: "memberList" }> {
  return { type: "memberList", members: machine.membership.records };
}

/** The member list and this member's connections. */
export interface ClusterState {
  readonly selfId: MemberId;
  readonly records: readonly MemberRecord[];
  readonly links: PeerLinks;
  readonly nowMs: number;
}

/** Requires enough started voters for the new majority, and enough voters with a stable connection. */
export function refusalOfAdd(request: MemberAddRequest, state: ClusterState): RefusalName | undefined {
  const voters = votersOf(state.records);
  const started = voters.filter(isStarted).length;
  const after = voters.length + 1;
  // A cluster of one must be able to grow to two, although the second member has not started yet.
  const isFirstGrowth = started === 1 && after === 2;
  if (!request.isLearner && !isFirstGrowth && started < majorityOf(after)) return "notEnoughStarted";
  return voters.length > 1 && stableVoters(state) < majorityOf(after) ? "unhealthy" : undefined;
}

/**
 * A learner can always be removed, and so can a voter without a connection. Otherwise the remaining voters must form a
 * majority.
 */
export function refusalOfRemove(memberId: MemberId, state: ClusterState): RefusalName | undefined {
  const { records, links, selfId } = state;
  if (records.some((record) => record.memberId === memberId && record.isLearner)) return undefined;
  const voters = votersOf(records);
  const rest = voters.filter((record) => record.memberId !== memberId);
  if (rest.filter(isStarted).length < majorityOf(rest.length)) return "notEnoughStarted";
  if (memberId !== selfId && links.connectedSince(memberId) === undefined) return undefined;
  return stableVoters(state) - 1 < majorityOf(voters.length - 1) ? "unhealthy" : undefined;
}

/** The leader's view of its followers. */
interface Followers {
  readonly raft: Raft;
  readonly links: PeerLinks;
}

/**
 * Checks the promotion of a learner at the leader. The learner itself counts as started, because it has received the
 * log.
 *
 * @param isStrict also require a majority of started voters
 */
export function refusalOfPromote(
  memberId: MemberId,
  state: Followers & { readonly records: readonly MemberRecord[]; readonly isStrict: boolean },
): RefusalName | undefined {
  const { raft, records, isStrict } = state;
  if (memberId !== raft.id) {
    const progress = raft.progressOf(memberId);
    if (progress === undefined) return "memberNotFound";
    if (!isInSync(memberId, progress, state)) return "learnerNotReady";
  }
  const voters = votersOf(records);
  const started = voters.filter(isStarted).length + 1;
  return isStrict && started < majorityOf(voters.length + 1) ? "notEnoughStarted" : undefined;
}

/** Checks at the leader that every learner which the change promotes has caught up. */
export function refusalOfPromotions(
  { promote }: MemberReconfigureRequest,
  followers: Followers,
): RefusalName | undefined {
  for (const memberId of promote) {
    const progress = followers.raft.progressOf(memberId);
    if (progress !== undefined && !isInSync(memberId, progress, followers)) return "learnerNotReady";
  }
  return undefined;
}

/**
 * In a short log, a single entry in flight is a large share, so a learner that receives each entry as it is appended
 * also counts as synced. A disconnected learner does not, although the leader still sends entries to it: as a voter it
 * could cost the cluster its majority.
 */
function isInSync(memberId: MemberId, progress: ProgressView, { raft, links }: Followers): boolean {
  const { state, matchIndex } = progress;
  if (matchIndex >= raft.stableIndex * syncedShare) return true;
  return state === "replicate" && !links.isLost(memberId) && raft.stableIndex - matchIndex <= inFlightEntriesMax;
}

/**
 * During the change both majorities decide, so each needs enough voters that have started and have a stable connection.
 */
export function refusalOfReconfigure(request: MemberReconfigureRequest, state: ClusterState): RefusalName | undefined {
  const { records } = state;
  const { remove, promote, demote, add } = request;
  const staying = records.filter(({ memberId, isLearner }) => {
    if (remove.includes(memberId) || demote.includes(memberId)) return false;
    return !isLearner || promote.includes(memberId);
  });
  const after = staying.length + add.filter(({ isLearner }) => !isLearner).length;
  if (staying.filter(isStarted).length < majorityOf(after)) return "notEnoughStarted";
  const stable = (list: readonly MemberRecord[]): number => list.filter((record) => isStable(record, state)).length;
  const voters = votersOf(records);
  return stable(staying) < majorityOf(after) || stable(voters) < majorityOf(voters.length) ? "unhealthy" : undefined;
}

/** Share of the leader's log that a learner must hold before it can become a voter. */
const syncedShare = 0.9;
/** Number of entries in flight that a synced learner may lack. */
const inFlightEntriesMax = 10;
/** Age from which a connection counts as stable. */
const stableMs = 5_000;

const votersOf = (records: readonly MemberRecord[]): readonly MemberRecord[] =>
  records.filter((record) => !record.isLearner);
const isStarted = (record: MemberRecord): boolean => record.name !== "";

/** Number of voters with a stable connection, including this member. */
function stableVoters(state: ClusterState): number {
  return votersOf(state.records).filter((record) => isStable(record, state)).length;
}

function isStable({ memberId }: MemberRecord, { selfId, links, nowMs }: ClusterState): boolean {
  const sinceMs = memberId === selfId ? Number.NEGATIVE_INFINITY : links.connectedSince(memberId);
  return sinceMs !== undefined && nowMs - sinceMs > stableMs;
}
