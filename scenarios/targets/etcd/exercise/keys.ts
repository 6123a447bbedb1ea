/*
 * Writes that the load does not make: keys and values of any bytes and lengths, deletes of many keys, and requests that a
 * member must refuse without any effect.
 */
import { Compare_CompareResult, Compare_CompareTarget, KV } from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { oneOf } from "../../../random-values.ts";
import { all, type Work } from "../../../run/work.ts";
import type { Operation } from "./calls.ts";
import type { MemberApi } from "./story/member-api.ts";
import {
  asTexts,
  bytesOf,
  type Exercise,
  expectEqual,
  expectRefusal,
  type PlainKeyValue,
  plainOf,
  prefixRange,
  revisionOf,
  type Story,
} from "./story/story.ts";

export const putOf = (key: string, value: string, lease = 0n): Operation => ({
  request: { case: "requestPut", value: { key: bytesOf(key), value: bytesOf(value), lease } },
});

/** Bytes that a text format must escape, and that are no valid UTF-8. */
const oddBytes = '\0"\\\n/+\x7f\x80\xfb\xff';

/** A value of up to this size that the members accept. */
export function anyValue(story: Story, bytesMax: number): string {
  const size = story.upTo(Math.min(bytesMax, story.stage.config.requestBytesMax >> 1));
  return `${story.random.nextUint32()}`.padEnd(size, oddBytes);
}

/** Writes up to 16,384 keys, some of them several times. Returns their prefix. */
export function* fill(story: Story): Work<string> {
  const prefix = `x/${story.name}/`;
  // A member reads, deletes and loads thousands of keys in slices.
  const { isCalm, isSmall } = story.stage;
  const countMax = (isCalm ? 2_048 : 256) / (isSmall ? 16 : 1);
  const count = isCalm && story.affords(isSmall ? 4 : 15) ? story.upTo(16_384, 4_096) : story.upTo(countMax, 12);
  const batch = Math.min(story.stage.config.txnOperationsMax, Math.ceil(count / 4));
  const bytesMax = Math.ceil(story.stage.config.requestBytesMax / (isSmall ? 64 : 4) / count);
  const step = oneOf(story.random, [1, 7_919]);
  const batches = Array.from({ length: Math.ceil((1.3 * count) / batch) }, (_none, number) =>
    Array.from({ length: batch }, (_each, position) =>
      putOf(prefix + (((number * batch + position) * step) % count), anyValue(story, bytesMax)),
    ),
  );
  // More concurrent calls would use up their time limits while they wait.
  while (batches.length > 0)
    yield* all(batches.splice(0, 16).map((success) => story.write(KV.method.txn, { success })));
  return prefix;
}

export const keys: Exercise = function* (story) {
  const prefix = `x/${story.name}/`;
  // LMDB limits its keys to 511 bytes, and pages hold 4,096.
  const long = "n".repeat(oneOf(story.random, [500, 2_000, 5_000]));
  const names = ["", "\0", "\0\0", "a", "a\0", "a\xff", "\xff", "\xff\xff", oddBytes, long, `${long}\0`] as const;
  const stored = new Map<string, PlainKeyValue>();
  const sorted = (): PlainKeyValue[] => [...stored.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
  const store = (key: string, value: string, modRevision: bigint): void => {
    const { createRevision = modRevision, version = 0n } = stored.get(key) ?? {};
    stored.set(key, { key, createRevision, modRevision, version: version + 1n, lease: 0n, value });
  };
  for (let steps = story.upTo(24, 4); steps > 0; steps--) {
    const [key = "", other = ""] = [0, 1].map(() => prefix + oneOf(story.random, names)).toSorted(asTexts);
    const value = story.chance(15) ? "" : anyValue(story, story.stage.isSmall ? 10_000 : 300_000);
    const old = stored.get(key);
    if (story.chance(20)) {
      const end = key === other ? `${key}\0` : other;
      const { prevKvs } = yield* story.write(KV.method.deleteRange, {
        key: bytesOf(key),
        rangeEnd: bytesOf(end),
        prevKv: true,
      });
      const gone = sorted().filter((each) => each.key >= key && each.key < end);
      expectEqual("write-differs", "the keys that a delete returns", prevKvs.map(plainOf), gone);
      for (const each of gone) stored.delete(each.key);
    } else if (story.chance(25)) {
      const result = oneOf(story.random, [Compare_CompareResult.EQUAL, Compare_CompareResult.NOT_EQUAL]);
      const targetUnion = { case: "value", value: bytesOf(old?.value ?? "") } as const;
      const inner = {
        compare: [{ key: bytesOf(key), target: Compare_CompareTarget.VALUE, result, targetUnion }],
        success: [putOf(other, value)],
      };
      const response = yield* story.write(KV.method.txn, {
        success: [{ request: { case: "requestTxn", value: inner } }],
      });
      if (old !== undefined && result === Compare_CompareResult.EQUAL) store(other, value, revisionOf(response));
    } else if (story.chance(30)) yield* refusedWrite(story, prefix);
    else {
      const ignoreValue = old !== undefined && story.chance(20);
      const response = yield* story.write(KV.method.put, {
        key: bytesOf(key),
        value: bytesOf(ignoreValue ? "" : value),
        prevKv: true,
        ignoreValue,
      });
      expectEqual(
        "write-differs",
        "the previous value that a put returns",
        response.prevKv && plainOf(response.prevKv),
        old,
      );
      store(key, ignoreValue ? old.value : value, revisionOf(response));
    }
  }
  if (story.stage.isCalm && story.affords(story.stage.isSmall ? 20 : 50)) yield* manyRefusals(story, prefix);
  if (story.stage.isCalm && (!story.stage.isSmall || story.affords(80)))
    yield* largestWrites(story, `${prefix}largest`);
  yield* story.keep(function* (member: MemberApi) {
    const { kvs } = yield* member.call(KV.method.range, prefixRange(prefix));
    expectEqual("keys-differ", `the keys below ${prefix} at ${member.name}`, kvs.map(plainOf), sorted());
  });
};

/** Room for the key, the name of the user and the header of the request. */
const requestOverheadBytes = 1_024;

/** Every layer must accept a request up to the limits that the operator has set, also above their defaults. */
function* largestWrites(story: Story, key: string): Work {
  const { txnOperationsMax, requestBytesMax } = story.stage.config;
  const success = Array.from({ length: txnOperationsMax }, (_none, number) => putOf(key + number, ""));
  yield* story.write(KV.method.txn, { success });
  yield* story.write(KV.method.put, {
    key: bytesOf(key),
    value: new Uint8Array(requestBytesMax - requestOverheadBytes),
  });
  const { deleted } = yield* story.write(KV.method.deleteRange, prefixRange(key));
  expectEqual("write-differs", "the number of keys that a delete removes", deleted, BigInt(txnOperationsMax + 1));
}

/** Sends many oversized puts on one connection. If each refusal leaks part of its flow control window, later calls hang. */
function* manyRefusals(story: Story, prefix: string): Work {
  const member = story.anyMember();
  // gRPC itself refuses a message that exceeds the limit by half a megabyte, before it has arrived completely.
  const value = new Uint8Array(story.stage.config.requestBytesMax + story.upTo(4_000_000, 250_000));
  const key = bytesOf(`${prefix}refused`);
  for (let rounds = story.upTo(12, 4); rounds > 0; rounds--) {
    const put = member.call(KV.method.put, { key, value }, { isGrpc: true });
    yield* expectRefusal("invalid-write-accepted", `a put of ${value.length} bytes`, put, /too large|larger than max/);
  }
}

const futureRead: Operation = { request: { case: "requestRange", value: { key: bytesOf("x"), revision: 2n ** 40n } } };

/**
 * A transaction puts a key and reads a future revision. Only the client's member needs the result of the read, but all
 * members must refuse the put. etcd before 3.7 diverges here, so this story must be the last one of a run.
 */
export const refusedRead: Exercise = function* (story) {
  const key = `x/${story.name}/refused`;
  const call = story.write(KV.method.txn, { success: [putOf(key, "first"), futureRead] });
  yield* expectRefusal("invalid-write-accepted", "a transaction with a future revision", call, /future revision/);
  for (const member of story.stage.members()) {
    const { count } = yield* member.call(KV.method.range, { key: bytesOf(key), countOnly: true });
    expectEqual(
      "refused-write-applied",
      `whether ${member.name} has the put of a refused transaction`,
      count > 0n,
      false,
    );
  }
};

/** A transaction begins with a valid put, which must not stay. */
function refusedWrite(story: Story, prefix: string): Work {
  const { txnOperationsMax, requestBytesMax } = story.stage.config;
  const key = `${prefix}refused`;
  const missing = { key: bytesOf(`${prefix}missing`), ignoreValue: true };
  const [what, reason, rest] = oneOf<readonly [string, RegExp, () => readonly Operation[]]>(story.random, [
    ["an empty key", /key is not provided/, () => [putOf("", "")]],
    ["a duplicate key", /duplicate key/, () => [putOf(key, "again")]],
    ["an unknown lease", /lease not found/, () => [putOf(`${key}2`, "", 12_345n)]],
    ["the value of a missing key", /key not found/, () => [{ request: { case: "requestPut", value: missing } }]],
    // etcd before 3.7 diverges on this read, so only `refusedRead` sends it to other programs.
    ...(story.stage.isOwn ? [["a future revision", /future revision/, () => [futureRead]] as const] : []),
    [
      "too many operations",
      /too many operations/,
      () => Array.from({ length: txnOperationsMax }, (_none, number) => putOf(key + number, "")),
    ],
    ["too many bytes", /too large/, () => [putOf(`${key}2`, "x".repeat(requestBytesMax))]],
  ]);
  const call = story.write(KV.method.txn, { success: [putOf(key, "first"), ...rest()] });
  return expectRefusal("invalid-write-accepted", `a transaction with ${what}`, call, reason);
}
