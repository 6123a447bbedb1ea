/*
 * Shortens the first election of a new cluster (--initial-election-tick-advance). No leader exists that the election
 * timeout could protect, so the voter with the lowest id gets extra ticks until it campaigns. The others keep their
 * timeout, which avoids a split vote. A member that has seen a term never gets extra ticks: it may have promised a
 * leader not to vote. The exception is a sole voter without lease reads, which would campaign at its next tick anyway.
 */
import type { Member, MemberConfig } from "../../../core/index.ts";

const extraTickMs = 2;
/** etcd gives up after the same time. */
const giveUpMs = 5_000;

/** @returns a function that ends the extra ticks */
export function advanceTicks(options: {
  readonly member: Member;
  readonly config: Pick<MemberConfig, "soleVoterAtOnce" | "leaseReads">;
  readonly network: { readonly connected: number };
  readonly tick: () => void;
}): () => void {
  const { member, config, network, tick } = options;
  const { raft } = member;
  const { voters } = raft.configuration;
  const isSoleVoter = (): boolean => {
    const { voters: incoming, outgoing } = raft.configuration;
    return !config.leaseReads && [...incoming, ...outgoing].every((id) => id === raft.id);
  };
  if (!config.soleVoterAtOnce || !voters.includes(raft.id) || (raft.term !== 0 && !isSoleVoter())) return () => {};
  const isFirst = voters.every((id) => id >= raft.id);
  const endMs = performance.now() + giveUpMs;
  const timer = setInterval(() => {
    const hasLeader = raft.leaderId !== undefined;
    if (hasLeader || performance.now() > endMs) clearInterval(timer);
    // Extra ticks would shorten the wait for answers that can reveal a lost disk.
    if (raft.recoveryStatus !== "normal") return;
    const campaigns = isSoleVoter() || (isFirst && raft.term === 0 && network.connected === voters.length - 1);
    // A member publishes itself with the first tick under a leader. Lease reads count on the length of each tick.
    if (hasLeader ? !config.leaseReads : campaigns) tick();
  }, extraTickMs);
  return () => clearInterval(timer);
}
