/*
 * A follower catches up by a snapshot. Its watch receives exactly the changes from its start revision on.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { putOf, watchFrom } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 3, config: { snapshotEntries: 4, snapshotCatchUpEntries: 1 } });
  const leader = cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  const { id, stream } = cluster.openStream(follower, "watch");
  cluster.send(follower, id, watchFrom("k", undefined, 9));
  follower.isCutOff = true;
  for (let count = 0; count < 10; count++) cluster.call(leader, putOf("k"));
  follower.isCutOff = false;
  cluster.pass(1_000);
  expect(follower.events.map(({ type }) => type)).toContain("snapshotInstalled");
  const events = stream.replies.flatMap((reply) => (reply.type === "watch" ? reply.events : []));
  expect(events.map(({ keyValue }) => keyValue.modRevision)).toEqual([9, 10, 11]);
}
