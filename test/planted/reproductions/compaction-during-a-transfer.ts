/*
 * The leader compacts its log beyond a snapshot that a follower has not acknowledged yet. The follower receives
 * another snapshot.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, pairs, putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3, config: { snapshotEntries: 10, snapshotCatchUpEntries: 2 } });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  const write = (value: string): void => {
    for (let count = 0; count < 30; count++) accepted(cluster.call(leader, putOf("k", value)));
  };
  cluster.pass(500);
  follower.isCutOff = true;
  write("old");
  follower.isCutOff = false;
  follower.holdsWrites = true;
  cluster.pass(200);
  expect(follower.events.map(({ type }) => type)).toContain("snapshotInstalled");
  write("new");
  follower.holdsWrites = false;
  while (follower.writes.length > 0) cluster.finishWrite(follower);
  cluster.pass(3_000);
  expect(pairs(cluster.call(follower, rangeOf("k", undefined, { serializable: true })))).toEqual(["k=new"]);
}
