/*
 * A linearizable read at a follower waits for the committed entries that the follower has not received.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, pairs, putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3 });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  accepted(cluster.call(leader, putOf("k", "old")));
  follower.isCutOff = true;
  accepted(cluster.call(leader, putOf("k", "new")));
  follower.isCutOff = false;
  const read = cluster.submit(follower, rangeOf("k"));
  cluster.pass(300);
  expect(pairs(cluster.reply(follower, read))).toEqual(["k=new"]);
}
