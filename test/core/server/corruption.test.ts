/*
 * Data that changes on a member's disk: the comparison finds the member, and an alarm then stops all writes.
 */
import { describe, expect, test } from "vitest";
import type { MemberConfig } from "../../../core/config.ts";
import { TestCluster, type TestMember } from "../../kit/cluster.ts";
import { accepted, deleteOf, putOf, rangeOf } from "../../kit/requests.ts";

function clusterOf(config: Partial<MemberConfig>, size = 3): TestCluster {
  const cluster = new TestCluster({ size, config });
  cluster.elect();
  for (let round = 1; round <= 10; round++) accepted(cluster.call(cluster.leader, putOf(`k${round}`, `${round}`)));
  cluster.pass(200);
  return cluster;
}

/** Changes one bit of the n-th stored entry of the member. */
function flip(each: TestMember, number: number): void {
  let place = 0;
  let found: readonly [Uint8Array, Uint8Array] | undefined;
  each.backend.scan("key", { from: new Uint8Array(1), to: undefined }, (key, value) => {
    place += 1;
    found = [key, value];
    return place < number;
  });
  if (found === undefined) throw new Error("nothing is stored");
  const value = found[1].slice();
  value[value.length - 1] = (value.at(-1) ?? 0) ^ 1;
  each.backend.put("key", found[0], value);
}

const alarmsAt = (each: TestMember): readonly string[] =>
  each.events.flatMap((event) =>
    event.type === "alarmsChanged" ? event.alarms.map(({ memberId, alarm }) => `${memberId} ${alarm}`) : [],
  );

describe("the leader", () => {
  test("raises the alarm for exactly the member whose data changed, including itself", () => {
    for (const pick of [(cluster: TestCluster) => cluster.leader, (cluster: TestCluster) => cluster.followers[1]]) {
      const cluster = clusterOf({ corruptCheckMs: 1_000 });
      const victim = pick(cluster);
      if (victim === undefined) throw new Error("no such member");
      flip(victim, 3);
      cluster.pass(1_500);
      for (const each of cluster.members) expect(alarmsAt(each)).toEqual([`${victim.running.raft.id} corrupt`]);
      const corrupt = { ok: false, refusal: "corrupt" };
      expect(cluster.call(cluster.leader, putOf("k", "v"))).toEqual(corrupt);
      expect(cluster.call(cluster.leader, deleteOf("k1"))).toEqual(corrupt);
      accepted(cluster.call(cluster.leader, rangeOf("k1")));
    }
  });

  test("raises no alarm while all members agree, through writes, compactions and restarts", () => {
    const cluster = clusterOf({ corruptCheckMs: 300, compactHashCheckMs: 300, compactionEntriesPerTickMax: 3 });
    for (let round = 1; round <= 40; round++) {
      accepted(cluster.call(cluster.leader, putOf(`k${round % 7}`, `${round}`)));
      if (round % 10 === 0) {
        accepted(cluster.call(cluster.leader, { type: "compact", revision: round, physical: false }));
        const [down] = cluster.followers;
        if (down !== undefined) cluster.stop(down);
        cluster.pass(400);
        if (down !== undefined) cluster.start(down);
      }
      cluster.pass(200);
    }
    for (const each of cluster.members) expect(alarmsAt(each)).toEqual([]);
  });

  test("makes no comparison unless configured", () => {
    const cluster = clusterOf({});
    const [victim] = cluster.followers;
    if (victim === undefined) throw new Error("no follower");
    flip(victim, 3);
    cluster.pass(10_000);
    expect(alarmsAt(cluster.leader)).toEqual([]);
  });

  test("names no member when two of two differ", () => {
    const cluster = clusterOf({ corruptCheckMs: 1_000 }, 2);
    flip(cluster.leader, 3);
    cluster.pass(1_500);
    expect(alarmsAt(cluster.leader)).toEqual(["0 corrupt"]);
  });

  test("finds different results of a compaction by their hashes", () => {
    const cluster = clusterOf({ compactHashCheckMs: 1_000 });
    const [victim] = cluster.followers;
    if (victim === undefined) throw new Error("no follower");
    flip(victim, 3);
    cluster.pass(3_000);
    expect(alarmsAt(cluster.leader)).toEqual([]);
    accepted(cluster.call(cluster.leader, { type: "compact", revision: 8, physical: false }));
    cluster.pass(2_000);
    for (const each of cluster.members) expect(alarmsAt(each)).toEqual([`${victim.running.raft.id} corrupt`]);
  });
});

describe("before serving clients", () => {
  const published = (each: TestMember): number => each.events.filter((event) => event.type === "published").length;

  test("a member whose data changed while it was down stops and reports the inconsistency", () => {
    const cluster = clusterOf({ initialCorruptCheck: true });
    const [victim] = cluster.followers;
    if (victim === undefined) throw new Error("no follower");
    cluster.stop(victim);
    flip(victim, 3);
    expect(() => {
      cluster.start(victim);
      cluster.pass(1_000);
    }).toThrow(/found data inconsistency with peers/);
  });

  test("a member with correct data serves, even if another member's data changed", () => {
    const cluster = clusterOf({ initialCorruptCheck: true });
    const [victim, sound] = cluster.followers;
    if (victim === undefined || sound === undefined) throw new Error("no followers");
    flip(victim, 3);
    cluster.stop(sound);
    cluster.start(sound);
    cluster.pass(2_000);
    expect(published(sound)).toBe(2);
  });

  test("all members of a restarted cluster serve", () => {
    const cluster = clusterOf({ initialCorruptCheck: true });
    for (const each of cluster.members) cluster.stop(each);
    for (const each of cluster.members) cluster.start(each);
    cluster.elect();
    cluster.pass(2_000);
    expect(cluster.members.map(published)).toEqual([2, 2, 2]);
  });
});

test("hashes that take many steps find the changed member and no other, although keys are written meanwhile", () => {
  const cluster = clusterOf({ corruptCheckMs: 3_000, keysPerStepMax: 1, readEntriesPerStepMax: 1 });
  const { leader } = cluster;
  const changed = cluster.followers.slice(0, 1);
  for (const each of changed) flip(each, 3);
  for (let ticks = 0; ticks < 40 && !leader.running.hasPostponed; ticks++) cluster.pass(100);
  expect([leader.running.hasPostponed, leader.outputCounts.get("hashQuery")]).toEqual([true, undefined]);
  accepted(cluster.call(leader, putOf("k3", "new")));
  cluster.pass(2_000);
  expect(leader.running.alarms).toEqual(changed.map((each) => ({ alarm: "corrupt", memberId: each.running.raft.id })));
});
