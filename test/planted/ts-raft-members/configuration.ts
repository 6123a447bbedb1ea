/*
 * The voters of the cluster, and their majorities (Raft thesis, §4.3). Each node that is no voter is a learner.
 */

/** `outgoing` is empty unless the configuration is joint. */
export interface Configuration {
  readonly voters: readonly number[];
  readonly outgoing: readonly number[];
}

export const isJoint = ({ outgoing }: Configuration): boolean => outgoing.length > 0;

export const isVoter = ({ voters, outgoing }: Configuration, id: number): boolean =>
  voters.includes(id) || outgoing.includes(id);

/** Returns the highest value that a majority of each half has reached. */
export function quorumValue({ voters, outgoing }: Configuration, reachedBy: (id: number) => number): number {
  const ofHalf = (half: readonly number[]): number =>
    half.map(reachedBy).sort((a, b) => b - a)[half.length >> 1] ?? Number.POSITIVE_INFINITY;
  return Math.min(ofHalf(voters), ofHalf(outgoing));
}

/** Returns a joint configuration that leads to other voters, from a sole voter to all nodes. */
export function randomChange({ voters: outgoing }: Configuration, ids: readonly number[]): Configuration {
  for (;;) {
    const voters = ids.filter(() => Math.random() < 0.7);
    if (voters.length > 0 && voters.join() !== outgoing.join()) return { voters, outgoing };
  }
}
