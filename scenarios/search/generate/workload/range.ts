/*
 * Operations on many keys: range reads with every option, range deletes, compactions.
 */

import type { RangeOperation } from "../../../history/history.ts";
import { between, oneOf, withProbability } from "../../../random-values.ts";
import { type CallContext, keysEnd, keysFrom, type OperationSource, statelessSource } from "./source.ts";

/**
 * Reads of all keys or of a range, at the current or a past revision, linearizable or serializable, with limits, sort
 * orders, keys only or count only.
 */
export const ranges = (weight: number): OperationSource =>
  statelessSource("ranges", weight, ({ random }, { keys }) => {
    const stretch = withProbability(random, 50) ? { key: keysFrom, rangeEnd: keysEnd } : randomRange(random, keys);
    const range: RangeOperation = { op: "range", ...stretch, ...randomOptions(random) };
    if (withProbability(random, 20))
      return Object.assign(range, { revisionBack: between(random, { min: 0, max: 50 }) });
    return withProbability(random, 20) ? Object.assign(range, { serializable: true }) : range;
  });

type RangeOptions = Pick<RangeOperation, "limit" | "keysOnly" | "countOnly" | "sortOrder" | "sortTarget">;

function randomOptions(random: CallContext["random"]): RangeOptions {
  const limit: RangeOptions | undefined = withProbability(random, 30)
    ? { limit: between(random, { min: 1, max: 4 }) }
    : undefined;
  const nothing: RangeOptions = {};
  const only = oneOf<RangeOptions>(random, [nothing, nothing, nothing, { keysOnly: true }, { countOnly: true }]);
  const sorted: RangeOptions | undefined = withProbability(random, 30)
    ? {
        sortOrder: oneOf(random, ["ascend", "descend"]),
        sortTarget: oneOf(random, ["key", "version", "create", "mod", "value"]),
      }
    : undefined;
  return Object.assign({}, limit, only, sorted);
}

function randomRange(
  random: CallContext["random"],
  keys: readonly [string, ...string[]],
): { readonly key: string; readonly rangeEnd: string } {
  const key = oneOf(random, keys);
  const rangeEnd = oneOf(random, keys);
  return key < rangeEnd ? { key, rangeEnd } : { key, rangeEnd: "\0" };
}

/** Deletes of a few neighbouring keys: many keys in one revision. */
export const rangeDeletes = (weight: number): OperationSource =>
  statelessSource("stretchDeletes", weight, ({ random }, { keys }) => {
    const first = random.below(keys.length);
    const key = keys[first] ?? keys[0];
    const rangeEnd = keys[first + between(random, { min: 1, max: 3 })] ?? keysEnd;
    return withProbability(random, 50)
      ? { op: "deleteRange", key, rangeEnd, prevKv: true }
      : { op: "deleteRange", key, rangeEnd };
  });

/**
 * Compactions at a revision up to 200 back, so that reads of past revisions and late watchers meet the compact
 * revision.
 */
export const compactions = (weight: number): OperationSource =>
  statelessSource("compactions", weight, ({ random }) => ({
    op: "compact",
    revisionBack: between(random, { min: 0, max: 200 }),
  }));
