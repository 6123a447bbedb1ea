/*
 * All appends of a full window are lost. The follower catches up once it answers heartbeats again.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, pairs, putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3, config: { appendsInFlightMax: 2 } });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  cluster.pass(500);
  follower.isCutOff = true;
  for (const value of "123") accepted(cluster.call(leader, putOf("k", value)));
  follower.isCutOff = false;
  cluster.pass(3_000);
  expect(pairs(cluster.call(follower, rangeOf("k", undefined, { serializable: true })))).toEqual(["k=3"]);
}
