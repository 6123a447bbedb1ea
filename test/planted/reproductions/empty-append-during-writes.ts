/*
 * An empty append reaches a follower with two writes in progress. The reply covers both, so it must wait for both.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { putOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 2 });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  cluster.pass(1_000);
  follower.holdsWrites = true;
  cluster.submit(leader, putOf("a"));
  const second = cluster.submit(leader, putOf("b"));
  cluster.pass(200);
  cluster.finishWrite(follower);
  expect(cluster.reply(leader, second)).toBeUndefined();
  cluster.finishWrite(follower);
  expect(cluster.reply(leader, second)).toMatchObject({ ok: true });
}
