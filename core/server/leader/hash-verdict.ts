/*
 * Decides which members are wrong when members that should hold the same data do not. Each sample is a list of named
 * facts, and all members that state a fact must state the same value. The strict majority of all members is right. If
 * all members have answered and no value has a majority, at least one is wrong, but it is unknown which.
 */
import { compareIds, type LogIndex, type MemberId, memberIdOf } from "../../ids.ts";
import type { CompactionHash } from "../../mvcc/hash.ts";

/** What one member reports about its data. */
export interface HashSample {
  readonly memberId: MemberId;
  readonly appliedIndex: LogIndex;
  readonly currentRevision: number;
  /** −1 when never compacted. */
  readonly compactRevision: number;
  /** Hash of the requested revision; undefined if that revision is compacted or does not exist. */
  readonly hash: number | undefined;
  readonly compactions: readonly CompactionHash[];
}

/** Stands for a wrong member that cannot be identified; also the member of the alarm that is then raised. */
export const unknownMember: MemberId = memberIdOf(0n);

/**
 * @param revision of the requested hash; 0: none was requested
 * @param memberCount all members of the cluster, including those that have not answered
 * @returns in id order; empty when all agree, or when more answers are needed
 */
export function wrongMembers(
  samples: readonly HashSample[],
  { revision, memberCount }: { readonly revision: number; readonly memberCount: number },
): readonly MemberId[] {
  const [first] = samples;
  if (first === undefined || samples.every((sample) => statesTheSame(sample, first))) return [];
  const facts = new Map<string, Map<string, MemberId[]>>();
  for (const sample of samples) {
    for (const [name, stated] of factsOf(sample, revision)) {
      const byStatement = facts.get(name) ?? new Map<string, MemberId[]>();
      facts.set(name, byStatement);
      byStatement.set(stated, [...(byStatement.get(stated) ?? []), sample.memberId]);
    }
  }
  const wrong = new Set<MemberId>();
  for (const byStatement of facts.values()) {
    if (byStatement.size > 1) for (const memberId of outsideMajority(byStatement, memberCount)) wrong.add(memberId);
  }
  // An identified member explains the other differences.
  if (wrong.size > 1) wrong.delete(unknownMember);
  return [...wrong].sort(compareIds);
}

const statesTheSame = (a: HashSample, b: HashSample): boolean =>
  a.hash === b.hash &&
  a.currentRevision === b.currentRevision &&
  a.compactRevision === b.compactRevision &&
  a.compactions.length === b.compactions.length &&
  a.compactions.every(
    ({ revision, hash }, at) => b.compactions[at]?.revision === revision && b.compactions[at].hash === hash,
  );

function* outsideMajority(
  byStatement: ReadonlyMap<string, readonly MemberId[]>,
  memberCount: number,
): Generator<MemberId> {
  const groups = [...byStatement.values()];
  const majority = groups.find((group) => 2 * group.length > memberCount);
  if (majority !== undefined) {
    for (const group of groups) if (group !== majority) yield* group;
  } else if (groups.reduce((sum, group) => sum + group.length, 0) === memberCount) yield unknownMember;
}

function* factsOf(sample: HashSample, revision: number): Generator<readonly [string, string]> {
  const { appliedIndex, currentRevision, compactRevision, hash, compactions } = sample;
  yield [`revisions after entry ${appliedIndex}`, `${currentRevision}, compacted to ${compactRevision}`];
  if (hash !== undefined) yield [`revision ${revision} compacted to ${compactRevision}`, String(hash)];
  // The member has applied the entry that created this revision, but has no such revision.
  else if (revision > currentRevision) yield [`revision ${revision} compacted to ${compactRevision}`, "absent"];
  for (const compaction of compactions) yield [`compaction to ${compaction.revision}`, String(compaction.hash)];
}
