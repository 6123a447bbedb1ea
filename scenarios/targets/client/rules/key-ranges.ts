/*
 * Questions about the keys of a program's calls.
 */

import { isInside } from "../../../history/etcd-model/kv.ts";
import type { KvOperation, Operation, OperationAnswer, TxnOperation } from "../../../history/history.ts";

export interface Keys {
  readonly key: string;
  readonly rangeEnd?: string;
}

export type Access = Exclude<KvOperation, TxnOperation>;

/** Keys of one kind, such as `svc/a` and `svc/b`, have the same directory. Numbers and ids in hex do not count. */
export const directoryOf = (key: string): string => key.replace(/(?<=.)\/[^/]*$|[\da-f][\da-f-]{7,}|\d+/gi, "");

export const overlaps = (a: Keys, b: Keys): boolean => isInside(a.key, b) || isInside(b.key, a);

export const isSameRange = (a: Keys, b: Keys): boolean => a.key === b.key && a.rangeEnd === b.rangeEnd;

export function covers(outer: Keys, inner: Keys): boolean {
  if (!isInside(inner.key, outer)) return false;
  if (inner.rangeEnd === undefined || outer.rangeEnd === "\0") return true;
  return outer.rangeEnd !== undefined && inner.rangeEnd !== "\0" && inner.rangeEnd <= outer.rangeEnd;
}

/** The reads and writes of a request. With its answer, only those of the branches that were taken. */
export function accessesOf(operation: Operation, answer?: OperationAnswer): readonly Access[] {
  if (operation.op === "range" || operation.op === "put") return [operation];
  if (operation.op === "deleteRange") return answer?.op === "deleteRange" && answer.deleted === 0 ? [] : [operation];
  if (operation.op !== "txn") return [];
  if (answer?.op !== "txn") return [...operation.success, ...operation.failure].flatMap((inner) => accessesOf(inner));
  const branch = answer.succeeded ? operation.success : operation.failure;
  return branch.flatMap((inner, position) => accessesOf(inner, answer.responses[position]));
}
