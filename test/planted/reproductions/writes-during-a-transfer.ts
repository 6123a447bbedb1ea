/*
 * A follower has not acknowledged its snapshot yet, and the leader compacts its log. The follower needs no second one.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, putOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const config = { snapshotEntries: 10, snapshotCatchUpEntries: 2, catchUpBytesMax: 100_000 };
  const cluster = new TestCluster({ size: 3, config });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  const write = (): void => {
    for (let count = 0; count < 30; count++) accepted(cluster.call(leader, putOf("k", "v")));
  };
  follower.isCutOff = true;
  cluster.pass(2_000);
  write();
  follower.isCutOff = false;
  follower.holdsWrites = true;
  cluster.pass(500);
  write();
  follower.holdsWrites = false;
  while (follower.writes.length > 0) cluster.finishWrite(follower);
  cluster.pass(3_000);
  expect(follower.events.filter(({ type }) => type === "snapshotInstalled")).toHaveLength(1);
  expect(follower.running.appliedIndex).toBe(leader.running.appliedIndex);
}
