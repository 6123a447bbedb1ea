/*
 * A follower forwards a put while the leader transfers its leadership. The old leader passes the put on, and it is
 * applied once.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { NarrowLinks } from "../../kit/narrow-links.ts";
import { accepted, putOf, rangeOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3 });
  const leader = cluster.elect();
  const [follower, successor] = cluster.followers;
  if (follower === undefined || successor === undefined) throw new Error("no followers");
  cluster.pass(500);
  // The transfer waits until the successor has stored this put.
  successor.holdsWrites = true;
  accepted(cluster.call(leader, putOf("other")));
  cluster.submit(leader, { type: "moveLeader", targetId: successor.running.raft.id });
  const put = cluster.submit(follower, putOf("k"));
  // With some delay on the links, the new leader commits its first entry before the put.
  cluster.links = new NarrowLinks({ bytesPerTick: 100_000 });
  successor.holdsWrites = false;
  cluster.finishWrite(successor);
  cluster.pass(3_000);
  expect(cluster.leader).toBe(successor);
  accepted(cluster.reply(follower, put));
  const read = cluster.call(successor, rangeOf("k", undefined, { serializable: true }));
  expect(accepted(read)).toMatchObject({ keyValues: [{ version: 1 }] });
}
