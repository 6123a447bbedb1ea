/*
 * A watch that starts at the current revision receives the events of that revision.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, putOf, watchFrom } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 1 });
  const leader = cluster.elect();
  accepted(cluster.call(leader, putOf("k")));
  const { id, stream } = cluster.openStream(leader, "watch");
  cluster.send(leader, id, watchFrom("k", undefined, 2));
  cluster.pass(500);
  const events = stream.replies.flatMap((reply) => (reply.type === "watch" ? reply.events : []));
  expect(events.map(({ keyValue }) => keyValue.modRevision)).toEqual([2]);
}
