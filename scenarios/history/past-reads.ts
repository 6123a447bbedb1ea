/*
 * Recognises a transaction that can fail after it has written: it also reads a revision that may be compacted. Members
 * that have compacted at different times can give it different outcomes.
 */
import type { Operation } from "./history.ts";

export function readsPastAndWrites(operation: Operation): boolean {
  if (operation.op !== "txn") return false;
  const inner = [...operation.success, ...operation.failure];
  return inner.some((it) => it.op === "range" && it.revision !== undefined) && inner.some(({ op }) => op !== "range");
}
