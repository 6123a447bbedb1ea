/*
 * Limits of streams and watches: what is refused, with which text, and that everything else continues.
 */
import { expect, test } from "vitest";
import { watchIdOf } from "../../../core/ids.ts";
import type { StreamReply } from "../../../core/request.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, putOf, watchFrom } from "../../kit/requests.ts";

function memberOf(config: ConstructorParameters<typeof TestCluster>[0]["config"] = {}): TestCluster {
  const cluster = new TestCluster({ size: 1, config });
  cluster.elect();
  return cluster;
}

const created = (replies: readonly StreamReply[]): string[] =>
  replies.flatMap((reply) =>
    reply.type === "watch" && reply.created ? [reply.canceled ? `refused: ${reply.cancelReason}` : "ok"] : [],
  );
const tooMany = "refused: etcdserver: too many requests";

test("a stream at its limit refuses another watch and continues; a cancelled watch frees its place", () => {
  const cluster = memberOf({ watchesPerStreamMax: 2 });
  const { id, stream } = cluster.openStream(cluster.leader, "watch");
  for (let number = 0; number < 3; number++) cluster.send(cluster.leader, id, watchFrom("k"));
  expect(created(stream.replies)).toEqual(["ok", "ok", tooMany]);
  cluster.send(cluster.leader, id, { type: "watchCancel", watchId: watchIdOf(0n) });
  cluster.send(cluster.leader, id, watchFrom("k"));
  expect(created(stream.replies)).toEqual(["ok", "ok", tooMany, "ok"]);
  expect(stream.ended).toBeUndefined();
});

test("a member at its limit refuses a watch on any stream; a closed stream frees its places", () => {
  const cluster = memberOf({ watchesMax: 2, streamsMax: 2 });
  const [one, two] = [cluster.openStream(cluster.leader, "watch"), cluster.openStream(cluster.leader, "watch")];
  for (const { id } of [one, one, two]) cluster.send(cluster.leader, id, watchFrom("k"));
  expect([created(one.stream.replies), created(two.stream.replies)]).toEqual([["ok", "ok"], [tooMany]]);
  expect(cluster.openStream(cluster.leader, "watch").stream.ended).toBe("tooManyRequests");
  cluster.close(cluster.leader, one.id);
  const three = cluster.openStream(cluster.leader, "watch");
  cluster.send(cluster.leader, three.id, watchFrom("k"));
  expect(created(three.stream.replies)).toEqual(["ok"]);
});

test("five thousand watches of one stream each receive every change once and in order, even after falling behind", () => {
  const watches = 5_000;
  const cluster = memberOf();
  const { id, stream } = cluster.openStream(cluster.leader, "watch");
  for (let number = 0; number < watches; number++) cluster.send(cluster.leader, id, watchFrom("k"));
  for (let round = 0; round < 4; round++) accepted(cluster.call(cluster.leader, putOf("k", `${round}`)));
  cluster.pass(3_000);
  const seen = new Map<bigint, number[]>();
  for (const reply of stream.replies) {
    if (reply.type !== "watch") continue;
    const revisions = seen.get(reply.watchId) ?? [];
    seen.set(reply.watchId, revisions);
    for (const event of reply.events) revisions.push(event.keyValue.modRevision);
  }
  expect(seen.size).toBe(watches);
  expect([...seen.values()].filter((revisions) => revisions.join() !== "2,3,4,5")).toEqual([]);
});
