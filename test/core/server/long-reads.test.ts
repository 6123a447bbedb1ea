/*
 * Reads that take several steps: what happens between their slices, and how many run at the same time. Each tick gives
 * the running reads one slice.
 */
import { expect, test } from "vitest";
import type { RequestId } from "../../../core/ids.ts";
import { TestCluster, type TestMember } from "../../kit/cluster.ts";
import { deleteOf, pairs, putOf, rangeOf, txnOf, versionIs } from "../../kit/requests.ts";

const keys = ["a", "b", "c", "d", "e", "f", "g", "h"];
const all = rangeOf("a", "z", { serializable: true });

/** A member with eight keys that reads this many entries in one step. */
function memberThatReads(readEntriesPerStepMax: number, config: { readonly proposalsMax?: number } = {}) {
  const cluster = new TestCluster({ size: 1, config: { readEntriesPerStepMax, ...config } });
  const member = cluster.elect();
  for (const key of keys) cluster.call(member, putOf(key, "old"));
  return { cluster, member, tick: () => cluster.pass(cluster.config.tickMs) };
}

/** Ticks until the request is answered. Returns the number of ticks. */
function ticksUntilAnswered(cluster: TestCluster, member: TestMember, id: RequestId): number {
  for (let ticks = 0; ticks < 100; ticks++) {
    if (cluster.reply(member, id) !== undefined) return ticks;
    cluster.pass(cluster.config.tickMs);
  }
  throw new Error("the request got no reply within 100 ticks");
}

const revisionOf = (cluster: TestCluster, member: TestMember, id: RequestId): number | undefined => {
  const reply = cluster.reply(member, id);
  return reply?.ok === true ? reply.header.revision : undefined;
};

test.each([
  ["a serializable range", all],
  ["a linearizable range", rangeOf("a", "z")],
])("%s shows the revision at which it began, although keys are written between its slices", (_kind, request) => {
  const { cluster, member, tick } = memberThatReads(3);
  const id = cluster.submit(member, request);
  const before = member.running.currentRevision;
  expect(cluster.reply(member, id)).toBeUndefined();
  cluster.call(member, putOf("h", "new"));
  cluster.call(member, putOf("cc", "new"));
  cluster.call(member, deleteOf("g"));
  tick();
  expect(ticksUntilAnswered(cluster, member, id)).toBeLessThan(3);
  expect(pairs(cluster.reply(member, id))).toEqual(keys.map((key) => `${key}=old`));
  expect(revisionOf(cluster, member, id)).toBe(before);
});

test("a transaction that only reads evaluates its compares and ranges at one revision", () => {
  const { cluster, member } = memberThatReads(1);
  const compares = keys.map((key) => versionIs(key, 1));
  const id = cluster.submit(member, txnOf({ compares, success: [all, rangeOf("h")], failure: [rangeOf("a")] }));
  cluster.call(member, putOf("h", "new"));
  expect(ticksUntilAnswered(cluster, member, id)).toBeGreaterThan(8);
  expect(cluster.reply(member, id)).toMatchObject({
    header: { revision: 9 },
    answer: { succeeded: true, responses: [{ answer: { count: 8 } }, { answer: { keyValues: [{ version: 1 }] } }] },
  });
});

test("a sort, a filter and a limit apply to the whole range, however many slices it takes", () => {
  const { cluster, member } = memberThatReads(1);
  const request = { ...all, sortOrder: "descend", sortTarget: "mod", minModRevision: 4, limit: 2 } as const;
  const id = cluster.submit(member, request);
  ticksUntilAnswered(cluster, member, id);
  expect(pairs(cluster.reply(member, id))).toEqual(["h=old", "g=old"]);
  expect(cluster.reply(member, id)).toMatchObject({ answer: { more: true, count: 8 } });
});

test("a compaction refuses new reads at once, but removes nothing that a running read needs", () => {
  const { cluster, member, tick } = memberThatReads(1);
  const id = cluster.submit(member, all);
  cluster.submitAll(
    member,
    keys.map((key) => putOf(key, "new")),
  );
  const revision = member.running.currentRevision;
  cluster.call(member, { type: "compact", revision, physical: false });
  expect(cluster.call(member, rangeOf("a", undefined, { revision: revision - 1 }))).toMatchObject({
    refusal: "compacted",
  });
  tick();
  expect(member.running.compactedPhysically).toBeLessThan(revision);
  ticksUntilAnswered(cluster, member, id);
  expect(pairs(cluster.reply(member, id))).toEqual(keys.map((key) => `${key}=old`));
  tick();
  expect(member.running.compactedPhysically).toBe(revision);
});

test("small reads are answered while a long one runs", () => {
  const { cluster, member } = memberThatReads(2);
  const long = cluster.submit(member, all);
  expect(pairs(cluster.call(member, rangeOf("h", undefined, { serializable: true })))).toEqual(["h=old"]);
  expect(cluster.reply(member, long)).toBeUndefined();
  expect(ticksUntilAnswered(cluster, member, long)).toBeGreaterThan(0);
});

test("a limited number of long reads run at the same time; the others begin when one has ended", () => {
  const { cluster, member } = memberThatReads(4);
  const ids = cluster.submitAll(member, new Array(10).fill(all));
  cluster.call(member, putOf("a", "new"));
  for (const id of ids) ticksUntilAnswered(cluster, member, id);
  const revisions = ids.map((id) => revisionOf(cluster, member, id));
  expect(revisions.filter((revision) => revision === 9).length).toBeGreaterThanOrEqual(1);
  expect(revisions.filter((revision) => revision === 10).length).toBeGreaterThanOrEqual(5);
  expect(member.running.hasPostponed).toBe(false);
});

test("nothing more is read for a client that has gone", () => {
  const { cluster, member, tick } = memberThatReads(1);
  const [first, second] = cluster.submitAll(member, [all, { type: "hashKv", revision: 0 }]) as [RequestId, RequestId];
  tick();
  expect(member.running.hasPostponed).toBe(true);
  cluster.cancel(member, first);
  cluster.cancel(member, second);
  expect(member.running.hasPostponed).toBe(false);
  tick();
  expect([first, second].map((id) => cluster.reply(member, id))).toEqual([undefined, undefined]);
});

test("equal hashes share one computation", () => {
  const { cluster, member } = memberThatReads(1);
  const hash = { type: "hashKv", revision: 0 } as const;
  const alone = ticksUntilAnswered(cluster, member, cluster.submit(member, hash));
  expect(alone).toBeGreaterThan(4);
  const ids = cluster.submitAll(member, new Array(300).fill(hash));
  // These are of another revision. They wait, and then share the next computation.
  cluster.call(member, putOf("a", "new"));
  const later = cluster.submitAll(member, new Array(300).fill(hash));
  expect(ticksUntilAnswered(cluster, member, ids[0] as RequestId)).toBeLessThanOrEqual(alone + 1);
  expect(ticksUntilAnswered(cluster, member, later[0] as RequestId)).toBeLessThanOrEqual(alone + 3);
  const hashesOf = (of: readonly RequestId[]) => new Set(of.map((id) => hashOf(cluster, member, id)));
  expect(hashesOf(ids)).toEqual(new Set([hashAt(member, 9)]));
  expect(hashesOf(later)).toEqual(new Set([hashAt(member, 10)]));
});

const hashAt = (member: TestMember, revision: number): number | undefined => {
  const hashed = member.running.hashKv(revision);
  return hashed.ok ? hashed.hash : undefined;
};

function hashOf(cluster: TestCluster, member: TestMember, id: RequestId): number | undefined {
  const reply = cluster.reply(member, id);
  return reply?.ok === true && reply.answer.type === "hashKv" ? reply.answer.hash : undefined;
}

test("hashes that wait are limited in number and time", () => {
  const { cluster, member } = memberThatReads(1, { proposalsMax: 2 });
  const requestOf = (revision: number) => ({ type: "hashKv", revision }) as const;
  const ids = cluster.submitAll(member, [requestOf(9), requestOf(8), requestOf(7), requestOf(6)]);
  expect(cluster.reply(member, ids[3] as RequestId)).toMatchObject({ refusal: "tooManyRequests" });
  cluster.nowMs += cluster.config.requestTimeoutMs;
  cluster.pass(cluster.config.tickMs);
  expect(ids.slice(1, 3).map((id) => cluster.reply(member, id))).toMatchObject([
    { refusal: "timedOut" },
    { refusal: "timedOut" },
  ]);
  ticksUntilAnswered(cluster, member, ids[0] as RequestId);
  expect(cluster.reply(member, ids[0] as RequestId)).toMatchObject({ ok: true });
});
