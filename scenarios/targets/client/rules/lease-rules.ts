/*
 * The rules `leased-key-lost` and `expired-lease-renewed`.
 */
import { quoteBytes } from "../../../history/operation-text.ts";
import { type Concern, type Evidence, recoveryMs, type Subject, secondsText } from "./concern.ts";
import { accessesOf, directoryOf } from "./key-ranges.ts";
import type { Lease, LeasedKey, Leases } from "./leases.ts";
import type { Call } from "./records.ts";

/** Renewals can be on their way when the reply arrives, and a library may ask again to be sure. */
const staleRenewalsMin = 3;
const staleRenewalsMs = 5_000;

/**
 * A key counts if its instance kept the lease alive until a fault stopped that, and has not renewed it since the healing.
 * A key that another instance has taken over does not count: its former holder may watch it and wait. Nor does a key that
 * the instance wrote as the holder of a lock that it has lost.
 */
export function lostKeys({ activity, instances, nowMs, recoverMs }: Evidence): Concern[] {
  const { leases, healedMs, faults, disturbances } = activity;
  const [firstFault] = faults;
  if (healedMs === undefined || firstFault === undefined) return [];
  return [...leases.keys.values()].flatMap((held): Concern[] => {
    const { key, lease, instance, write } = held;
    const metFault = lease.renewedMs <= healedMs && lease.renewedMs + lease.ttlMs > firstFault.atMs;
    if (!lease.isKept || !metFault || !instances.includes(instance) || hasTriedAgain(held, leases)) return [];
    if (leases.hasLostAny(held.locks, instance, nowMs) || !disturbances.hasStoppedRenewal(lease, instance)) return [];
    const sinceMs = Math.max(healedMs, leases.expiryMsOf(lease));
    const state =
      nowMs < sinceMs
        ? `has not renewed the lease of ${quoteBytes(key)} since the healing`
        : `lost ${quoteBytes(key)} when its lease expired, and has written no such key in the ${secondsText(nowMs - healedMs)} since the healing`;
    const waiting = instance.watches.filter(({ end, open }) => !end && directoryOf(open.key) === directoryOf(key));
    return [
      {
        rule: "leased-key-lost",
        instance: instance.name,
        text: `${instance.name} ${state}`,
        dueMs: sinceMs + (recoverMs ?? Math.max(recoveryMs, lease.ttlMs)),
        calls: idsOf([write.call, instance.calls.findLast(({ event }) => event.operation.op === "leaseKeepAlive")]),
        watches: waiting.slice(-1).map(({ open }) => open.watch),
        subject: subjectOf(held, sinceMs),
        ...(nowMs < sinceMs ? undefined : { expiry: expiryOf(lease, leases) }),
      },
    ];
  });
}

const subjectOf = ({ key, lock }: LeasedKey, sinceMs: number): Subject => ({
  kind: lock === undefined ? "key" : "lock",
  key,
  sinceMs,
});

/** An attempt counts even if its comparison fails, because another instance may hold the lock. */
function hasTriedAgain({ key, lease, instance }: LeasedKey, leases: Leases): boolean {
  const current = leases.all.get(lease.id) ?? lease;
  const isOtherLease = (id: string | undefined, call: number): boolean =>
    id !== undefined && (id !== lease.id || (current !== lease && call > current.grant.event.id));
  const isSuchWrite = ({ event }: Call): boolean =>
    accessesOf(event.operation).some(
      (it) => it.op === "put" && isOtherLease(it.lease, event.id) && directoryOf(it.key) === directoryOf(key),
    );
  return instance.calls.some(
    (call) => call.returned?.outcome === "ok" && call.returned.atMs > lease.renewedMs && isSuchWrite(call),
  );
}

/** No program means to renew a lease that is gone. So this rule needs no fault, and no run without faults excuses it. */
export function staleRenewals({ activity: { leases }, instances, nowMs }: Evidence): Concern[] {
  return [...leases.all.values()].flatMap((lease): Concern[] => {
    const [told, ...later] = lease.staleRenewals;
    const last = later.at(-1);
    const instance = told?.instance;
    if (told === undefined || last === undefined || instance === undefined || !instances.includes(instance)) return [];
    if (nowMs - last.event.atMs > Math.max(lease.ttlMs, staleRenewalsMs)) return [];
    const lastsLong = last.event.atMs - (told.returned?.atMs ?? 0) >= staleRenewalsMs;
    const held = lease.keys.findLast(({ releasedBy }) => releasedBy === undefined);
    const successor = held?.replacedBy?.access.op === "put" ? held.replacedBy.call : undefined;
    // The end of the run cancels the last renewal.
    const answered = later.findLast(({ returned }) => returned?.outcome === "ok") ?? last;
    const what = held === undefined ? "a lease" : `the lease of ${quoteBytes(held.key)}`;
    const taken =
      successor?.instance && successor.instance !== instance ? `; ${successor.instance.name} has the key now` : "";
    return [
      {
        rule: "expired-lease-renewed",
        instance: instance.name,
        text: `${instance.name} has renewed ${what} ${later.length} more times after the reply that it has expired${taken}`,
        dueMs: later.length >= staleRenewalsMin && lastsLong ? nowMs : Number.POSITIVE_INFINITY,
        calls: idsOf([held?.write.call, successor, told, answered]),
        watches: [],
        expiry: expiryOf(lease, leases),
      },
    ];
  });
}

/**
 * Whether an instance may still renew a lease that has expired: it has not replaced or revoked it, and a program may wait
 * for almost a TTL between two renewals.
 */
export function mayRenewExpired({ activity: { leases, healedMs = 0 }, instances, nowMs }: Evidence): boolean {
  return [...leases.all.values()].some(({ id, isKept, goneBy, keys, touchedMs, renewedMs, ttlMs }) => {
    const held = keys.findLast(({ releasedBy }) => releasedBy === undefined);
    if (!isKept || goneBy === undefined || held === undefined || !instances.includes(held.instance)) return false;
    const movesOn = ({ event: { operation, atMs } }: Call): boolean =>
      atMs > renewedMs && (operation.op === "leaseGrant" || (operation.op === "leaseRevoke" && operation.lease === id));
    return nowMs < Math.max(touchedMs, healedMs) + ttlMs && !held.instance.calls.some(movesOn);
  });
}

/** The history has no time for an expiry. It is placed before the first call that shows it. */
export function expiryOf(lease: Lease, leases: Leases): NonNullable<Concern["expiry"]> {
  const [held] = lease.keys;
  const successors = lease.keys.flatMap(({ replacedBy }) => replacedBy?.call.event.atMs ?? []);
  const of = held === undefined ? "" : ` of ${held.instance.name}`;
  const deleted = held === undefined ? "" : `, which deleted ${quoteBytes(held.key)}`;
  return {
    atMs: Math.min(leases.expiryMsOf(lease), ...successors),
    text: `lease ${lease.id}${of} has expired${deleted}`,
  };
}

export const idsOf = (calls: readonly (Call | undefined)[]): number[] => [
  ...new Set(calls.flatMap((call) => call?.event.id ?? [])),
];
