/*
 * The final check of a run that has reached a limit of recovery. If the cluster works, each member of another history must
 * have stopped. It must work if nothing was lost in the end.
 */

import { RuleError } from "../../steps/small-scope.ts";
import { Blocked, fail } from "../failure.ts";
import { isListed } from "../member/configuration.ts";
import type { Member } from "../member/member.ts";
import { holdsInLog, isOneHistory } from "../rules/ledger.ts";
import { UndetectedLoss } from "../rules/limits.ts";
import type { RaftCluster } from "../world/cluster.ts";
import { runRounds, settle } from "../world/rounds.ts";

/** In election timeouts: how long the check runs at most, and how long a leader must work. */
const timeoutsMax = 100;
const workingTimeouts = 6;

export function checkOneHistory(cluster: RaftCluster): void {
  const { members, config, history } = cluster;
  let hasWorked = false;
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
    hasWorked ||= leader !== undefined;
    working = { leader, rounds: leader === working.leader ? working.rounds + 1 : 0 };
    if (leader !== undefined && working.rounds > workingTimeouts * config.electionTicks) {
      checkFollowers(members, leader);
      return;
    }
  }
  if (!(history.limit instanceof UndetectedLoss) || history.ledger.hasLostWrite) return;
  const [voters, others] = [members.slice(0, cluster.setup.voters), members.slice(cluster.setup.voters)];
  const isWhole = voters.every(({ raft }) => raft?.recoveryStatus === "normal");
  // A learner cannot lead, and no voter may lead without the committed entries that the learner has reported.
  const isOnlyOnLearner = others.some(({ state }) => !voters.some((voter) => holdsInLog(voter, state)));
  if (isWhole && !isOnlyOnLearner && !cluster.hasChangeRequests && !hasWorked)
    throw new RuleError("no-progress", "no leader commits a write after a loss of state that has cost no write");
  if (!hasWorked) history.limit = new Blocked("no leader works after a loss of state that no member has noticed");
}

function checkFollowers(members: readonly Member[], leader: Member): void {
  const { configuration } = leader.state;
  for (const member of members) {
    const { raft, state } = member;
    // A leader without check-quorum never notices that it has lost its majority. Sole voters have rules of their own.
    if (raft === undefined || member.isLeader || raft.recoveryStatus !== "normal") continue;
    // A member stops only for a majority of the voters that it knows.
    if (state.configuration.voters.join() !== configuration.voters.join() || configuration.voters.length === 1)
      continue;
    if (isListed(configuration, member.id) && !isOneHistory(state, leader.state))
      fail("two-histories", member, `keeps running, although ${leader.name} leads another history`);
  }
}
