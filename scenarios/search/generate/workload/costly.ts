/*
 * Operations that keep a member busy or meet its limits: large values, transactions that are slow to apply or read old
 * revisions, and compactions close to the newest revision.
 */
import { valueOfSize } from "../../../history/large-values.ts";
import type { PlannedCompare } from "../../../plan/plan.ts";
import { between, oneOf, someOf, withProbability } from "../../../random-values.ts";
import { keysEnd, keysFrom, type OperationSource, statelessSource } from "./source.ts";

export const largePuts = (weight: number, bytes: { readonly min: number; readonly max: number }): OperationSource =>
  statelessSource("largePuts", weight, ({ callId, random }, { keys }) => ({
    op: "put",
    key: oneOf(random, keys),
    value: valueOfSize(`v${callId}`, between(random, bytes)),
  }));

/** Puts up to all keys in one revision. Its entry takes many writes of the backend, and its watch reply is long. */
export const bulkPuts = (weight: number): OperationSource =>
  statelessSource("bulkPuts", weight, ({ callId, random }, { keys }) => ({
    op: "txn",
    compares: [],
    success: someOf(random, keys, 1 + random.below(keys.length)).map((key) => ({
      op: "put",
      key,
      value: `v${callId}${key}`,
    })),
    failure: [],
  }));

const ofAllKeys: PlannedCompare = {
  target: "version",
  result: "greater",
  key: keysFrom,
  rangeEnd: keysEnd,
  operand: 0,
};

/** Each compare reads all keys, so every member spends a long time between starting the entry and writing. */
export const slowTxns = (weight: number, compareCount: number): OperationSource => {
  const compares = Array.from({ length: compareCount }, () => ofAllKeys);
  return statelessSource("slowTxns", weight, ({ callId, random }, { keys }) => ({
    op: "txn",
    compares,
    success: [{ op: "put", key: oneOf(random, keys), value: `v${callId}a` }],
    failure: [{ op: "put", key: oneOf(random, keys), value: `v${callId}b` }],
  }));
};

/** Reads an old revision and writes. If that revision is compacted, every member must refuse the whole transaction. */
export const pastTxns = (weight: number): OperationSource =>
  statelessSource("pastTxns", weight, ({ callId, random }, { keys }) => {
    const read = { op: "range", key: oneOf(random, keys), revisionBack: oneOf(random, [0, 1, 5, 20, 100]) } as const;
    const write = { op: "put", key: oneOf(random, keys), value: `v${callId}` } as const;
    const success = withProbability(random, 50) ? [read, write] : [write, read];
    return { op: "txn", compares: [], success, failure: [] };
  });

/** @param options.physical the client waits until the old revisions are removed from the backend */
export const closeCompactions = (
  weight: number,
  { backMax, physical = false }: { readonly backMax: number; readonly physical?: boolean },
): OperationSource =>
  statelessSource("closeCompactions", weight, ({ random }) => ({
    op: "compact",
    revisionBack: random.below(backMax + 1),
    ofAnyClient: true,
    ...(physical ? { physical } : {}),
  }));
