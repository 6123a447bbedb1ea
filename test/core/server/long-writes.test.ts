/*
 * Writes that take several steps: what clients, other members and a restart see between their slices.
 */
import { expect, test } from "vitest";
import {
  type BackendReader,
  buckets,
  leaseIdOf,
  type MemberConfig,
  openAppliedView,
  type Request,
  textOfBytes,
} from "../../../core/index.ts";
import { TestCluster, type TestStream } from "../../kit/cluster.ts";
import { accepted, compareOf, deleteOf, pairs, putOf, rangeOf, txnOf, watchFrom } from "../../kit/requests.ts";

const keys = Array.from({ length: 120 }, (_, number) => `k${100 + number}`);
const [leaseId, otherLeaseId] = [leaseIdOf(1n), leaseIdOf(2n)];
const all = rangeOf("k", "l", { serializable: true });
const revoke: Request = { type: "leaseRevoke", leaseId };

/** A cluster whose keys share a lease, and whose members change three keys in one step. */
function filled(config: Partial<MemberConfig> = {}, size = 1) {
  const cluster = new TestCluster({ size, config: { keysPerStepMax: 3, watchRevisionsPerReplyMax: 3, ...config } });
  const member = cluster.elect();
  for (const id of [leaseId, otherLeaseId]) cluster.call(member, { type: "leaseGrant", leaseId: id, ttlSeconds: 600 });
  for (const key of keys.toReversed()) accepted(cluster.call(member, putOf(key, "v", { lease: leaseId })));
  /** Ticks until the member has no work left. Returns the number of ticks. */
  const settle = (): number => {
    for (let ticks = 1; ticks < 500; ticks++) {
      cluster.pass(cluster.config.tickMs);
      if (!member.running.hasPostponed) return ticks;
    }
    throw new Error("the member still has work after 500 ticks");
  };
  return { cluster, member, settle, before: member.running.currentRevision };
}

function contentOf(reader: BackendReader): string[] {
  const entries: string[] = [];
  for (const bucket of buckets) {
    reader.scan(
      bucket,
      { from: new Uint8Array(1), to: undefined },
      (key, value) => entries.push(`${bucket} ${key} ${value}`) > 0,
    );
  }
  return entries;
}

/** For each reply after the creation of the watch: the number of its events. */
const eventCounts = ({ replies }: TestStream): number[] =>
  replies.flatMap((reply) => (reply.type === "watch" && !reply.created ? [reply.events.length] : []));

const writes: [string, Request][] = [
  ["a range delete", deleteOf("k", "l")],
  ["a transaction", txnOf({ success: [putOf("a"), txnOf({ success: [deleteOf("k", "l", true)] })] })],
  ["a lease revoke", revoke],
];

test.each(writes)("%s is invisible to reads, hashes and snapshots until its last slice", (_kind, request) => {
  const { cluster, member, settle, before } = filled({ requestTimeoutMs: 60_000 });
  const [hash, content] = [member.running.runningHash(), contentOf(member.backend)];
  const id = cluster.submit(member, request);
  expect(pairs(cluster.call(member, all))).toHaveLength(keys.length);
  expect(pairs(cluster.call(member, rangeOf("k100", undefined, { serializable: true })))).toEqual(["k100=v"]);
  expect(member.running.runningHash()).toEqual(hash);
  expect(contentOf(member.backend)).not.toEqual(content);
  expect(contentOf(openAppliedView(member.backend))).toEqual(content);
  const linearizable = cluster.submit(member, rangeOf("k", "l"));
  expect(settle()).toBeGreaterThan(30);
  expect(cluster.reply(member, id)).toMatchObject({ ok: true, header: { revision: before + 1 } });
  expect(pairs(cluster.reply(member, linearizable))).toEqual([]);
});

test.each(writes)("%s that a crash interrupts is applied once, in one revision", (_kind, request) => {
  const [crashed, undisturbed] = [filled(), filled()];
  for (const { cluster, member } of [crashed, undisturbed]) cluster.submit(member, request);
  crashed.cluster.pass(500);
  crashed.cluster.stop(crashed.member);
  crashed.cluster.start(crashed.member);
  crashed.cluster.elect();
  for (const { settle } of [crashed, undisturbed]) settle();
  expect(crashed.member.running.currentRevision).toBe(crashed.before + 1);
  expect(crashed.member.running.hashKv(0)).toEqual(undisturbed.member.running.hashKv(0));
});

test("compares and ranges of a transaction that writes take several steps too", () => {
  const { cluster, member, settle } = filled({ requestTimeoutMs: 60_000 });
  const compares = [compareOf("k", "equal", { target: "version", number: 1 }, "l")];
  const id = cluster.submit(member, txnOf({ compares, success: [putOf("k"), all] }));
  expect(settle()).toBeGreaterThan(70);
  expect(accepted(cluster.reply(member, id))).toMatchObject({
    responses: [{}, { answer: { count: keys.length + 1 } }],
  });
});

test("the leader sends heartbeats between the slices", () => {
  const { cluster, member, before } = filled({}, 3);
  cluster.submit(member, deleteOf("k", "l"));
  member.outputCounts.clear();
  cluster.pass(3 * cluster.config.tickMs);
  expect([member.running.currentRevision, member.outputCounts.get("heartbeat")]).toEqual([before, 6]);
});

test("a watch receives a large revision in one reply, before any progress answer and later event", () => {
  const { cluster, member, settle, before } = filled();
  const { id, stream } = cluster.openStream(member, "watch");
  cluster.send(member, id, watchFrom("k", "l"));
  cluster.submitAll(member, [deleteOf("k", "l"), putOf("k")]);
  while (member.running.currentRevision === before) cluster.pass(cluster.config.tickMs);
  cluster.send(member, id, { type: "watchProgress" });
  const late = cluster.openStream(member, "watch");
  cluster.send(member, late.id, watchFrom("k", "l"));
  expect(eventCounts(stream)).toEqual([]);
  settle();
  const [first, ...later] = eventCounts(stream);
  expect([first, new Set(later), eventCounts(late.stream)]).toEqual([keys.length, new Set([0, 1]), [1]]);
});

test.each([
  ["receives it in one reply", false, [1, keys.length, 1]],
  ["receives no part of it when a compaction overtakes the read", true, [1, 0]],
])("a watch that begins before a large revision %s", (_what, compacts, counts) => {
  const { cluster, member, settle, before } = filled({ readEntriesPerStepMax: 50 });
  cluster.submitAll(member, [deleteOf("k", "l"), putOf("k")]);
  settle();
  const { id, stream } = cluster.openStream(member, "watch");
  cluster.send(member, id, watchFrom("k", "l", before));
  cluster.pass(500);
  expect([member.running.hasPostponed, eventCounts(stream)]).toEqual([true, [1]]);
  if (compacts) accepted(cluster.call(member, { type: "compact", revision: before + 2, physical: false }));
  settle();
  expect(eventCounts(stream)).toEqual(counts);
});

test("the key list of a lease takes several steps and never shows half of a write", () => {
  const { cluster, member, settle } = filled({ requestTimeoutMs: 60_000 });
  const query: Request = { type: "leaseTimeToLive", leaseId, keys: true };
  const ids = cluster.submitAll(member, [query, query]);
  cluster.pass(1_000);
  cluster.submit(member, deleteOf("k101", "l"));
  settle();
  const answers = ids.map((id) => accepted(cluster.reply(member, id)));
  expect(answers.map((answer) => answer.type === "leaseTimeToLive" && answer.keys.map(textOfBytes))).toEqual([
    keys,
    ["k100"],
  ]);
});

test.each([true, false])(
  "with fastKeepAlive %s, only renewals of other leases may overtake a revoke",
  (fastKeepAlive) => {
    const { cluster, member, settle } = filled({ fastKeepAlive });
    cluster.submit(member, revoke);
    const replies = [leaseId, otherLeaseId].map((renewed) => {
      const { id, stream } = cluster.openStream(member, "leaseKeepAlive");
      cluster.send(member, id, { type: "leaseKeepAlive", leaseId: renewed });
      return stream.replies;
    });
    expect(replies).toMatchObject([[], fastKeepAlive ? [{ ttlSeconds: 600 }] : []]);
    settle();
    expect(replies).toMatchObject([[{ ttlSeconds: 0 }], [{ ttlSeconds: 600 }]]);
  },
);

test.each([true, false])(
  "priorityRevokes %s decides whether a revoke passes the limit of unapplied entries",
  (priorityRevokes) => {
    const { cluster, member, settle } = filled({ priorityRevokes, applyLagEntriesMax: 2 });
    cluster.submitAll(member, [deleteOf("k", "l"), putOf("a"), putOf("b")]);
    const ids = cluster.submitAll(member, [putOf("c"), revoke]);
    settle();
    expect(ids.map((id) => cluster.reply(member, id))).toMatchObject([
      { refusal: "tooManyRequests" },
      { ok: priorityRevokes },
    ]);
  },
);
