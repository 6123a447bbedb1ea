/*
 * The final check of a run that has reached a limit of recovery. Such a cluster may be blocked. If it works, each member
 * of another history must have stopped.
 */

import { fail } from "../failure.ts";
import { isListed, isSoleVoter } from "../member/configuration.ts";
import type { Member } from "../member/member.ts";
import { isOneHistory } from "../rules/ledger.ts";
import type { RaftCluster } from "../world/cluster.ts";
import { runRounds, settle } from "../world/rounds.ts";

/** In election timeouts: how long the check runs at most, and how long a leader must work. */
const timeoutsMax = 30;
const workingTimeouts = 6;

export function checkOneHistory(cluster: RaftCluster): void {
  const { members, config } = cluster;
  let working = { leader: cluster.leader, rounds: 0 };
  for (let round = 0; round < timeoutsMax * config.electionTicks; round++) {
    for (const member of members) if (!member.hasDiverged) cluster.start(member);
    runRounds(cluster, 1);
    const before = members.map(({ state }) => state);
    for (const member of members) {
      if (member.isLeader) cluster.write(member);
      cluster.read(member);
    }
    settle(cluster);
    const leader = members.find(({ isLeader, state, slot }) => isLeader && state !== before[slot]);
    working = { leader, rounds: leader === working.leader ? working.rounds + 1 : 0 };
    if (leader !== undefined && working.rounds > workingTimeouts * config.electionTicks) {
      checkFollowers(members, leader);
      return;
    }
  }
}

function checkFollowers(members: readonly Member[], leader: Member): void {
  const { configuration } = leader.state;
  for (const member of members) {
    const { raft, state } = member;
    // A leader without check-quorum never notices that it has lost its majority. Sole voters have rules of their own.
    if (raft === undefined || member.isLeader || raft.recoveryStatus !== "normal") continue;
    if ([configuration, state.configuration].some((each) => each.voters.some((id) => isSoleVoter(each, id)))) continue;
    if (isListed(configuration, member.id) && !isOneHistory(state, leader.state))
      fail("two-histories", member, `keeps running, although ${leader.name} leads another history`);
  }
}
