/*
 * A read-only transaction with a linearizable range sees all acknowledged writes, even if its other branch is empty.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, putOf, rangeOf, txnOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3 });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  accepted(cluster.call(leader, putOf("k", "old")));
  follower.isCutOff = true;
  accepted(cluster.call(leader, putOf("k", "new")));
  follower.isCutOff = false;
  const read = cluster.submit(follower, txnOf({ success: [rangeOf("k")] }));
  cluster.pass(300);
  expect(accepted(cluster.reply(follower, read))).toMatchObject({
    responses: [{ answer: { keyValues: [{ version: 2 }] } }],
  });
}
