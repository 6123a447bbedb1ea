/*
 * A physical compaction is answered once the history is removed.
 */
import { expect } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, putOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 1 });
  const leader = cluster.elect();
  accepted(cluster.call(leader, putOf("k")));
  const requestId = cluster.submit(leader, { type: "compact", revision: 2, physical: true });
  cluster.pass(500);
  expect(cluster.reply(leader, requestId)).toMatchObject({ ok: true });
}
