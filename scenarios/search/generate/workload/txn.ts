/*
 * Transactions: compare-and-set against what the client last saw, and larger ones over several keys.
 */

import type { PlannedCompare, PlannedKvOperation } from "../../../plan/plan.ts";
import { oneOf, someOf, withProbability } from "../../../random-values.ts";
import { type CallContext, keysEnd, keysFrom, type OperationSource, statelessSource, uniqueValue } from "./source.ts";

/** Writes the key if it is as last seen. Otherwise reads it, so that the next attempt can succeed. */
export const compareAndSets = (weight: number): OperationSource =>
  statelessSource("compareAndSets", weight, (call, { keys }) => {
    const key = oneOf(call.random, keys);
    return {
      op: "txn",
      compares: [asLastSeen(call.random, key)],
      success: [{ op: "put", key, value: uniqueValue(call) }],
      failure: [{ op: "range", key }],
    };
  });

function asLastSeen(random: CallContext["random"], key: string): PlannedCompare {
  const target = oneOf(random, ["mod", "mod", "version", "value"]);
  return { target, result: "equal", key, operand: { lastSeen: target } };
}

/** Reads and writes several keys at one revision. Some compare a whole range, some contain an inner transaction. */
export const wideTxns = (weight: number): OperationSource =>
  statelessSource("wideTxns", weight, (call, { keys }) => {
    const { random } = call;
    const compare: PlannedCompare = withProbability(random, 30)
      ? { target: "version", result: "greater", key: keysFrom, rangeEnd: keysEnd, operand: random.below(4) }
      : asLastSeen(random, oneOf(random, keys));
    return {
      op: "txn",
      compares: withProbability(random, 20) ? [] : [compare],
      success: branchOf(call, keys, "a"),
      failure: withProbability(random, 30)
        ? branchOf(call, keys, "b")
        : [{ op: "range", key: keysFrom, rangeEnd: keysEnd }],
    };
  });

/** Compares of every target and result, on one key or a range, including the lease of a key. */
export const comparisons = (weight: number): OperationSource =>
  statelessSource("comparisons", weight, (call, { keys }) => {
    const { random } = call;
    const key = oneOf(random, keys);
    return {
      op: "txn",
      compares: Array.from({ length: 1 + random.below(3) }, () => anyCompare(random, oneOf(random, keys))),
      success: [{ op: "put", key, value: uniqueValue(call) }],
      failure: withProbability(random, 50) ? [] : [{ op: "range", key }],
    };
  });

function anyCompare(random: CallContext["random"], key: string): PlannedCompare {
  const result = oneOf(random, ["equal", "greater", "less", "notEqual"]);
  const where = withProbability(random, 20) ? { key: keysFrom, rangeEnd: keysEnd } : { key };
  const target = oneOf(random, ["mod", "create", "version", "value", "lease"]);
  if (target === "lease") return { target, result, ...where, operand: "0" };
  // The create revision is compared with the last seen modRevision. They are equal for a key that was put once.
  const lastSeen = target === "create" ? "mod" : target;
  return { target, result, ...where, operand: { lastSeen } };
}

/** Reads several keys at one revision. The transaction is serializable only if all its ranges are, in both branches. */
export const readOnlyTxns = (weight: number): OperationSource =>
  statelessSource("readOnlyTxns", weight, ({ random }, { keys }) => {
    const serializablePercent = oneOf(random, [0, 0, 50, 100, 100]);
    const read = (range: { readonly key: string; readonly rangeEnd?: string }): PlannedKvOperation =>
      withProbability(random, serializablePercent)
        ? { op: "range", serializable: true, ...range }
        : { op: "range", ...range };
    return {
      op: "txn",
      compares: withProbability(random, 50) ? [] : [anyCompare(random, oneOf(random, keys))],
      success: someOf(random, keys, 1 + random.below(3)).map((key) => read({ key })),
      failure: withProbability(random, 30) ? [] : [read({ key: keysFrom, rangeEnd: keysEnd })],
    };
  });

/** Writes each key at most once in a branch, because etcd refuses more. */
function branchOf(call: CallContext, keys: readonly [string, ...string[]], part: string): PlannedKvOperation[] {
  const { random } = call;
  const chosen = someOf(random, keys, 2 + random.below(3));
  const innerKey = withProbability(random, 15) ? chosen.pop() : undefined;
  const branch: PlannedKvOperation[] = chosen.map((key, position) =>
    withProbability(random, 25)
      ? { op: "deleteRange", key, prevKv: true }
      : { op: "put", key, value: uniqueValue(call, `${part}${position}`) },
  );
  if (withProbability(random, 40)) branch.push({ op: "range", key: keysFrom, rangeEnd: keysEnd });
  if (innerKey !== undefined) {
    // The inner compare may name a key that the outer branch writes. etcd evaluates all compares before it writes
    // anything.
    branch.push({
      op: "txn",
      compares: [asLastSeen(random, oneOf(random, keys))],
      success: [{ op: "put", key: innerKey, value: uniqueValue(call, `${part}i`) }],
      failure: [{ op: "range", key: innerKey }],
    });
  }
  return branch;
}
