/*
 * The limit on the memory of answers, with complete members.
 */
import { expect, test, vi } from "vitest";
import { refusals } from "../../../core/errors.ts";
import type { Reply } from "../../../core/request.ts";
import { TestCluster } from "../../kit/cluster.ts";
import { deleteOf, pairs, putOf, rangeOf, txnOf } from "../../kit/requests.ts";

/** Holds ten keys, each of which takes 2,403 bytes of an answer. */
function filledCluster(answerBytesMax: number, readEntriesPerStepMax = 1_000): TestCluster {
  const cluster = new TestCluster({ size: 3, config: { answerBytesMax, readEntriesPerStepMax } });
  cluster.elect();
  for (let key = 0; key < 10; key++) cluster.call(cluster.leader, putOf(`k/${key}`, "v".repeat(2_000)));
  cluster.pass(300);
  return cluster;
}

const all = rangeOf("k/", "k0");
const outcomeOf = (reply: Reply | undefined): string | undefined => (reply?.ok === true ? "ok" : reply?.refusal);

test("a read is answered up to the limit, and refused above it", () => {
  const [fitting, short] = [filledCluster(24_030), filledCluster(24_029)];
  expect(pairs(fitting.call(fitting.leader, all))).toHaveLength(10);
  expect(outcomeOf(fitting.call(fitting.leader, txnOf({ success: [all, rangeOf("k/0")] })))).toBe("answerTooLarge");
  expect(outcomeOf(short.call(short.leader, all))).toBe("answerTooLarge");
  expect(pairs(short.call(short.leader, { ...all, limit: 8 }))).toHaveLength(8);
});

test("concurrent reads share the limit, and one that fits alone is answered", () => {
  const cluster = filledCluster(30_000, 1);
  const ids = cluster.submitAll(cluster.leader, [all, all, all]);
  cluster.pass(3_000);
  const outcomes = ids.map((id) => outcomeOf(cluster.reply(cluster.leader, id)));
  expect(outcomes.toSorted()).toEqual(["answerTooLarge", "answerTooLarge", "ok"]);
  const later = cluster.submit(cluster.leader, all);
  cluster.pass(3_000);
  expect(outcomeOf(cluster.reply(cluster.leader, later))).toBe("ok");
});

test.each([
  ["a delete with previous values", deleteOf("k/", "k0", true), 0],
  ["a transaction with a range", txnOf({ success: [all, putOf("k/new")] }), 11],
  [
    "a transaction of puts with previous values",
    txnOf({ success: [0, 1, 2].map((at) => putOf(`k/${at}`, "", { prevKv: true })) }),
    10,
  ],
])("%s takes effect on all members although its answer is refused", (_name, request, count) => {
  const cluster = filledCluster(5_000);
  const revision = cluster.leader.running.currentRevision + 1;
  expect(outcomeOf(cluster.call(cluster.leader, request))).toBe("answerOfWriteTooLarge");
  expect(refusals.answerOfWriteTooLarge.definite).toBe(false);
  for (const each of cluster.members) {
    expect(cluster.call(each, { ...all, countOnly: true })).toMatchObject({ header: { revision }, answer: { count } });
    expect(each.running.runningHash()).toEqual(cluster.leader.running.runningHash());
  }
});

test("a member without the caller reads no value for the answer, not even for its own entry after a restart", () => {
  const cluster = filledCluster(1_000_000);
  const { leader } = cluster;
  leader.backend.synced(leader.backend.commit());
  const spies = cluster.members.map(({ backend }) => vi.spyOn(backend, "get"));
  const valuesRead = (): number[] => spies.map(({ mock }) => mock.calls.filter(([bucket]) => bucket === "key").length);
  const success = [all, putOf("k/0", "", { prevKv: true }), deleteOf("k/1", "k/3", true)];
  expect(outcomeOf(cluster.call(leader, txnOf({ success })))).toBe("ok");
  cluster.pass(300);
  const expected = cluster.members.map((each) => (each === leader ? 13 : 0));
  expect(valuesRead()).toEqual(expected);
  const revision = leader.running.currentRevision;
  cluster.stop(leader);
  leader.backend.crash();
  cluster.start(leader);
  cluster.pass(5_000);
  expect(leader.running.currentRevision).toBe(revision);
  expect(valuesRead()).toEqual(expected);
});
