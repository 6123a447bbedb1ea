/*
 * Waits until a cluster without new faults works again.
 */

import type { Random } from "../../../../core/raft-only.ts";
import { RuleError } from "../../steps/small-scope.ts";
import { isListed } from "../member/configuration.ts";
import type { Member } from "../member/member.ts";
import { checkRecoveryIsPossible } from "../rules/limits.ts";
import type { RaftCluster } from "../world/cluster.ts";
import { runRounds, settle } from "../world/rounds.ts";

/** A cluster that works, with at least three voters. */
export interface Working {
  readonly cluster: RaftCluster;
  readonly leader: Member;
  /** The other voters, and a random one of them. */
  readonly followers: readonly Member[];
  readonly follower: Member;
  readonly random: Random;
}

/** Elections with equal timeouts may fail many times in a row. */
const roundsMax = 600;

/**
 * Runs rounds until a leader has committed a new command, and all members of its configuration have applied it.
 *
 * @param cutOff members that need not take part
 * @returns the leader
 */
export function runUntilWorking(cluster: RaftCluster, cutOff: readonly Member[] = []): Member {
  const { members, history } = cluster;
  const commandsBefore = history.committedCommands.size;
  for (let round = 0; round < roundsMax; round++) {
    for (const member of members) if (!member.hasDiverged) cluster.start(member);
    if (cluster.setup.recovery && round % 10 === 3) reconnect(cluster);
    runRounds(cluster, 1);
    if (history.limit !== undefined) throw history.limit;
    const { leader } = cluster;
    if (round % 20 === 19) checkRecoveryIsPossible(members, history);
    if (leader === undefined || cutOff.includes(leader)) continue;
    // A restored sole voter gets a snapshot only once the cluster has more entries.
    if (history.committedCommands.size === commandsBefore || round % 10 === 9) {
      cluster.write(leader);
      settle(cluster);
    }
    const { configuration } = leader.state;
    const isDone = (member: Member): boolean =>
      member.isGone || cutOff.includes(member) || !isListed(configuration, member.id) || follows(member, leader);
    if (
      leader.isLeader &&
      leader.raft?.holdsProposals === false &&
      history.committedCommands.size > commandsBefore &&
      configuration.outgoing.length === 0 &&
      members.every(isDone)
    )
      return leader;
  }
  const states = members.flatMap(({ name, raft }) =>
    raft === undefined
      ? []
      : `${name} is ${raft.recoveryStatus === "normal" ? raft.role : raft.recoveryStatus} at index ${raft.appliedIndex}`,
  );
  throw new RuleError(
    "no-progress",
    `no write has reached all members in ${roundsMax} ticks without a fault: ${states.join(", ")}`,
  );
}

const follows = ({ raft, ownHistory }: Member, leader: Member): boolean =>
  raft?.recoveryStatus === "normal" &&
  ownHistory === undefined &&
  raft.leaderId === leader.id &&
  raft.appliedIndex === leader.raft?.lastIndex;

/** Members with an outdated configuration learn of the others through their connections. */
function reconnect(cluster: RaftCluster): void {
  for (const member of cluster.members) {
    if (member.raft?.recoveryStatus === "normal" && member.ownHistory === undefined) continue;
    for (const other of cluster.members) {
      if (other !== member && other.process !== undefined) cluster.request(member, { type: "connect", to: other.id });
    }
  }
}
