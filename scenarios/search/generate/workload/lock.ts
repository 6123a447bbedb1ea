/*
 * Locks as etcd's client libraries build them. Each waiter creates one key under its lease, and the oldest key holds
 * the lock. Its create revision is the fence: a fenced write names that revision and succeeds only while the key
 * exists, whatever the client believes.
 */

import type { PlannedCompare, PlannedKvOperation, PlannedOperation } from "../../../plan/plan.ts";
import { oneOf, withProbability } from "../../../random-values.ts";
import { type CallContext, type OperationSource, uniqueValue } from "./source.ts";

export interface LockOptions {
  readonly weight: number;
  readonly ttlSeconds: number;
}

/** Larger than the ids in lease.ts. One call grants at most one of the two kinds, so ids stay unique. */
const firstLockLeaseId = 8_000_000_000;
const lockNames: readonly [string, ...string[]] = ["a", "b"];

interface LockAttempt {
  readonly lock: string;
  readonly lease: string;
  /** The key of this waiter. */
  readonly key: string;
  usesLeft: number;
}

/** Each client repeats: grant a lease, join the queue, write, then release the lock or let the lease expire. */
export const locks = (options: LockOptions): OperationSource => ({
  name: "locks",
  weight: options.weight,
  begin: () => {
    let attempt: LockAttempt | undefined;
    let waiting = false;
    return (call) => {
      if (attempt === undefined) {
        const lock = oneOf(call.random, lockNames);
        const lease = String(firstLockLeaseId + call.callId);
        attempt = { lock, lease, key: `lock/${lock}/${lease}`, usesLeft: 4 + call.random.below(8) };
        waiting = false;
        return { op: "leaseGrant", lease, ttlSeconds: options.ttlSeconds };
      }
      if (!waiting) {
        waiting = true;
        return joinQueue(attempt, call);
      }
      attempt.usesLeft -= 1;
      const operation = useOf(attempt, call);
      if (attempt.usesLeft <= 0) attempt = undefined;
      return operation;
    };
  },
});

/** Reads the whole queue, including the holder. */
const readQueue = (lock: string): PlannedKvOperation => ({
  op: "range",
  key: `lock/${lock}/`,
  rangeEnd: `lock/${lock}0`,
});

function joinQueue({ key, lease, lock }: LockAttempt, call: CallContext): PlannedOperation {
  return {
    op: "txn",
    compares: [{ target: "create", result: "equal", key, operand: 0 }],
    success: [{ op: "put", key, value: uniqueValue(call), lease }, readQueue(lock)],
    failure: [readQueue(lock)],
  };
}

function useOf(attempt: LockAttempt, call: CallContext): PlannedOperation {
  const { key, lease, lock, usesLeft } = attempt;
  const { random } = call;
  // 75 % of the clients release the lock; the others leave it until their lease expires.
  if (usesLeft <= 0 && withProbability(random, 75)) return { op: "deleteRange", key };
  const choice = random.below(100);
  if (choice < 30) return { op: "leaseKeepAlive", lease };
  if (choice < 55) {
    return {
      op: "range",
      key: `lock/${lock}/`,
      rangeEnd: `lock/${lock}0`,
      limit: 1,
      sortOrder: "ascend",
      sortTarget: "create",
    };
  }
  const behindFence: PlannedKvOperation = { op: "put", key: `fenced/${lock}`, value: uniqueValue(call) };
  return { op: "txn", compares: fenceOf(key), success: [behindFence], failure: [readQueue(lock)] };
}

/** Checks that the key is still the one its owner created: it was put once, so its last change is its creation. */
const fenceOf = (key: string): PlannedCompare[] => [
  { target: "create", result: "equal", key, operand: { lastSeen: "mod" } },
  { target: "version", result: "equal", key, operand: 1 },
];
