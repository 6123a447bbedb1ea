/*
 * Converts requests of a program to operations of the history. The other direction, for planned operations, is in
 * scenarios/run/session/convert.ts.
 */
import {
  type Answer,
  type Compare,
  type KeyRange,
  noLease,
  type Request,
  type TxnOperation,
  textOfBytes,
  unreachable,
} from "../../../../core/index.ts";
import type { CompareOperation, KvOperation, Operation } from "../../../history/history.ts";
import { valueOfBytes } from "../../../history/large-values.ts";

/**
 * @returns undefined for requests that change neither keys nor leases and that the history cannot describe
 * @throws Error for a malformed request
 */
export function operationOf(request: Request): Operation | undefined {
  switch (request.type) {
    case "range":
    case "put":
    case "deleteRange":
    case "txn":
      return kvOperationOf(request);
    case "compact":
      return { op: "compact", revision: request.revision, ...(request.physical ? { physical: true } : undefined) };
    case "leaseGrant":
      return { op: "leaseGrant", lease: `${request.leaseId}`, ttlSeconds: request.ttlSeconds };
    case "leaseRevoke":
      return { op: "leaseRevoke", lease: `${request.leaseId}` };
    case "leaseTimeToLive":
      return { op: "leaseTimeToLive", lease: `${request.leaseId}`, keys: request.keys };
    case "status":
      return { op: "look", at: "status" };
    case "memberList":
      return { op: "look", at: request.linearizable ? "membersNow" : "members" };
    case "leaseLeases":
      return { op: "look", at: "leases" };
    default:
      // No check of a program covers users, roles, alarms and membership. Passwords stay out of the history.
      return undefined;
  }
}

function kvOperationOf(request: TxnOperation): KvOperation {
  switch (request.type) {
    case "range": {
      const { limit, revision, sortOrder, sortTarget, serializable, keysOnly, countOnly } = request;
      const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
      const isFiltered = minModRevision + maxModRevision + minCreateRevision + maxCreateRevision > 0;
      if (sortOrder === "unknown" || sortTarget === "unknown") throw malformed("a range with an unknown order");
      return {
        op: "range",
        ...rangeOf(request),
        ...(limit > 0 ? { limit } : undefined),
        ...(revision > 0 ? { revision } : undefined),
        ...(serializable ? { serializable } : undefined),
        ...(keysOnly ? { keysOnly } : undefined),
        // The history has no filters by revision. They do not change `count`, so the count is recorded and checked.
        ...(countOnly || isFiltered ? { countOnly: true } : undefined),
        ...(sortOrder === "none" ? undefined : { sortOrder }),
        ...(sortTarget === "key" ? undefined : { sortTarget }),
      };
    }
    case "put": {
      const { lease, prevKv, ignoreValue, ignoreLease } = request;
      return {
        op: "put",
        key: textOfBytes(request.key),
        value: valueOfBytes(request.value),
        ...(lease === noLease ? undefined : { lease: `${lease}` }),
        ...(prevKv ? { prevKv } : undefined),
        ...(ignoreValue ? { ignoreValue } : undefined),
        ...(ignoreLease ? { ignoreLease } : undefined),
      };
    }
    case "deleteRange":
      return { op: "deleteRange", ...rangeOf(request), ...(request.prevKv ? { prevKv: true } : undefined) };
    case "txn":
      return {
        op: "txn",
        compares: request.compares.map(compareOf),
        success: request.success.map(kvOperationOf),
        failure: request.failure.map(kvOperationOf),
      };
    case "empty":
      throw malformed("a transaction with an empty operation");
    default:
      return unreachable(request);
  }
}

function compareOf({ result, operand, ...range }: Compare): CompareOperation {
  if (result === "unknown" || operand.target === "unknown") throw malformed("a comparison of an unknown kind");
  const { target } = operand;
  const value =
    target === "value" ? valueOfBytes(operand.value) : target === "lease" ? `${operand.lease}` : operand.number;
  return { target, result, ...rangeOf(range), operand: value };
}

export const rangeOf = ({ key, rangeEnd }: KeyRange): { readonly key: string; readonly rangeEnd?: string } =>
  rangeEnd === undefined ? { key: textOfBytes(key) } : { key: textOfBytes(key), rangeEnd: textOfBytes(rangeEnd) };

const malformed = (what: string): Error => new Error(`the request is ${what}`);

/** Removes the keys from the answers of filtered ranges, which are recorded as counts. */
export function withoutFilteredKeys<Body extends Answer>(operation: Operation | undefined, answer: Body): Body {
  if (operation?.op === "range" && operation.countOnly === true) return { ...answer, keyValues: [], more: false };
  if (operation?.op !== "txn" || answer.type !== "txn") return answer;
  const branch = answer.succeeded ? operation.success : operation.failure;
  const responses = answer.responses.map((inner, position) => ({
    ...inner,
    answer: withoutFilteredKeys(branch[position], inner.answer),
  }));
  return { ...answer, responses };
}
