/*
 * The calls of keys, in the form of etcd's API. A store file has four of them: a range of one key is `read`, a put is
 * `write`, a delete of one key is `remove`, and a transaction with one compare and one put is `compareAndSet`.
 */

/** A stored key as an answer or an event reports it. */
export interface HistoryKeyValue {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** "0": no lease. */
  readonly lease: string;
}

export interface RangeOperation {
  readonly op: "range";
  readonly key: string;
  /** Absent: only `key`. "\0": every key ≥ `key`. */
  readonly rangeEnd?: string;
  readonly limit?: number;
  /** Absent: the current revision. */
  readonly revision?: number;
  readonly serializable?: boolean;
  /** A store promises that this read shows no older value than the earlier reads of its connection. */
  readonly monotonic?: boolean;
  /** A store promises "causal-convergence" for the key. */
  readonly merges?: boolean;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  readonly sortOrder?: "ascend" | "descend";
  readonly sortTarget?: "key" | "version" | "create" | "mod" | "value";
}
export interface PutOperation {
  readonly op: "put";
  readonly key: string;
  readonly value: string;
  readonly lease?: string;
  readonly prevKv?: boolean;
  /** The key must exist, and keeps its value or its lease. */
  readonly ignoreValue?: true;
  readonly ignoreLease?: true;
}
export interface DeleteRangeOperation {
  readonly op: "deleteRange";
  readonly key: string;
  readonly rangeEnd?: string;
  readonly prevKv?: boolean;
}
export interface CompareOperation {
  readonly target: "version" | "create" | "mod" | "value" | "lease";
  readonly result: "equal" | "greater" | "less" | "notEqual";
  readonly key: string;
  readonly rangeEnd?: string;
  /** A number for version, create and mod; a string for value and lease (decimal). */
  readonly operand: number | string;
}
export interface TxnOperation {
  readonly op: "txn";
  readonly compares: readonly CompareOperation[];
  readonly success: readonly KvOperation[];
  readonly failure: readonly KvOperation[];
}
/** A request to the key space, alone or inside a transaction. */
export type KvOperation = RangeOperation | PutOperation | DeleteRangeOperation | TxnOperation;

export type RegisterRequest = KvOperation;
export const isOfRegister = <Of extends { readonly op: string }>(
  item: Of,
): item is Extract<Of, { op: RegisterRequest["op"] }> =>
  item.op === "range" || item.op === "put" || item.op === "deleteRange" || item.op === "txn";
export type RegisterAnswer =
  | { readonly op: "range"; readonly kvs: readonly HistoryKeyValue[]; readonly count: number; readonly more: boolean }
  | { readonly op: "put" }
  /** `deleted` is `unreported`: a store does not say whether the key existed. */
  | { readonly op: "deleteRange"; readonly deleted: number }
  | {
      readonly op: "txn";
      readonly succeeded: boolean;
      readonly isStale?: true;
      readonly responses: readonly { readonly op: "put"; readonly revision: number }[];
    };

/** Value of a revision or version that a foreign format does not record. It is never compared. Strings use "". */
export const unreported = -1;
/** The error of a compare-and-set that has returned "stale". */
export const staleCompare = "not written, but the compared value may be stale";

/** Returns the answer of a get; `value` undefined: the key was absent. */
export function foundAnswer(key: string, value: string | undefined, modRevision = unreported): RegisterAnswer {
  const kv: HistoryKeyValue = {
    key,
    value: value ?? "",
    createRevision: unreported,
    modRevision,
    version: unreported,
    lease: "",
  };
  return { op: "range", kvs: value === undefined ? [] : [kv], count: value === undefined ? 0 : 1, more: false };
}

export const compareAndSetAnswer = (succeeded: boolean): RegisterAnswer => ({
  op: "txn",
  succeeded,
  responses: succeeded ? [{ op: "put", revision: unreported }] : [],
});
