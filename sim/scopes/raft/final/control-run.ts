/*
 * Raft promises no stable leader: a leader may step down or hand over at any tick. So a rule about availability counts
 * only if the same cluster keeps its leader in a control run, in which all links and disks work.
 */
import { RuleError } from "../../steps/small-scope.ts";
import type { RaftCluster } from "../world/cluster.ts";
import { heal } from "../world/perform.ts";
import { runRounds } from "../world/rounds.ts";
import { runUntilWorking } from "./progress.ts";

/** These rules assume that the leader stays in office during their check. */
const rulesOfAvailability: readonly string[] = [
  "leader-gives-up",
  "leader-disturbed",
  "quorum-not-used",
  "transfer-failed",
  "waits-for-one-disk",
  "read-unanswered",
  "write-unanswered",
];

/** Far longer than any check. */
const controlTimeouts = 40;

export function withControlRun(cluster: RaftCluster, check: () => void): void {
  try {
    check();
  } catch (error) {
    const needsControl = error instanceof RuleError && rulesOfAvailability.includes(error.rule);
    if (!needsControl || keepsLeader(cluster)) throw error;
  }
}

function keepsLeader(cluster: RaftCluster): boolean {
  cluster.tracer?.line("control run without faults");
  heal(cluster);
  cluster.stalled = undefined;
  const leader = runUntilWorking(cluster);
  const term = leader.raft?.term;
  runRounds(cluster, controlTimeouts * cluster.config.electionTicks);
  return leader.isLeader && leader.raft?.term === term;
}
