/*
 * A follower restarts with an empty disk. The same leader must send it the entries that it had acknowledged.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { pairs, putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3 });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  cluster.call(leader, putOf("k", "v"));
  cluster.wipe(follower);
  cluster.start(follower);
  cluster.pass(2_000);
  expect(pairs(cluster.call(follower, rangeOf("k", undefined, { serializable: true })))).toEqual(["k=v"]);
}
