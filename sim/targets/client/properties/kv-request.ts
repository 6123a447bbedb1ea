/*
 * A fast-check arbitrary for key-value requests. Keys, values and revisions come from small sets, so that requests
 * often affect each other.
 */
import * as fc from "fast-check";
import type { CompareOperation, KvOperation } from "../../../../scenarios/history/history.ts";
import { listOf, name, objectOf, requireShape } from "../../../../scenarios/shape.ts";
import { type PortableArbitrary, portable } from "./portable-arbitrary.ts";

export interface KvRequestOptions {
  /** Default: a, b and c. */
  readonly keys?: readonly [string, ...string[]];
}

/** A range, put, delete or transaction that etcd accepts in every state. Shrinks to a read of the first key. */
export function kvRequest(options: KvRequestOptions = {}): PortableArbitrary<KvOperation> {
  requireShape(objectOf({}, { keys: listOf(name) }), options, "kvRequest");
  const key = fc.constantFrom(...(options.keys ?? ["a", "b", "c"]));
  const value = fc.nat(9).map((number) => `v${number}`);
  const span = fc.tuple(key, key).map(([a, b]) => ({ key: a < b ? a : b, rangeEnd: `${a < b ? b : a}\0` }));
  const ofOneKey = fc.oneof(
    { withCrossShrink: true },
    key.map((key) => ({ op: "range", key }) as const),
    { weight: 2, arbitrary: fc.tuple(key, value).map(([key, value]) => ({ op: "put", key, value }) as const) },
    key.map((key) => ({ op: "deleteRange", key }) as const),
  );
  const compare = fc
    .tuple(
      key,
      fc.constantFrom("equal", "notEqual", "less", "greater"),
      fc.oneof(fc.tuple(fc.constantFrom("version", "create", "mod"), fc.nat(5)), fc.tuple(fc.constant("value"), value)),
    )
    .map(([key, result, [target, operand]]): CompareOperation => ({ key, target, result, operand }));
  // etcd refuses a transaction that writes a key twice.
  const branch = (minLength: number) =>
    fc.uniqueArray(ofOneKey, { minLength, maxLength: 3, selector: ({ key }) => key });
  const txn = fc
    .tuple(fc.array(compare, { maxLength: 2 }), branch(1), branch(0))
    .map(([compares, success, failure]): KvOperation => ({ op: "txn", compares, success, failure }));
  const request: fc.Arbitrary<KvOperation> = fc.oneof(
    { withCrossShrink: true },
    { weight: 8, arbitrary: ofOneKey },
    {
      weight: 2,
      arbitrary: fc.tuple(span, fc.nat(2)).map(([keys, limit]): KvOperation => ({ op: "range", ...keys, limit })),
    },
    span.map((keys): KvOperation => ({ op: "deleteRange", ...keys })),
    { weight: 3, arbitrary: txn },
  );
  return portable(request);
}
