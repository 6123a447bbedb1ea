/*
 * A leader stays in office, and commits, as long as it exchanges messages with a quorum. Any other link may fail in any
 * direction. For example, n3 no longer hears the leader n1 but still reaches n2: n2 must not help n3 to depose n1.
 * Source: Raft thesis §4.2.3, §6.2, §9.6.
 */

import { oneOf, someOf, withProbability } from "../../../../scenarios/random-values.ts";
import { fail } from "../failure.ts";
import type { Member } from "../member/member.ts";
import type { RaftCluster } from "../world/cluster.ts";
import { cut, heal } from "../world/perform.ts";
import { settle, tickAll } from "../world/rounds.ts";
import type { Working } from "./progress.ts";

/** Each pattern of links lasts long enough for a campaign and for two checks of the quorum. */
const patterns = 2;
const timeoutsPerPattern = 3;

export function checkPartialLinks(working: Working): void {
  const { cluster, leader, followers, random } = working;
  const { preVote, checkQuorum, electionTicks } = cluster.config;
  // Without these settings, any member that hears no leader deposes it.
  if (!preVote || !checkQuorum) return;
  for (let pattern = 0; pattern < patterns; pattern++) {
    const quorum = someOf(random, followers, (followers.length + 1) >> 1);
    const situation = `while it exchanges messages with ${quorum.map(({ name }) => name).join(" and ")}`;
    cutOtherLinks(working, quorum);
    // Without a write, the logs of the other members stay good enough to win an election.
    const command = withProbability(random, 40) ? cluster.write(leader) : undefined;
    checkStaysInOffice(cluster, leader, timeoutsPerPattern * electionTicks, situation);
    if (command !== undefined && !cluster.history.committedCommands.has(command))
      fail("quorum-not-used", leader, `does not commit command ${command} ${situation}`);
  }
  heal(cluster);
  checkStaysInOffice(cluster, leader, electionTicks, "when all links work again");
}

/** Replaces the cuts by random ones that spare the links between the leader and its quorum. */
function cutOtherLinks({ cluster, leader, random }: Working, quorum: readonly Member[]): void {
  heal(cluster);
  const percentAtLeader = oneOf(random, [50, 100]);
  const percentElsewhere = oneOf(random, [0, 30, 60]);
  for (const from of cluster.members) {
    for (const to of cluster.members) {
      const peer = from === leader ? to : to === leader ? from : undefined;
      if (from === to || (peer !== undefined && quorum.includes(peer))) continue;
      if (withProbability(random, peer === undefined ? percentElsewhere : percentAtLeader)) cut(cluster, from, to);
    }
  }
}

function checkStaysInOffice(cluster: RaftCluster, leader: Member, rounds: number, situation: string): void {
  const term = leader.raft?.term;
  // With drifting clocks, deliver messages after each tick. If they waited for the end of a round, a fast follower
  // could tick three times between two heartbeats, which may be its whole election timeout.
  const { clocks } = cluster.setup;
  for (let turn = 0; turn < (clocks ? rounds * cluster.members.length : rounds); turn++) {
    if (clocks) cluster.tick(cluster.clocks.next);
    else tickAll(cluster);
    if (!leader.isLeader) fail("leader-gives-up", leader, `steps down in term ${term} ${situation}`);
    settle(cluster);
    if (leader.raft?.term !== term) fail("leader-disturbed", leader, `loses its term ${term} ${situation}`);
  }
}
