/*
 * Work that does not fit into a step: each step stays small, nothing waits for a tick, and no kind of work starves another.
 */
import { expect, test } from "vitest";
import type { MemberConfig } from "../../../core/config.ts";
import type { Request, WatchCreateRequest } from "../../../core/request.ts";
import { TestCluster, type TestStream } from "../../kit/cluster.ts";
import { TestMachine } from "../../kit/member-kit.ts";
import { accepted, deleteOf, putOf, rangeOf, watchFrom } from "../../kit/requests.ts";

function memberOf(config: Partial<MemberConfig>) {
  const cluster = new TestCluster({ size: 1, config });
  const member = cluster.elect();
  /** Runs steps without inputs, so no time passes. */
  const settle = (): void => {
    while (member.running.hasPostponed) cluster.submitAll(member, []);
  };
  const write = (requests: readonly Request[]): void => {
    cluster.submitAll(member, requests);
    settle();
  };
  const watch = (count: number, options: Partial<WatchCreateRequest> = {}): TestStream[] =>
    Array.from({ length: count }, () => {
      const { id, stream } = cluster.openStream(member, "watch");
      cluster.send(member, id, { ...watchFrom("k", "l"), ...options });
      return stream;
    });
  const compact = (physical = false) =>
    cluster.submit(member, { type: "compact", revision: member.running.currentRevision, physical });
  return { cluster, member, settle, write, watch, compact };
}

const puts = (count: number, prefix: string) =>
  Array.from({ length: count }, (_, number) => putOf(`${prefix}${number}`));

const revisionsOf = ({ replies }: TestStream): number[] =>
  replies.flatMap((reply) => (reply.type === "watch" ? reply.events.map(({ keyValue }) => keyValue.modRevision) : []));

test("a burst of writes reaches many watches in small steps, with several revisions in a reply", () => {
  const { member, write, watch } = memberOf({ keysPerStepMax: 20 });
  const streams = watch(200);
  write(puts(30, "k"));
  const revisions = Array.from({ length: 30 }, (_, number) => number + 2).join();
  expect(new Set(streams.map((stream) => revisionsOf(stream).join()))).toEqual(new Set([revisions]));
  expect(member.mostStreamRepliesOfStep).toBeLessThanOrEqual(35);
  expect(member.outputCounts.get("streamReply")).toBeLessThan((200 * 30) / 4);
});

test("progress notices of many watches leave in small steps", () => {
  const { cluster, member, settle, watch } = memberOf({ keysPerStepMax: 20, watchProgressMs: 100 });
  const streams = watch(200, { progressNotify: true });
  cluster.pass(300);
  settle();
  expect(streams.filter(({ replies }) => replies.length < 2)).toEqual([]);
  expect(member.mostStreamRepliesOfStep).toBeLessThanOrEqual(5);
});

test("watches catch up without a tick", () => {
  const { settle, write, watch } = memberOf({ keysPerStepMax: 20, watchRevisionsPerReplyMax: 2 });
  write(puts(30, "k"));
  const streams = watch(10, { startRevision: 2 });
  settle();
  expect(streams.map((stream) => revisionsOf(stream).length)).toEqual(Array(10).fill(30));
});

test("large values count against the share of the writes", () => {
  const { cluster, member } = memberOf({ keysPerStepMax: 20 });
  cluster.submitAll(member, Array(5).fill(putOf("k", "x".repeat(100_000))));
  expect(member.running.currentRevision).toBe(2);
});

test("a physical compaction is answered without a tick", () => {
  const { cluster, member, settle, write, compact } = memberOf({ keysPerStepMax: 20 });
  write(puts(100, "live"));
  const call = compact(true);
  expect(cluster.reply(member, call)).toBeUndefined();
  settle();
  expect(cluster.reply(member, call)?.ok).toBe(true);
});

test("frequent compactions pass the old live keys, and keep the history short", () => {
  const { cluster, member, write, compact } = memberOf({ keysPerStepMax: 20 });
  write(puts(200, "live"));
  for (let round = 0; round < 300; round++) {
    accepted(cluster.call(member, putOf("hot")));
    compact();
  }
  expect(member.backend.summaryOf("key").entries).toBeLessThan(230);
});

test("a compaction ends while writes use up each step, and the writes go on", () => {
  const { cluster, member, write, compact } = memberOf({ keysPerStepMax: 20 });
  write(puts(200, "live"));
  const before = member.running.currentRevision;
  compact();
  cluster.submitAll(member, puts(1_000, "more"));
  for (let steps = 0; steps < 10; steps++) cluster.submitAll(member, []);
  expect(member.running.compactedPhysically).toBe(before);
  expect(member.running.currentRevision - before).toBe(11 * 20);
});

test("a compaction does not wait for a read that only a later compaction would disturb", () => {
  const { cluster, member, write, compact } = memberOf({ keysPerStepMax: 40, readEntriesPerStepMax: 1 });
  write(puts(200, "live"));
  const first = member.running.currentRevision;
  compact();
  const read = cluster.submit(member, rangeOf("a", "z"));
  accepted(cluster.call(member, putOf("live0")));
  compact();
  for (let steps = 0; steps < 60; steps++) cluster.submitAll(member, []);
  expect([member.running.compactedPhysically, cluster.reply(member, read)]).toEqual([first, undefined]);
});

test("the hash of a compaction does not depend on an earlier one that was overtaken, or on a restart", () => {
  const hashes = (between: "finishes" | "is overtaken" | "restarts") => {
    const member = new TestMachine({ compactionEntriesPerTickMax: 3, compactHashCheckMs: 1 });
    const { store } = member.machine;
    for (const round of [0, 1]) {
      for (const put of [...puts(10, "k"), ...puts(5, "k"), deleteOf(`k${round}`)]) member.do(put);
      member.do({ type: "compact", revision: member.revision, physical: false });
      if (between === "finishes") member.settle();
      else store.compaction.advance(3);
    }
    if (between === "restarts") member.machine.reload();
    member.settle();
    return store.compactionHashes;
  };
  const both = hashes("finishes");
  expect(both).toHaveLength(2);
  expect([hashes("is overtaken"), hashes("restarts")]).toEqual([both, both.slice(1)]);
});
