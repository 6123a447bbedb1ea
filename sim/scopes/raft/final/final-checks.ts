/*
 * What a cluster must do once its faults have ended: elect a leader, commit on every member, answer reads, and keep
 * working when a minority fails. A leader may step down at any tick, so no check fails for that alone (control-run.ts).
 * Source: Raft thesis §3.10 (transfer), §4.2.2 (removing a leader), §6.2 (check-quorum), §9.6 (pre-vote).
 */

import type { Random } from "../../../../core/raft-only.ts";
import { someOf, withProbability } from "../../../../scenarios/random-values.ts";
import { SimRandom } from "../../../machine/random.ts";
import { faultAt } from "../../recording/recorder.ts";
import { Blocked, fail, LimitReached } from "../failure.ts";
import { isListed, isVoter } from "../member/configuration.ts";
import type { Member } from "../member/member.ts";
import type { FinalCheck } from "../plan/setup.ts";
import type { RaftCluster } from "../world/cluster.ts";
import { partition } from "../world/perform.ts";
import { exchange, runRounds, settle } from "../world/rounds.ts";
import { withControlRun } from "./control-run.ts";
import { checkOneHistory } from "./one-history.ts";
import { checkPartialLinks } from "./partial-links.ts";
import { runUntilWorking, type Working } from "./progress.ts";

const checks = {
  transfer: checkTransfer,
  disturbance: checkPartialLinks,
  "lost-leader": checkLostLeader,
  "stalled-disk": checkStalledDisk,
  removal: checkRemoval,
};

export function runFinalCheck(cluster: RaftCluster): void {
  const { members, history, setup } = cluster;
  const { finalCheck } = setup;
  if (finalCheck === "none") return;
  cluster.tracer?.line(`the faults end; final check: ${finalCheck}`, faultAt("healAll"));
  cluster.network.heal();
  cluster.stalled = undefined;
  for (const member of members) member.plannedCrash = undefined;
  try {
    if (history.limit === undefined) checkProgress(cluster, finalCheck);
  } catch (error) {
    // A member that starts or finishes its check here can still reach a limit.
    if (!(error instanceof LimitReached)) throw error;
    history.limit ??= error;
  }
  if (history.limit !== undefined && !(history.limit instanceof Blocked)) checkOneHistory(cluster);
}

function checkProgress(cluster: RaftCluster, finalCheck: Exclude<FinalCheck, "none">): void {
  const { members } = cluster;
  const random = new SimRandom(cluster.seed).fork("final");
  if (finalCheck === "minority-down") {
    // After a membership change or a loss of state, a particular member may be needed.
    if (!cluster.hasChangeRequests && members.every(({ hasLostState }) => !hasLostState))
      stopMinority(cluster, members.slice(0, cluster.setup.voters), random);
    runUntilWorking(cluster);
    return;
  }
  const leader = runUntilWorking(cluster);
  // Earlier reads and membership changes may wait for the leader's next tick.
  const { state } = leader;
  cluster.tick(leader);
  settle(cluster);
  if (!leader.isLeader || leader.raft?.lastIndex !== state.index || members.some(({ isGone }) => isGone)) return;
  const followers = members.filter(({ id }) => id !== leader.id && isVoter(leader.state.configuration, id));
  const [follower] = someOf(random, followers, 1);
  withControlRun(cluster, () => {
    if (finalCheck === "requests") checkRequests(cluster, leader);
    else if (follower !== undefined && followers.length >= 2)
      checks[finalCheck]({ cluster, leader, followers, follower, random });
  });
}

function stopMinority(cluster: RaftCluster, voters: readonly Member[], random: Random): void {
  for (const member of someOf(random, voters, (voters.length - 1) >> 1)) stop(cluster, member);
}

function stop(cluster: RaftCluster, member: Member): void {
  member.isStopped = true;
  cluster.crash(member, 0);
}

/** Every member answers its reads, and each write is committed or refused. */
function checkRequests(cluster: RaftCluster, leader: Member): void {
  const { history } = cluster;

  const members = cluster.members.filter(({ id }) => isListed(leader.state.configuration, id));
  for (const member of members) {
    const { reads } = history.of(member.id);
    if (member !== leader) {
      cluster.read(member);
      cluster.network.inFlight = [];
    }
    // A follower repeats the reads whose request to the leader was lost. A leader has lost none.
    for (const readContext of member === leader ? [] : [...reads.keys()]) {
      cluster.request(member, { type: "read", readContext });
      settle(cluster);
    }
    const isAccepted = cluster.read(member);
    settle(cluster);
    if (!isAccepted || reads.size > 0)
      fail("read-unanswered", member, "does not answer a read in a cluster that works");
  }
  const commands = members.flatMap((member) => cluster.write(member, { commands: 2, sizeBytes: 30 }) ?? []);
  settle(cluster);
  const lost = commands.find(
    (command) => !history.committedCommands.has(command) && !history.droppedCommands.has(command),
  );
  if (lost !== undefined) fail("write-unanswered", leader, `neither commits nor refuses command ${lost}`);
}

function checkTransfer({ cluster, leader, follower }: Working): void {
  cluster.write(leader);
  cluster.request(leader, { type: "transfer", to: follower.id });
  settle(cluster);
  if (!follower.isLeader)
    fail("transfer-failed", follower, `does not take over from ${leader.name} in a cluster that works`);
}

/**
 * A leader whose links fail in one or both directions is replaced. With check-quorum it also steps down. Clients keep
 * sending it reads and writes meanwhile.
 */
function checkLostLeader({ cluster, leader, follower, random }: Working): void {
  const { checkQuorum, electionTicks, preVote } = cluster.config;
  const isHeard = preVote && withProbability(random, 50);
  // Learners stay connected to the leader: they do not count towards its quorum.
  const cutOff = cluster.members.filter(
    ({ id }) => id === leader.id || leader.state.configuration.learners.includes(id),
  );
  if (isHeard) {
    for (const other of cluster.members) cluster.network.cut(other, leader);
    // At least one voter does not hear the leader, so that it can campaign.
    cluster.network.cut(leader, follower);
  } else partition(cluster, cutOff);
  for (const endTick = leader.ticks + 2 * electionTicks; leader.ticks <= endTick && leader.isLeader;) {
    runRounds(cluster, 1);
    cluster.read(leader);
    // Without check-quorum, a leader that can only send keeps the member with the longest log as its follower forever.
    if ((checkQuorum || !isHeard) && withProbability(random, 50)) cluster.write(leader);
  }
  if (checkQuorum && leader.isLeader)
    fail("leader-without-quorum", leader, "still leads after two election timeouts without a quorum");
  runUntilWorking(cluster, cutOff);
  cluster.network.heal();
  runUntilWorking(cluster);
}

/** The others continue to commit while the disk of the leader or of one follower hangs. */
function checkStalledDisk({ cluster, leader, follower, random }: Working): void {
  const stalled = withProbability(random, 50) ? leader : follower;
  cluster.stalled = stalled;
  const command = cluster.write(leader);
  settle(cluster);
  if (command === undefined || cluster.history.committedCommands.has(command)) return;
  fail("waits-for-one-disk", leader, `does not commit while the disk of ${stalled.name} hangs`);
}

/** A leader removes itself while a minority of the remaining voters is down. Its first messages after that are lost. */
function checkRemoval({ cluster, leader, followers, random }: Working): void {
  stopMinority(cluster, followers, random);
  cluster.request(leader, { type: "change", changes: [{ change: "remove", member: leader.name }] });
  while (leader.isLeader) if (!exchange(cluster)) return;
  // The leader repeats its request to one voter in each tick, and needs enough ticks to reach two of them.
  if (cluster.config.electionTicks > 3) cluster.network.inFlight = [];
  // A removed member stops after an election timeout.
  runRounds(cluster, cluster.config.electionTicks + 1);
  stop(cluster, leader);
  runUntilWorking(cluster);
}
