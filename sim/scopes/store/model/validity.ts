/*
 * Which requests to the key space are invalid whatever the state is. It shares no code with core's validator, and
 * states the rule for duplicate keys in another way: for each pair of writes, instead of with sets.
 * Source: etcd v3 API, KV; etcd's checkTxnRequest and checkIntervals.
 */
import type { RefusalName } from "../../../../core/index.ts";
import { isInside } from "../../../../scenarios/history/etcd-model/kv.ts";
import type { KvOperation, PutOperation, TxnOperation } from "../../../../scenarios/history/history.ts";

/** Returns the refusal that a client must see; undefined for a valid request. */
export function invalidityOf(operation: KvOperation, operationsMax: number): RefusalName | undefined {
  return malformedPart(operation, operationsMax) ?? (hasDuplicateKey(operation) ? "duplicateKey" : undefined);
}

/** Returns the first error in the order of the request. A nested transaction gets what its parent leaves of the limit. */
function malformedPart(operation: KvOperation, operationsMax: number): RefusalName | undefined {
  if (operation.op !== "txn") {
    if (operation.key === "") return "emptyKey";
    if (operation.op !== "put") return undefined;
    if (operation.ignoreValue && operation.value !== "") return "valueProvided";
    return operation.ignoreLease && (operation.lease ?? "0") !== "0" ? "leaseProvided" : undefined;
  }
  const { compares, success, failure } = operation;
  const left = operationsMax - Math.max(compares.length, success.length, failure.length);
  if (left < 0) return "tooManyOperations";
  if (compares.some(({ key }) => key === "")) return "emptyKey";
  return [...success, ...failure].map((part) => malformedPart(part, left)).find((refusal) => refusal !== undefined);
}

/** The two branches of a transaction never both run, so only two parts of one branch can conflict. */
function hasDuplicateKey(operation: KvOperation): boolean {
  if (operation.op !== "txn") return false;
  return [operation.success, operation.failure].some((branch) => {
    const parts = branch.map((part) => ({ part, writes: writesOf(part) }));
    return parts.some(({ part, writes }, position) => {
      if (hasDuplicateKey(part)) return true;
      for (const [otherPosition, other] of parts.entries()) {
        if (otherPosition === position) continue;
        // etcd overlooks a delete in a nested transaction that follows the nested transaction with the put.
        const seesDeletes = !(part.op === "txn" && other.part.op === "txn" && position < otherPosition);
        for (const put of writes) {
          if (put.op === "put" && other.writes.some((write) => conflicts(put, write, seesDeletes))) return true;
        }
      }
      return false;
    });
  });
}

type Write = Exclude<KvOperation, TxnOperation | { op: "range" }>;

/** The writes of all branches. */
function writesOf(operation: KvOperation): Write[] {
  if (operation.op === "txn") return [...operation.success, ...operation.failure].flatMap(writesOf);
  return operation.op === "range" ? [] : [operation];
}

/** etcd also overlooks a delete without an upper end. */
const conflicts = ({ key }: PutOperation, write: Write, seesDeletes: boolean): boolean =>
  write.op === "put" ? write.key === key : seesDeletes && write.rangeEnd !== "\0" && isInside(key, write);
