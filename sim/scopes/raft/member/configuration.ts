/*
 * Member ids and questions about configurations. The rules count quorums with these functions and not with those of core,
 * so that a bug there cannot hide itself.
 */

import { type Configuration, type MemberId, memberIdOf } from "../../../../core/raft-only.ts";

/** Member n1 has slot 0 and id 1. */
export const idOfSlot = (slot: number): MemberId => memberIdOf(BigInt(slot + 1));
export const slotOfId = (id: MemberId): number => Number(id) - 1;
export const slotOfName = (name: string): number => name.charCodeAt(1) - "1".charCodeAt(0);

/** For bigints, this is faster than `includes`. */
const contains = (ids: readonly MemberId[], id: MemberId): boolean => ids.some((other) => other === id);

export const isVoter = ({ voters, outgoing }: Configuration, id: MemberId): boolean =>
  contains(voters, id) || contains(outgoing, id);

export const isListed = (configuration: Configuration, id: MemberId): boolean =>
  isVoter(configuration, id) || contains(configuration.learners, id);

export const isSoleVoter = ({ voters, outgoing }: Configuration, id: MemberId): boolean =>
  voters.length === 1 && outgoing.length === 0 && voters[0] === id;

/** Whether the condition holds for a majority of the voters; in a joint configuration, of both halves. */
export const hasQuorum = ({ voters, outgoing }: Configuration, counts: (id: MemberId) => boolean): boolean =>
  hasMajority(voters, counts) && (outgoing.length === 0 || hasMajority(outgoing, counts));

export function hasMajority(ids: readonly MemberId[], counts: (id: MemberId) => boolean): boolean {
  let count = 0;
  for (const id of ids) if (counts(id)) count += 1;
  return 2 * count > ids.length;
}

/** The lists of voters in which that member votes. */
export const halvesWith = ({ voters, outgoing }: Configuration, id: MemberId): (readonly MemberId[])[] =>
  [voters, outgoing].filter((half) => half.includes(id));
