/*
 * A follower catches up from a snapshot that contains a value larger than a chunk.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { NarrowLinks } from "../../kit/narrow-links.ts";
import { accepted, pairs, putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({
    size: 3,
    config: { snapshotEntries: 10, snapshotCatchUpEntries: 2, snapshotChunkBytes: 1_024 },
  });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  const value = "x".repeat(2_000);
  follower.isCutOff = true;
  accepted(cluster.call(leader, putOf("k", value)));
  for (let count = 0; count < 30; count++) accepted(cluster.call(leader, putOf("other")));
  follower.isCutOff = false;
  cluster.links = new NarrowLinks({ bytesPerTick: 100_000 });
  cluster.pass(3_000);
  expect(pairs(cluster.call(follower, rangeOf("k", undefined, { serializable: true })))).toEqual([`k=${value}`]);
}
