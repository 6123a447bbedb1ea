import { expect, test } from "vitest";
import { TestCluster } from "../../kit/cluster.ts";
import { putOf, watchFrom } from "../../kit/requests.ts";

test("a watch for one event gets small replies, and still all events", () => {
  const cluster = new TestCluster({ size: 1 });
  cluster.elect();
  for (let count = 0; count < 40; count++) cluster.call(cluster.leader, putOf("k", "v"));
  const { id, stream } = cluster.openStream(cluster.leader, "watch", false);
  cluster.send(cluster.leader, id, { ...watchFrom("k"), startRevision: 2, wantsOneEvent: true });
  cluster.pass(1_000);
  expect(stream.replies.map((reply) => reply.type === "watch" && reply.events.length)).toEqual([0, 16, 16, 8]);
});
