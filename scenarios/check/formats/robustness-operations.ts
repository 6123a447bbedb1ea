/*
 * Converts the requests and responses in the reports of etcd's robustness tests. They record a put or a delete as a
 * transaction, and key-values without create revision and lease.
 *
 * Source: the types in tests/robustness/model of etcd 3.6 and 3.7.
 */
import type {
  CompareOperation,
  HistoryKeyValue,
  KvOperation,
  Operation,
  OperationAnswer,
  RangeOperation,
} from "../../history/history.ts";
import { unreported } from "../../history/operations.ts";
import type { GoStruct } from "./go-json.ts";

/** Returns undefined for requests that cannot change or show a key. */
export function operationOf(input: GoStruct): Operation | undefined {
  const body = (name: string): GoStruct => input.requiring(name).struct(name);
  switch (input.bytes("Type")) {
    case "range":
      return rangeOf(body("Range"));
    case "txn":
      return txnOf(body("Txn"));
    case "compact":
      return { op: "compact", revision: body("Compact").number("Revision") };
    case "leaseGrant": {
      // The server chooses the id, so a grant without an answer has id 0, and no client can use its lease.
      const lease = body("LeaseGrant").decimal("LeaseID");
      return lease === "0" ? undefined : { op: "leaseGrant", lease, ttlSeconds: unreported };
    }
    case "leaseRevoke":
      return { op: "leaseRevoke", lease: body("LeaseRevoke").decimal("LeaseID") };
    case "defragment":
      return undefined;
    default:
      // Text from a file.
      return input.refuse("Type", "range, txn, compact, leaseGrant, leaseRevoke or defragment");
  }
}

function rangeOf(range: GoStruct): RangeOperation {
  const [rangeEnd, limit, revision] = [range.bytes("End"), range.number("Limit"), range.number("Revision")];
  return {
    op: "range",
    key: range.requiring("Start").bytes("Start"),
    ...(rangeEnd === "" ? {} : { rangeEnd }),
    ...(limit === 0 ? {} : { limit }),
    ...(revision === 0 ? {} : { revision }),
    ...(range.flag("KeysOnly") ? { keysOnly: true } : {}),
  };
}

/** Restores a single operation without conditions, which is easier to read in evidence. */
function txnOf(txn: GoStruct): KvOperation {
  const compares = txn.list("Conditions").map(compareOf);
  const success = txn.list("OperationsOnSuccess").map(innerOperationOf);
  const failure = txn.list("OperationsOnFailure").map(innerOperationOf);
  const only = compares.length === 0 && success.length === 1 ? success[0] : undefined;
  return only ?? { op: "txn", compares, success, failure };
}

function compareOf(condition: GoStruct): CompareOperation {
  const [key, version] = [condition.requiring("Key").bytes("Key"), condition.number("ExpectedVersion")];
  return version > 0
    ? { key, result: "equal", target: "version", operand: version }
    : { key, result: "equal", target: "mod", operand: condition.number("ExpectedRevision") };
}

function innerOperationOf(inner: GoStruct): KvOperation {
  const type = inner.bytes("Type");
  if (type === "range-operation") return rangeOf(inner.struct("Range"));
  if (type === "delete-operation")
    return { op: "deleteRange", key: inner.struct("Delete").requiring("Key").bytes("Key") };
  if (type !== "put-operation") return inner.refuse("Type", "range-operation, put-operation or delete-operation");
  const put = inner.struct("Put").requiring("Key");
  const lease = put.decimal("LeaseID");
  return { op: "put", key: put.bytes("Key"), value: valueIn(put), ...(lease === "0" ? {} : { lease }) };
}

/** Returns undefined if the answer cannot be ordered: the reports omit the revision of a compaction. */
export function answerOf(operation: Operation, output: GoStruct): OperationAnswer | undefined {
  if (operation.op === "compact") return undefined;
  if (operation.op === "leaseGrant") return operation;
  if (operation.op === "leaseRevoke") return { op: "leaseRevoke" };
  if (operation.op === "range" && output.has("Range")) return resultOf(operation, output.struct("Range"));
  const txn = output.requiring("Txn").struct("Txn");
  const succeeded = !txn.flag("Failure");
  const branch = operation.op !== "txn" ? [operation] : succeeded ? operation.success : operation.failure;
  const results = txn.list("Results");
  const refuse = () => txn.refuse("Results", `a list of ${branch.length} results, one for each operation`);
  if (results.length > branch.length) refuse();
  const answers = branch.map((inner, position) => resultOf(inner, results[position] ?? refuse()));
  if (operation.op !== "txn") return answers[0];
  return { op: "txn", succeeded, responses: answers.map((answer) => ({ ...answer, revision: unreported })) };
}

function resultOf(operation: Operation, result: GoStruct): OperationAnswer {
  const { op } = operation;
  if (op === "put") return { op };
  if (op === "deleteRange") return { op, deleted: result.number("Deleted") };
  const kvs = result.list("KVs").map((kv) => keyValueOf(kv.requiring("Key").bytes("Key"), kv));
  // Without a count, only an answer that its limit has not cut shows the number of keys.
  if ("limit" in operation && operation.limit === kvs.length) result.requiring("Count");
  const count = result.has("Count") ? result.number("Count") : kvs.length;
  return { op: "range", kvs, count, more: count > kvs.length };
}

export const keyValueOf = (key: string, kv: GoStruct): HistoryKeyValue => ({
  key,
  value: valueIn(kv),
  createRevision: unreported,
  modRevision: kv.has("ModRevision") ? kv.number("ModRevision") : unreported,
  version: kv.number("Version") || unreported,
  lease: "",
});

const hashedFromBytes = 20;

/** The reports replace a long value by its 32-bit FNV-1a hash, except in the puts of a transaction. This hashes those too. */
export function valueIn(owner: GoStruct): string {
  const recorded = owner.struct("Value");
  if (recorded.number("Hash") !== 0) return `long value with hash ${recorded.number("Hash")}`;
  const value = recorded.bytes("Value");
  if (value.length < hashedFromBytes) return value;
  let hash = 0x811c9dc5;
  for (let at = 0; at < value.length; at++) hash = Math.imul(hash ^ value.charCodeAt(at), 0x01000193);
  return `long value with hash ${hash >>> 0}`;
}
