/*
 * A follower falls behind the log of the same leader twice. It must install a snapshot each time.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { pairs, putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3, config: { snapshotEntries: 4, snapshotCatchUpEntries: 1 } });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  for (const value of "12") {
    follower.isCutOff = true;
    for (const key of "abcdefghij") cluster.call(leader, putOf(key, value));
    follower.isCutOff = false;
    cluster.pass(1_000);
    expect(pairs(cluster.call(follower, rangeOf("j", undefined, { serializable: true })))).toEqual([`j=${value}`]);
  }
}
