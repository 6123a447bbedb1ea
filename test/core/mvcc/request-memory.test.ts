/*
 * A request needs only the memory of its result. The tests count the bytes that the backend copies for a request, and the
 * buffers that its answer keeps alive.
 */
import { describe, expect, test } from "vitest";
import { leaseIdOf } from "../../../core/ids.ts";
import type { Bucket } from "../../../core/ports.ts";
import type { Answer, RangeRequest } from "../../../core/request.ts";
import { SimBackend } from "../../../sim/scopes/backend/backend.ts";
import { bytes, readAtOnce, TestMachine, texts } from "../../kit/member-kit.ts";
import { compareOf, deleteOf, putOf, rangeOf, txnOf } from "../../kit/requests.ts";

/** Like the real backend, it copies for `get`, and lends without a copy. */
class CopyingBackend extends SimBackend {
  copiedBytes = 0;

  override get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    const copy = super.get(bucket, key)?.slice();
    this.copiedBytes += copy?.length ?? 0;
    return copy;
  }

  override getLent(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    return super.get(bucket, key);
  }
}

const valueBytes = 30_000;
/** Two slabs, and the fields beside the values. */
const overheadBytes = 20_000;
const names = Array.from({ length: 12 }, (_, number) => `k${number + 10}`);
const leaseId = leaseIdOf(7n);

function filled(): { readonly member: TestMachine; readonly backend: CopyingBackend } {
  const backend = new CopyingBackend();
  const member = new TestMachine({}, backend);
  member.answer({ type: "leaseGrant", leaseId, ttlSeconds: 60 });
  // The values differ only at their ends.
  for (const name of names) member.answer(putOf(name, name.padStart(valueBytes, "v"), { lease: leaseId }));
  backend.copiedBytes = 0;
  return { member, backend };
}

function buffersOf(value: unknown): ArrayBufferLike[] {
  if (value instanceof Uint8Array) return [value.buffer];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(buffersOf) : [];
}

const retainedBytes = (answer: Answer): number =>
  [...new Set(buffersOf(answer))].reduce((sum, { byteLength }) => sum + byteLength, 0);

function expectMemoryOf(values: number, answer: Answer, { copiedBytes }: CopyingBackend): void {
  for (const used of [copiedBytes, retainedBytes(answer)]) {
    expect(used).toBeGreaterThanOrEqual(values * valueBytes);
    expect(used).toBeLessThan(values * valueBytes + overheadBytes);
  }
}

const all = (more: Partial<RangeRequest>): RangeRequest => rangeOf("k", "l", more);

describe.each<[string, RangeRequest, number]>([
  ["all keys", all({}), names.length],
  ["keys only", all({ keysOnly: true }), 0],
  ["keys only of the past", all({ keysOnly: true, revision: 9 }), 0],
  ["keys only of one key", rangeOf("k10", undefined, { keysOnly: true }), 0],
  ["keys only in the order of values", all({ keysOnly: true, sortOrder: "ascend", sortTarget: "value" }), 0],
  ["a count", all({ countOnly: true }), 0],
  ["a limit", all({ limit: 2 }), 2],
  ["the last keys", all({ limit: 2, sortOrder: "descend" }), 2],
  ["the newest key", all({ limit: 1, sortOrder: "descend", sortTarget: "mod" }), 1],
  ["the largest value", all({ limit: 1, sortOrder: "descend", sortTarget: "value" }), 1],
  ["a sort target without an order", all({ limit: 1, sortTarget: "create" }), 1],
  ["a filter", all({ minModRevision: 11 }), 3],
  ["a filter and a limit", all({ maxCreateRevision: 11, limit: 1 }), 1],
  ["a filter that excludes the one key", rangeOf("k10", undefined, { minModRevision: 11 }), 0],
  ["a filter that passes the one key", rangeOf("k10", undefined, { maxModRevision: 11 }), 1],
])("%s", (_name, range, values) => {
  test("as a read", () => {
    const { member, backend } = filled();
    const result = readAtOnce(member.machine, range);
    if (!result.ok) throw new Error(result.refusal);
    expectMemoryOf(values, result.answer, backend);
  });

  test("in a transaction that writes", () => {
    const { member, backend } = filled();
    expectMemoryOf(values, member.answer(txnOf({ success: [putOf("other"), range] })), backend);
  });
});

test("a page of a stream of keys", () => {
  const { member, backend } = filled();
  expectMemoryOf(0, member.range(all({ keysOnly: true, limit: 10, pageBytesMax: valueBytes })), backend);
});

test.each([
  ["a compare of versions", txnOf({ compares: [compareOf("k", "equal", { target: "version", number: 1 }, "l")] })],
  [
    "a compare of values",
    txnOf({ compares: [compareOf("k", "greater", { target: "value", value: bytes("a") }, "l")] }),
  ],
  ["puts that keep their leases", txnOf({ success: names.map((name) => putOf(name, "", { ignoreLease: true })) })],
  ["a delete without previous values", deleteOf("k", "l")],
  ["a revoke", { type: "leaseRevoke", leaseId } as const],
])("%s copies no value", (_name, request) => {
  const { member, backend } = filled();
  expectMemoryOf(0, member.answer(request), backend);
});

test("keys do not keep small values in memory either", () => {
  const member = new TestMachine({}, new CopyingBackend());
  for (let number = 0; number < 300; number++) member.answer(putOf(`k${number}`, "v".repeat(900)));
  expect(retainedBytes(member.range(all({ keysOnly: true })))).toBeLessThan(overheadBytes);
});

test("a sort by value compares whole values, whatever their lengths", () => {
  const member = new TestMachine();
  const values = [2_000, 1_024, 1, 1_025, 1_023, 0].flatMap((length) =>
    ["b", "", "a", "z"].map((end) => "m".repeat(length) + end),
  );
  for (const [number, value] of values.entries()) member.answer(putOf(`k${number}`, value));
  const expected = values.toSorted().map((value) => `k${values.indexOf(value)}=${value}`);
  const sorted = (more: Partial<RangeRequest>) =>
    texts(member.range(all({ sortOrder: "ascend", sortTarget: "value", ...more })).keyValues);
  expect(sorted({})).toEqual(expected);
  expect(sorted({ limit: 20 })).toEqual(expected.slice(0, 20));
  expect(sorted({ keysOnly: true })).toEqual(expected.map((pair) => pair.replace(/=.*/, "=")));
});
