/*
 * A compaction at the revision of a deletion leaves only the tombstone. After a restart, a watch from that revision
 * still receives the deletion.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, deleteOf, putOf, watchFrom } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 1 });
  const member = cluster.elect();
  accepted(cluster.call(member, putOf("k")));
  accepted(cluster.call(member, deleteOf("k")));
  accepted(cluster.call(member, { type: "compact", revision: 3, physical: false }));
  cluster.pass(1_000);
  cluster.stop(member);
  cluster.start(member);
  cluster.elect();
  const { id, stream } = cluster.openStream(member, "watch");
  cluster.send(member, id, watchFrom("k", undefined, 3));
  cluster.pass(1_000);
  expect(stream.replies).toMatchObject([{ created: true }, { events: [{ type: "delete" }] }]);
}
