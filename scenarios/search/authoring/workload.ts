/*
 * The workload of a user's scenario: kinds of operations by name and weight, and the user's own sources.
 */

import type { Workload } from "../../plan/scenario.ts";
import { aFunction, listOf, name, objectOf, requireShape, wholeNumber, withExample } from "../../shape.ts";
import { leases } from "../generate/workload/lease.ts";
import { locks } from "../generate/workload/lock.ts";
import { standardWorkload } from "../generate/workload/mix.ts";
import { compactions, rangeDeletes, ranges } from "../generate/workload/range.ts";
import { deletes, gets, oldGets, puts, serializableGets } from "../generate/workload/register.ts";
import type { OperationSource } from "../generate/workload/source.ts";
import { compareAndSets, wideTxns } from "../generate/workload/txn.ts";

const sourceOfKind = {
  put: puts,
  get: gets,
  delete: deletes,
  compareAndSet: compareAndSets,
  txn: wideTxns,
  range: ranges,
  rangeDelete: rangeDeletes,
  serializableGet: serializableGets,
  pastGet: oldGets,
  compact: compactions,
  lease: (weight: number) => leases({ weight, ttlSeconds: { min: 2, max: 8 } }),
  lock: (weight: number) => locks({ weight, ttlSeconds: 2 }),
};

/** The argument of `workload()`: the clients, their rate, and the mix of their calls. */
export interface WorkloadOptions {
  /** Default: 5. */
  readonly clients?: number;
  /** Of all clients together. Default: 100. */
  readonly operationsPerSecond?: number;
  /** Number of keys that the clients share. Default: 10. */
  readonly keys?: number;
  /** Watchers of some keys, in addition to one watcher of all keys at each member. Default: 3. */
  readonly watchers?: number;
  /** Relative frequencies, for example `{ put: 1, get: 3 }`. */
  readonly operations?: { readonly [Kind in keyof typeof sourceOfKind]?: number };
  /** Your own generators of operations, in addition to `operations`. */
  readonly sources?: readonly OperationSource[];
}

const weight = wholeNumber({ min: 1, max: 1_000_000 });
const optionsShape = objectOf(
  {},
  {
    clients: wholeNumber({ min: 1, max: 1_000 }),
    operationsPerSecond: wholeNumber({ min: 1, max: 100_000 }),
    keys: wholeNumber({ min: 1, max: 100 }),
    watchers: wholeNumber({ min: 0, max: 1_000 }),
    operations: withExample(
      objectOf({}, Object.fromEntries(Object.keys(sourceOfKind).map((kind) => [kind, weight]))),
      "operations: { put: 3, get: 1 }",
    ),
    sources: listOf(objectOf({ name, weight, begin: aFunction })),
  },
);

/** A plan holds all of its calls, and a run keeps its history: some gigabytes at this size. */
const callsMax = 2_000_000;

/** Clients and watchers. Without `operations` and `sources`, each seed selects its own mix of the common operations. */
export function workload(options: WorkloadOptions = {}): Workload {
  requireShape(withExample(optionsShape, "workload({ clients: 3 })"), options, "workload");
  const { operations = {}, sources = [], ...sizes } = options;
  const weights = new Map(Object.entries(operations));
  const named = Object.entries(sourceOfKind).flatMap(([kind, sourceOf]) => {
    const own = weights.get(kind);
    return own === undefined ? [] : [sourceOf(own)];
  });
  const all = [...named, ...sources];
  const generate = standardWorkload(all.length === 0 ? sizes : { ...sizes, sources: all, swarm: false });
  return (context) => {
    const calls = Math.round(((sizes.operationsPerSecond ?? 0) * context.safetyMs) / 1_000);
    if (calls <= callsMax) return generate(context);
    throw new Error(
      `workload: ${sizes.operationsPerSecond} operations a second for ${context.safetyMs} ms are ${calls} calls, and the limit is ${callsMax}; lower operationsPerSecond or durationMs`,
    );
  };
}
