/*
 * Operations on single keys: puts, deletes, and reads of the current or a past revision.
 */
import { between, oneOf, withProbability } from "../../../random-values.ts";
import { type OperationSource, statelessSource, uniqueValue } from "./source.ts";

/** Puts with unique values of at least `valueBytes`. One in four asks for the previous key-value. */
export const puts = (weight: number, { valueBytes = 0 } = {}): OperationSource =>
  statelessSource("puts", weight, (call, { keys }) => {
    const key = oneOf(call.random, keys);
    const value = uniqueValue(call).padEnd(valueBytes, ".");
    return withProbability(call.random, 25) ? { op: "put", key, value, prevKv: true } : { op: "put", key, value };
  });

/** Linearizable reads of one key. */
export const gets = (weight: number): OperationSource =>
  statelessSource("gets", weight, ({ random }, { keys }) => ({ op: "range", key: oneOf(random, keys) }));

/** Serializable reads: the member answers from its own store. */
export const serializableGets = (weight: number): OperationSource =>
  statelessSource("serializableGets", weight, ({ random }, { keys }) => ({
    op: "range",
    key: oneOf(random, keys),
    serializable: true,
  }));

/** Reads at a revision up to 100 back. */
export const oldGets = (weight: number): OperationSource =>
  statelessSource("oldGets", weight, ({ random }, { keys }) => ({
    op: "range",
    key: oneOf(random, keys),
    revisionBack: between(random, { min: 0, max: 100 }),
  }));

/** Deletes of one key. Half of them ask for the deleted key-value. */
export const deletes = (weight: number): OperationSource =>
  statelessSource("deletes", weight, ({ random }, { keys }) => {
    const key = oneOf(random, keys);
    return withProbability(random, 50) ? { op: "deleteRange", key, prevKv: true } : { op: "deleteRange", key };
  });
