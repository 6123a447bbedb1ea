/*
 * A client cancels a watch that a compaction has ended, and watches again on the same stream. Its progress request is
 * answered.
 */
import { expect } from "vitest";
import { watchIdOf } from "../../../core/ids.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, putOf, watchFrom } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 1 });
  const member = cluster.elect();
  for (const value of "123") accepted(cluster.call(member, putOf("k", value)));
  accepted(cluster.call(member, { type: "compact", revision: 4, physical: false }));
  const { id, stream } = cluster.openStream(member, "watch");
  cluster.send(member, id, watchFrom("k", undefined, 2));
  cluster.pass(500);
  expect(stream.replies.at(-1)).toMatchObject({ canceled: true, compactRevision: 4 });
  cluster.send(member, id, { type: "watchCancel", watchId: watchIdOf(0n) });
  cluster.send(member, id, watchFrom("k"));
  cluster.send(member, id, { type: "watchProgress" });
  cluster.pass(500);
  expect(stream.replies.at(-1)).toMatchObject({ watchId: -1n, header: { revision: 4 } });
}
