/*
 * The configuration that a member has applied: its members, its voters, and the check that it is well formed. A change takes
 * effect when it is applied, not when it is appended. core/apply/membership.ts decides which configuration may follow
 * another one. Source: Raft thesis §4.1, §4.2.1 (learners), §4.3 (joint consensus).
 */
import { assert } from "../assert.ts";
import { compareIds, type MemberId } from "../ids.ts";
import type { Configuration } from "./message.ts";

export class ClusterConfiguration {
  private readonly ownId: MemberId;
  configuration: Configuration;
  /** All members, this one included, in id order. */
  memberIds: readonly MemberId[] = [];
  /** Members whose votes count, in id order. In a joint configuration, the voters of both halves. */
  voterIds: readonly MemberId[] = [];
  isVoter = false;
  /** This member is the only voter: it wins elections and commits entries alone. */
  isSoleVoter = false;

  constructor(ownId: MemberId, configuration: Configuration) {
    this.ownId = ownId;
    this.configuration = configuration;
    this.change(configuration);
  }

  change(configuration: Configuration): void {
    assertConfiguration(configuration);
    this.configuration = configuration;
    this.memberIds = membersOf(configuration);
    this.voterIds = votersOf(configuration);
    this.isVoter = this.voterIds.includes(this.ownId);
    this.isSoleVoter = this.isVoter && this.voterIds.length === 1;
  }

  includes(id: MemberId): boolean {
    const ids = this.memberIds;
    for (let position = 0; position < ids.length; position++) if (ids[position] === id) return true;
    return false;
  }
}

/** All members of a configuration, each once, in id order. */
export function membersOf(configuration: Configuration): readonly MemberId[] {
  return unionOf(votersOf(configuration), configuration.learners);
}

/** All voters of either half, each once, in id order. */
export function votersOf(configuration: Configuration): readonly MemberId[] {
  return unionOf(configuration.voters, configuration.outgoing);
}

export function isSameConfiguration(one: Configuration, other: Configuration): boolean {
  return (
    isSameList(one.voters, other.voters) &&
    isSameList(one.outgoing, other.outgoing) &&
    isSameList(one.learners, other.learners)
  );
}

export const isSameList = <Item>(a: readonly Item[], b: readonly Item[]): boolean =>
  a.length === b.length && a.every((item, position) => item === b[position]);

/** Throws unless each list ascends without duplicates and no learner is an incoming voter. */
export function assertConfiguration(configuration: Configuration): void {
  assertAscending(configuration.voters);
  assertAscending(configuration.outgoing);
  assertAscending(configuration.learners);
  for (const learner of configuration.learners) {
    assert(!configuration.voters.includes(learner), "a learner is also a voter", learner);
  }
}

function assertAscending(ids: readonly MemberId[]): void {
  for (let position = 1; position < ids.length; position++) {
    const id = ids[position] as MemberId;
    assert((ids[position - 1] as MemberId) < id, "ids of a configuration do not ascend", id);
  }
}

/** Both lists and the result ascend without duplicates. */
function unionOf(ids: readonly MemberId[], others: readonly MemberId[]): readonly MemberId[] {
  return others.length === 0 ? ids : [...ids, ...others.filter((id) => !ids.includes(id))].sort(compareIds);
}
