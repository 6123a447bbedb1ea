/*
 * One of three watches of different ranges is cancelled. The widest one must still receive its events.
 */
import { expect } from "vitest";
import { watchIdOf } from "../../../core/ids.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { putOf, watchFrom } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 1 });
  const leader = cluster.elect();
  const { id, stream } = cluster.openStream(leader, "watch");
  for (const request of [watchFrom("a", "z"), watchFrom("b", "c"), watchFrom("d", "e")])
    cluster.send(leader, id, request);
  cluster.call(leader, putOf("x"));
  cluster.send(leader, id, { type: "watchCancel", watchId: watchIdOf(1n) });
  cluster.call(leader, putOf("x"));
  expect(stream.replies.at(-1)).toMatchObject({ watchId: 0n, events: [{ keyValue: { modRevision: 3 } }] });
}
