/*
 * A watch without an upper end receives a key that is beyond the end of another watch.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, putOf, watchFrom } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 1 });
  const member = cluster.elect();
  const { id, stream } = cluster.openStream(member, "watch");
  cluster.send(member, id, watchFrom("a", "\0"));
  cluster.send(member, id, watchFrom("b", "c"));
  accepted(cluster.call(member, putOf("k")));
  expect(stream.replies.at(-1)).toMatchObject({ watchId: 0n, events: [{ type: "put" }] });
}
