/*
 * A linearizable read at a follower waits for the committed entries that the follower has not received.
 */
import { expect } from "vitest";
import type { Request } from "../../../core/index.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, pairs, putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  expect(pairs(readAtLaggingFollower(rangeOf("k")))).toEqual(["k=new"]);
}

/** Returns the reply of a follower that has missed the second put of the key `k`. */
export function readAtLaggingFollower(request: Request): ReturnType<TestCluster["reply"]> {
  const cluster = new TestCluster({ size: 3 });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  accepted(cluster.call(leader, putOf("k", "old")));
  follower.isCutOff = true;
  accepted(cluster.call(leader, putOf("k", "new")));
  follower.isCutOff = false;
  const read = cluster.submit(follower, request);
  cluster.pass(300);
  return cluster.reply(follower, read);
}
