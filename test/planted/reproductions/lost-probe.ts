/*
 * A follower misses the first append of a new leader. It must catch up when it is reachable again.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { pairs, putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 5 });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  follower.isCutOff = true;
  cluster.stop(leader);
  cluster.call(cluster.elect(), putOf("k", "v"));
  follower.isCutOff = false;
  cluster.pass(1_000);
  expect(pairs(cluster.call(follower, rangeOf("k", undefined, { serializable: true })))).toEqual(["k=v"]);
}
