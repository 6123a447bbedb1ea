/*
 * The rule `unfenced-write`. Each write gets the lock's key that its instance had when it sent the call. The rule is
 * broken when a write with an older key overwrites one with a newer key, after the older key has expired. A
 * fault must have reached the former holder between its taking of the lock and that write.
 *
 * The history does not say which keys a lock protects. A key counts as protected if instances write it only while they
 * have a key of that lock, and no two of them take turns while both are in its queue.
 */

import type { LogEntry } from "../../../check/revision-log.ts";
import { quoteBytes } from "../../../history/operation-text.ts";
import type { Activity } from "./activity.ts";
import type { Concern } from "./concern.ts";
import { accessesOf } from "./key-ranges.ts";
import { expiryOf, idsOf } from "./lease-rules.ts";
import type { LeasedKey } from "./leases.ts";
import type { Call } from "./records.ts";

interface Write {
  readonly call: Call;
  readonly revision: number;
}
type HeldWrite = Write & { readonly held: LeasedKey };

/** @param logOf returns the changes by revision. They include writes whose replies were lost, and expiries */
export function unfencedWrites(activity: Activity, logOf: () => readonly (LogEntry | undefined)[]): Concern[] {
  const locks = Map.groupBy(activity.leases.ofLocks, ({ lock }) => lock);
  const lost = [...locks.values()].filter((keys) => keys.some((held) => mayHaveLost(held, keys, activity)));
  if (lost.length === 0) return [];
  const log = logOf().flatMap((entry) => entry ?? []);
  const expiries = new Map(log.filter(({ op }) => op === undefined).map((it) => [it.endedLease, it.revision]));
  return [...writesByKey(log, activity)].flatMap(([key, writes]) =>
    lost.flatMap((keys): Concern[] => {
      const pair = overwrittenSuccessor(writes, keys, expiries);
      if (pair === undefined) return [];
      const [successor, stale] = pair;
      const { instance, lease, lock = "", write } = stale.held;
      const untilMs = stale.call.returned?.atMs ?? Number.POSITIVE_INFINITY;
      if (!activity.disturbances.hasReached(instance, lease.member, { fromMs: write.call.event.atMs, untilMs }))
        return [];
      return [
        {
          rule: "unfenced-write",
          instance: instance.name,
          text: `${instance.name} had lost the lock ${quoteBytes(lock)}, but its write of ${quoteBytes(key)} at revision ${stale.revision} replaced that of its successor ${successor.held.instance.name}`,
          dueMs: 0,
          calls: idsOf([stale.held.write.call, successor.held.write.call, successor.call, stale.call]),
          watches: [],
          expiry: expiryOf(lease, activity.leases),
        },
      ];
    }),
  );
}

/** Whether an instance has written another key while it had the key of a lock. */
export const hasGuardedWrite = ({ changes, leases }: Activity): boolean =>
  changes.some(({ call }) => heldAt(call, leases.ofLocks) !== undefined);

/** Avoids the cost of the log for most runs: a holder must have had a successor, and time for its lease to expire. */
function mayHaveLost(held: LeasedKey, keys: readonly LeasedKey[], { faults }: Activity): boolean {
  const heldMs = (held.releasedBy?.event.atMs ?? Number.POSITIVE_INFINITY) - held.write.call.event.atMs;
  const mayHaveExpired =
    heldMs >= held.lease.ttlMs || held.releasedBy?.returned?.outcome !== "ok" || !!held.lease.goneBy;
  return faults.length > 0 && mayHaveExpired && keys.some(({ instance }) => instance !== held.instance);
}

function writesByKey(log: readonly LogEntry[], { calls }: Activity): ReadonlyMap<string, readonly Write[]> {
  const writes = log.flatMap(({ op, changes, revision }) => {
    const call = calls.get(op?.id ?? 0);
    if (call?.instance === undefined || call.event.operation.op === "leaseRevoke") return [];
    return changes.map(({ key }) => ({ key, call, revision }));
  });
  return Map.groupBy(writes, ({ key }) => key);
}

function overwrittenSuccessor(
  writes: readonly Write[],
  keys: readonly LeasedKey[],
  expiries: ReadonlyMap<string | undefined, number>,
): readonly [successor: HeldWrite, stale: HeldWrite] | undefined {
  let newest: HeldWrite | undefined;
  let found: readonly [HeldWrite, HeldWrite] | undefined;
  for (const { call, revision } of writes) {
    const held = heldAt(call, keys);
    // The program may give the key its first value before it takes the lock.
    if (held === undefined && newest === undefined) continue;
    if (held === undefined) return undefined;
    const write = { call, revision, held };
    if (newest === undefined || held.write.revision >= newest.held.write.revision) newest = write;
    else if ((expiries.get(held.lease.id) ?? revision) >= newest.revision) return undefined;
    else if (held.instance !== newest.held.instance && !hasComparison(call)) found ??= [newest, write];
  }
  return found;
}

/** The key of the lock that the instance believed to have when it sent the call. */
function heldAt({ event, instance }: Call, keys: readonly LeasedKey[]): LeasedKey | undefined {
  const held = keys.findLast((it) => it.instance === instance && it.write.call.event.id < event.id);
  if (held === undefined || (held.releasedBy?.event.id ?? event.id) < event.id) return undefined;
  return accessesOf(event.operation).some(({ op, key }) => op !== "range" && key === held.key) ? undefined : held;
}

const hasComparison = ({ event: { operation } }: Call): boolean =>
  operation.op === "txn" && operation.compares.length > 0;
