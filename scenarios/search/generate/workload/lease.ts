/*
 * Leases. Each client grants a lease, attaches keys of its own, renews and queries it, and sometimes overwrites a key
 * without the lease. In the end it revokes the lease or lets it expire. The lease id contains the id of the granting
 * call, so it is unique in a plan.
 */

import type { PlannedOperation } from "../../../plan/plan.ts";
import { between, withProbability } from "../../../random-values.ts";
import { type CallContext, type OperationSource, uniqueValue } from "./source.ts";

export interface LeaseOptions {
  readonly weight: number;
  /** Range of the time to live. etcd raises a value below 1.5 election timeouts. */
  readonly ttlSeconds: { readonly min: number; readonly max: number };
  /** Number of uses before the client leaves the lease. Absent: 3 to 10. */
  readonly uses?: { readonly min: number; readonly max: number };
  /** True: keys are not attached in byte order. */
  readonly keysUnordered?: boolean;
  /** Ids count from here. They must stay within 64 signed bits and must not reach 0. */
  readonly firstId?: bigint;
}

/** Positive, and larger than ids that users choose by hand. */
const firstLeaseId = 7_000_000_000n;

interface HeldLease {
  readonly id: string;
  usesLeft: number;
  keys: number;
  /** Distance between the numbers of consecutive keys. */
  readonly keyStep: number;
}

export const leases = (options: LeaseOptions): OperationSource => ({
  name: "leases",
  weight: options.weight,
  timersMs: [1_000 * options.ttlSeconds.max],
  begin: () => {
    let held: HeldLease | undefined;
    return (call) => {
      if (held === undefined) {
        held = {
          id: String((options.firstId ?? firstLeaseId) + BigInt(call.callId)),
          usesLeft: between(call.random, options.uses ?? { min: 3, max: 10 }),
          keys: 0,
          keyStep: options.keysUnordered === true ? 61 : 1,
        };
        return { op: "leaseGrant", lease: held.id, ttlSeconds: between(call.random, options.ttlSeconds) };
      }
      held.usesLeft -= 1;
      const operation = useOf(held, call);
      if (held.usesLeft <= 0) held = undefined;
      return operation;
    };
  },
});

/**
 * Keeps one lease alive for as long as its client calls, as a session does. The client must call several times within the
 * time to live. A plan cannot know whether a lease has ended, so the client also begins a new session from time to time.
 */
export const sessions = (ttlSeconds: number): OperationSource => ({
  name: "sessions",
  weight: 1,
  timersMs: [1_000 * ttlSeconds],
  begin: () => {
    let lease = "";
    let uses = 0;
    return (call) => {
      if (lease === "" || withProbability(call.random, 3)) {
        [lease, uses] = [String(firstLeaseId + BigInt(call.callId)), 0];
        return { op: "leaseGrant", lease, ttlSeconds };
      }
      if (uses++ === 0) return { op: "put", key: leasedKey(lease, 1), value: uniqueValue(call), lease };
      return withProbability(call.random, 85) ? { op: "leaseKeepAlive", lease } : { op: "leaseTimeToLive", lease };
    };
  },
});

/** A client uses its newest leases of this number, whether they are revoked or not. */
const rememberedLeases = 6;

/**
 * Leases that outlast the run. A client returns to them again and again, also after it has revoked them. So it notices a
 * member that has lost a lease, or has a revoked one again.
 */
export const lastingLeases = (weight: number): OperationSource => ({
  name: "lastingLeases",
  weight,
  begin: () => {
    const granted: string[] = [];
    return (call) => {
      const choice = call.random.below(100);
      const lease = granted.at(-1 - call.random.below(rememberedLeases));
      if (lease === undefined || choice < 6) {
        const id = String(firstLeaseId + BigInt(call.callId));
        granted.push(id);
        return { op: "leaseGrant", lease: id, ttlSeconds: 600 };
      }
      if (choice < 16) return { op: "leaseRevoke", lease };
      if (choice < 30) return { op: "leaseKeepAlive", lease };
      return { op: "put", key: leasedKey(lease, 1 + call.random.below(3)), value: uniqueValue(call), lease };
    };
  },
});

function useOf(held: HeldLease, call: CallContext): PlannedOperation {
  const lease = held.id;
  const keyAt = (position: number): string => leasedKey(lease, (position * held.keyStep) % 99);
  // Half of the leases are left to expire after their last use.
  if (held.usesLeft <= 0 && withProbability(call.random, 50)) return { op: "leaseRevoke", lease };
  const choice = held.keys === 0 ? 0 : call.random.below(100);
  if (choice < 40) {
    held.keys += 1;
    return { op: "put", key: keyAt(held.keys), value: uniqueValue(call), lease };
  }
  if (choice < 65) return { op: "leaseKeepAlive", lease };
  if (choice < 80) return { op: "leaseTimeToLive", lease, keys: true };
  if (choice < 92) return { op: "range", key: leasedKey(lease, 0), rangeEnd: leasedKey(lease, 99) };
  // A put without a lease detaches the key, so the key must survive the end of the lease.
  return { op: "put", key: keyAt(1 + call.random.below(held.keys)), value: uniqueValue(call) };
}

/** A key attached to a lease. All keys of one lease form a range of their own. */
const leasedKey = (lease: string, number: number): string => `lease/${lease}/${String(number).padStart(2, "0")}`;
