/*
 * The hand-written encoding of Put and Range gives the same bytes and objects as the generated code, and leaves unusual
 * messages to it.
 */
import { fromBinary, toBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  type Answer,
  clusterIdOf,
  finish,
  type Header,
  type KeyValue,
  leaseIdOf,
  memberIdOf,
  type PutRequest,
  type RangeRequest,
  revisionOf,
  termOf,
  type WatchReply,
  watchIdOf,
} from "../../../core/index.ts";
import { streamCalls, unaryCalls } from "../../../core/wire/calls.ts";
import * as rpc from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { headerToWire } from "../../../core/wire/key-value.ts";
import {
  putAnswerToWire,
  putFromWire,
  rangeAnswerToWire,
  rangeFromWire,
  txnAnswerToWire,
} from "../../../core/wire/kv.ts";
import { decodePut, decodeRange, encodePutAnswer, encodeRangeAnswer } from "../../../core/wire/kv-fast.ts";
import { encodeKvSliced, encodeWatchSliced } from "../../../core/wire/large-answers.ts";

const runs = { numRuns: 300 };
const bytes = fc.oneof(fc.uint8Array({ maxLength: 12 }), fc.uint8Array({ minLength: 126, maxLength: 300 }));
const count = fc.oneof(fc.constant(0), fc.nat(300), fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER }));
const wide = fc.oneof(
  fc.constant(0n),
  fc.bigInt({ min: 0n, max: 2n ** 29n }),
  fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
);
const lease = fc.oneof(wide, fc.constant(-1n)).map((id) => leaseIdOf(BigInt.asIntN(64, id)));

const header: fc.Arbitrary<Header> = fc.record({
  clusterId: wide.map(clusterIdOf),
  memberId: wide.map(memberIdOf),
  revision: count.map(revisionOf),
  raftTerm: count.map(termOf),
});
const keyValue: fc.Arbitrary<KeyValue> = fc.record({
  key: bytes,
  createRevision: count.map(revisionOf),
  modRevision: count.map(revisionOf),
  version: count,
  value: bytes,
  lease,
});

describe("hand-written answers equal those of the generated code byte for byte", () => {
  test("put", async () => {
    await fc.assert(
      fc.property(header, fc.option(keyValue, { nil: undefined }), (head, prevKv) => {
        const answer = { type: "put" as const, prevKv };
        const expected = toBinary(rpc.PutResponseSchema, putAnswerToWire(answer, headerToWire(head)));
        expect(Buffer.from(encodePutAnswer(head, answer))).toEqual(Buffer.from(expected));
      }),
      runs,
    );
  });

  test("range", async () => {
    await fc.assert(
      fc.property(header, fc.array(keyValue, { maxLength: 4 }), fc.boolean(), count, (head, keyValues, more, total) => {
        const answer = { type: "range" as const, keyValues, more, count: total };
        const expected = toBinary(rpc.RangeResponseSchema, rangeAnswerToWire(answer, headerToWire(head)));
        expect(Buffer.from(encodeRangeAnswer(head, answer))).toEqual(Buffer.from(expected));
      }),
      runs,
    );
  });
});

/** Fields as any client may write them: in any order, repeated, of a wrong type, unknown, or truncated. */
const varint = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }).map(varintBytes);
const smallVarint = fc.nat(130).map((value) => varintBytes(BigInt(value)));
const field = fc
  .tuple(fc.integer({ min: 1, max: 15 }), fc.oneof(smallVarint, smallVarint, varint, bytes), fc.boolean())
  .map(([number, content, asString]) =>
    asString
      ? [...varintBytes(BigInt((number << 3) | 2)), ...varintBytes(BigInt(content.length)), ...content]
      : [...varintBytes(BigInt(number << 3)), ...content],
  );
const likely = fc.constantFrom(
  [0x0a, 1, 0x6b],
  [0x12, 2, 0x76, 0x77],
  [0x18, 0],
  [0x18, 5],
  [0x20, 1],
  [0x28, 1],
  [0x30, 1],
);
const message = fc
  .tuple(fc.array(fc.oneof({ arbitrary: likely, weight: 4 }, field), { maxLength: 6 }), fc.nat(20))
  .map(([fields, cut]) => {
    const whole = Uint8Array.from(fields.flat());
    return cut === 0 ? whole.subarray(0, whole.length - 1) : whole;
  });

function varintBytes(value: bigint): number[] {
  const out: number[] = [];
  let rest = value;
  for (; rest >= 128n; rest >>= 7n) out.push(Number(rest & 127n) | 128);
  return [...out, Number(rest)];
}

function generated<Shape>(read: () => Shape): Shape | "refused" {
  try {
    return read();
  } catch {
    return "refused";
  }
}

describe("hand-written decoding gives the same request as the generated code, or leaves it to that code", () => {
  test("put", async () => {
    await fc.assert(
      fc.property(message, (input) => {
        const fast = decodePut(input);
        if (fast === undefined) return;
        expect(fast).toEqual(generated<PutRequest>(() => putFromWire(fromBinary(rpc.PutRequestSchema, input))));
      }),
      { numRuns: 2_000 },
    );
  });

  test("range", async () => {
    await fc.assert(
      fc.property(message, (input) => {
        const fast = decodeRange(input);
        if (fast === undefined) return;
        expect(fast).toEqual(generated<RangeRequest>(() => rangeFromWire(fromBinary(rpc.RangeRequestSchema, input))));
      }),
      { numRuns: 2_000 },
    );
  });

  test("usual requests are decoded by the hand-written code", () => {
    expect(decodePut(Uint8Array.from([0x0a, 1, 0x6b, 0x12, 1, 0x76]))).toMatchObject({ type: "put" });
    expect(decodePut(Uint8Array.from([0x0a, 1, 0x6b, 0x12, 1, 0x76, 0x18, 7]))).toMatchObject({ lease: 7n });
    expect(decodeRange(Uint8Array.from([0x0a, 1, 0x6b, 0x12, 1, 0]))).toMatchObject({ type: "range" });
    expect(decodeRange(new Uint8Array(0))).toMatchObject({ type: "range", sortOrder: "none" });
  });

  test("unusual requests are left to the generated code", () => {
    expect(decodePut(Uint8Array.from([0x7a, 0]))).toBeUndefined();
    expect(decodePut(Uint8Array.from([0x0a, 9, 0x6b]))).toBeUndefined();
    expect(decodePut(Uint8Array.from([0x18, ...varintBytes(2n ** 63n)]))).toBeUndefined();
    expect(decodeRange(Uint8Array.from([0x28, 7]))).toBeUndefined();
  });
});

describe("large answers that are encoded in slices equal those of the generated code", () => {
  const large = fc.record({
    type: fc.constant("range" as const),
    keyValues: fc.array(keyValue, { minLength: 1, maxLength: 5 }).map((some) => new Array(300).fill(some).flat()),
    more: fc.boolean(),
    count,
  });
  const few = { numRuns: 30 };

  test("range", async () => {
    await fc.assert(
      fc.property(header, large, (head, answer) => {
        const work = encodeKvSliced(head, answer);
        expect(work?.next().done).toBe(false);
        const expected = toBinary(rpc.RangeResponseSchema, rangeAnswerToWire(answer, headerToWire(head)));
        expect(Buffer.from(finish(work as NonNullable<typeof work>)).equals(expected)).toBe(true);
      }),
      few,
    );
  });

  test("transaction", async () => {
    await fc.assert(
      fc.property(header, fc.array(large, { minLength: 1, maxLength: 3 }), fc.boolean(), (head, ranges, succeeded) => {
        const responses = ranges.map((answer) => ({ revision: head.revision, answer }));
        const answer = { type: "txn" as const, succeeded, responses };
        const expected = toBinary(rpc.TxnResponseSchema, txnAnswerToWire(answer, headerToWire(head)));
        const work = encodeKvSliced(head, answer);
        expect(Buffer.from(finish(work as NonNullable<typeof work>)).equals(expected)).toBe(true);
      }),
      few,
    );
  });

  test("delete, transaction that writes, and keys of a lease", async () => {
    const facts = { version: "", storageVersion: "", quotaBytes: 0 };
    await fc.assert(
      fc.property(header, large, (head, { keyValues }) => {
        const deleted = { type: "deleteRange", deleted: keyValues.length, prevKvs: keyValues } as const;
        const put = { type: "put", prevKv: keyValues[0] } as const;
        const responses = [deleted, put].map((answer) => ({ revision: head.revision, answer }));
        const nested = { revision: revisionOf(0), answer: { type: "txn", succeeded: false, responses } } as const;
        const keys = keyValues.map(({ key }) => key);
        const answers: Answer[] = [
          deleted,
          { type: "txn", succeeded: true, responses: [nested] },
          { type: "leaseTimeToLive", leaseId: leaseIdOf(-3n), ttlSeconds: 4, grantedTtlSeconds: 9, keys },
        ];
        for (const answer of answers) {
          const call = unaryCalls[answer.type];
          const work = call.encodeSliced(head, answer);
          expect(work && Buffer.compare(finish(work), call.encodeAnswer(head, answer, facts))).toBe(0);
        }
      }),
      { numRuns: 5, seed: 1 },
    );
  });

  test("watch events", async () => {
    await fc.assert(
      fc.property(header, large, fc.boolean(), (head, { keyValues }, fragment) => {
        const reply: WatchReply = {
          ...{ type: "watch", header: head, watchId: watchIdOf(7n), created: false, canceled: false },
          ...{ compactRevision: 0, cancelReason: "", fragment },
          events: keyValues.map((keyValue, at) => ({
            type: at % 2 === 0 ? "put" : "delete",
            keyValue,
            prevKv: keyValues[at - 9],
          })),
        };
        const work = encodeWatchSliced(reply);
        expect(work && Buffer.compare(finish(work), streamCalls.watch.encodeReply(reply))).toBe(0);
      }),
      { numRuns: 5, seed: 1 },
    );
  });

  test("small answers are encoded in one step", () => {
    const head = { clusterId: clusterIdOf(1n), memberId: memberIdOf(1n), revision: revisionOf(1), raftTerm: termOf(1) };
    expect(encodeKvSliced(head, { type: "range", keyValues: [], more: false, count: 9 })).toBeUndefined();
    const responses = [{ revision: revisionOf(1), answer: { type: "put" as const, prevKv: undefined } }];
    expect(encodeKvSliced(head, { type: "txn", succeeded: true, responses })).toBeUndefined();
  });
});
