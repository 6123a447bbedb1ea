/*
 * Writes at a follower succeed after its connection to the leader was interrupted, and after its restart.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { putOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3 });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  for (const connected of [true, false, true]) cluster.reportLink(follower, leader.running.raft.id, connected);
  for (let count = 0; count < 5; count++) expect(cluster.call(follower, putOf("k")).ok).toBe(true);
  cluster.stop(follower);
  cluster.start(follower);
  cluster.elect();
  expect(cluster.call(follower, putOf("k")).ok).toBe(true);
}
