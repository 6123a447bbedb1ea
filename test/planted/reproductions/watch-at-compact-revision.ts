/*
 * A watch may start at the compact revision, and receives the events of that revision.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { putOf, watchFrom } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 1 });
  const leader = cluster.elect();
  const { id, stream } = cluster.openStream(leader, "watch");
  for (const value of "12") cluster.call(leader, putOf("k", value));
  cluster.call(leader, { type: "compact", revision: 3, physical: false });
  cluster.send(leader, id, watchFrom("k", undefined, 3));
  cluster.pass(500);
  expect(stream.replies.at(-1)).toMatchObject({ events: [{ keyValue: { modRevision: 3 } }] });
}
