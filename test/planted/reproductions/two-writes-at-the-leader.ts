/*
 * An entry is durable on one of three members. It must not commit when an earlier write of the leader completes.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { putOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3 });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  follower.isCutOff = true;
  leader.holdsWrites = true;
  const { raft } = leader.running;
  const { commitIndex } = raft;
  for (const key of "ab") cluster.submit(leader, putOf(key));
  cluster.finishWrite(leader);
  expect(raft.commitIndex).toBe(commitIndex + 1);
}
