/*
 * What happens to open streams when their member loses its leader.
 */
import { expect, test } from "vitest";
import type { MemberConfig } from "../../../core/config.ts";
import { leaseIdOf } from "../../../core/ids.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { watchFrom } from "../../kit/requests.ts";

const keepAlive = { type: "leaseKeepAlive", leaseId: leaseIdOf(7n) } as const;

function withFollower(config: Partial<MemberConfig> = {}) {
  const cluster = new TestCluster({ size: 3, config });
  cluster.elect();
  const [follower] = cluster.followers;
  if (follower === undefined) throw new Error("no follower");
  return { cluster, follower };
}

test("only a watch that requires a leader ends, after three checks without one", () => {
  const { cluster, follower } = withFollower();
  const strict = cluster.openStream(follower, "watch", true);
  const patient = cluster.openStream(follower, "watch", false);
  follower.isCutOff = true;
  while (follower.running.raft.leaderId !== undefined) cluster.pass(100);
  cluster.pass(1_900);
  expect(strict.stream.ended).toBeUndefined();
  cluster.pass(1_100);
  expect(strict.stream.ended).toBe("noLeader");
  expect(patient.stream.ended).toBeUndefined();
});

test("a stream that requires a leader is refused at once without one", () => {
  const { cluster, follower } = withFollower();
  follower.isCutOff = true;
  cluster.pass(2_500);
  expect(cluster.openStream(follower, "watch", true).stream.ended).toBe("noLeader");
});

test("a watch gets progress notices while its member has no leader", () => {
  const { cluster, follower } = withFollower({ watchProgressMs: 200 });
  follower.isCutOff = true;
  cluster.pass(2_500);
  const { id, stream } = cluster.openStream(follower, "watch");
  cluster.send(follower, id, { ...watchFrom("k"), progressNotify: true });
  cluster.pass(500);
  expect(stream.replies).toMatchObject([{ created: true }, { created: false, events: [] }]);
});

test("a keep-alive that times out ends its stream, which then no longer counts towards the limit", () => {
  const { cluster, follower } = withFollower({ streamsMax: 1 });
  const { id, stream } = cluster.openStream(follower, "leaseKeepAlive");
  follower.isCutOff = true;
  cluster.send(follower, id, keepAlive);
  cluster.pass(8_000);
  expect(stream.ended).toBe("noLeader");
  expect(cluster.openStream(follower, "watch").stream.ended).toBeUndefined();
});
