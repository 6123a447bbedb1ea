/*
 * Faults that last until the leases of an instance have expired.
 *
 * If holders of a lock put a key, the fault of a holder begins just before its next such put. If other instances poll
 * for the lock, the fault lasts until one has taken it.
 */
import type { MessageMoment } from "../faults.ts";
import { directoryOf, overlaps } from "../rules/key-ranges.ts";
import type { Lease, LeasedKey } from "../rules/leases.ts";
import type { Call } from "../rules/records.ts";
import { awaitFault, type Opening, patienceMs, type Scene, successionMs } from "./scene.ts";

/** An instance that polls for a lock asks again within this time. */
const pollMsMax = 12_000;
const askEveryMs = 1_000;
/** The longest wait for the next write of a holder, and the number of recent writes in which its habit must show. */
const writeWaitMs = 5_000;
const recentWrites = 100;

/** `holding` has the holders of locks first. */
export function leasedKeys(scene: Scene): {
  readonly holding: readonly LeasedKey[];
  readonly waiting: readonly LeasedKey[];
} {
  const instances = scene.instances();
  const all = scene.activity.leases.heldAt(scene.nowMs()).toSorted((a, b) => a.write.revision - b.write.revision);
  const holders = scene.activity.leases.holdersAt(scene.nowMs());
  const usable = all.filter(({ lease, instance }) => lease.ttlMs <= scene.ttlMsMax && instances.includes(instance));
  const ofLocks = usable.filter(({ lock }) => lock !== undefined);
  // The keys of some queues have the names of their instances, so each looks like a lock. A waiter watches an older one.
  const watchesOlder = ({ key, instance, write }: LeasedKey): boolean =>
    holders.some(
      (older) =>
        older.instance !== instance &&
        older.write.revision < write.revision &&
        directoryOf(older.key) === directoryOf(key) &&
        instance.watches.some(({ open, end }) => end === undefined && overlaps(open, older)),
    );
  return {
    holding: [...ofLocks.filter((held) => holders.includes(held)), ...usable.filter(({ lock }) => !lock)],
    waiting: ofLocks.filter((held) => !holders.includes(held) || watchesOlder(held)),
  };
}

/** Makes the faults now. They last until the lease of that key and all other leases of its instance have expired. */
export function untilExpired(scene: Scene, held: LeasedKey, faults: Opening["faults"]): Opening {
  const { nowMs, operator, instances, activity, ttlMsMax } = scene;
  const others = activity.leases.heldAt(nowMs()).filter(({ instance }) => instance === held.instance);
  const leases = [held, ...others].map(({ lease }) => lease).filter(({ ttlMs }) => ttlMs <= ttlMsMax);
  const dueMsOf = ({ renewedMs, ttlMs }: Lease): number => renewedMs + ttlMs;
  const last = leases.reduce((latest, lease) => (dueMsOf(lease) > dueMsOf(latest) ? lease : latest), held.lease);
  const waiting = (): Lease[] => [...new Set([held.lease, last])].filter(({ goneBy }) => goneBy === undefined);
  let askedMs = Number.NEGATIVE_INFINITY;
  const proceed = (): void => {
    const due = waiting().filter((lease) => nowMs() >= dueMsOf(lease));
    if (due.length === 0 || nowMs() < askedMs + askEveryMs) return;
    askedMs = nowMs();
    for (const { id } of due) operator.askForLease(id);
  };
  // The next instance in a queue holds the lock at once, but a lock with one key must be taken.
  const awaitsSuccessor = held.lock === held.key && instances().length > 1;
  const healsAt = (reachedMs: number): number => {
    const takenMs = awaitsSuccessor ? (held.replacedBy?.call.returned?.atMs ?? reachedMs + pollMsMax) : reachedMs;
    return Math.max(reachedMs, takenMs) + successionMs;
  };
  // A new leader gives each lease its whole time again.
  const waitMs = 2 * Math.max(held.lease.ttlMs, last.ttlMs) + patienceMs;
  return { faults, proceed, isReached: () => waiting().length === 0, waitMs, healsAt };
}

/**
 * Makes the fault just before the holder's next write under its lock, if the program has such writes. At any other
 * moment, the holder may notice its loss before it writes, and a missing fence does no harm.
 */
export function beforeNextWrite(scene: Scene, held: LeasedKey, { fault }: Opening["faults"][number]): Opening {
  const { activity, nowMs, make } = scene;
  const when = nextWriteOf(scene, held);
  const atOnce = untilExpired(scene, held, [{ fault }]);
  if (when === undefined) return atOnce;
  const wasMade = awaitFault(scene, fault.fault);
  let endMs = nowMs() + writeWaitMs;
  let outage: Opening | undefined;
  const proceed = (): void => {
    if (outage !== undefined) outage.proceed?.();
    else if (wasMade()) {
      // The instance may have taken the lock again meanwhile.
      const now = activity.leases
        .heldAt(nowMs())
        .findLast((it) => it.instance === held.instance && it.lock === held.lock);
      outage = untilExpired(scene, now ?? held, []);
    } else if (nowMs() >= endMs) {
      endMs = Number.POSITIVE_INFINITY;
      make({ fault });
    }
  };
  return {
    faults: [{ fault, when }],
    proceed,
    isReached: () => outage?.isReached() === true,
    waitMs: writeWaitMs + atOnce.waitMs,
    healsAt: (reachedMs) => (outage ?? atOnce).healsAt(reachedMs),
  };
}

function nextWriteOf({ activity: { changes, leases } }: Scene, { lock, write }: LeasedKey): MessageMoment | undefined {
  const client = write.call.event.caller;
  if (lock === undefined || client === undefined) return undefined;
  const turns = leases.ofLocks.slice(-recentWrites).filter((held) => held.lock === lock);
  const isUnderLock = ({ event: { id, operation }, instance }: Call): boolean =>
    operation.op === "put" &&
    operation.lease === undefined &&
    turns.some(
      (it) => it.instance === instance && it.write.call.event.id < id && id < (it.releasedBy?.event.id ?? id + 1),
    );
  const key = changes.slice(-recentWrites).findLast(({ call }) => isUnderLock(call))?.access.key;
  // A moment takes its key as text.
  return key === undefined ? undefined : { before: "request", call: "put", client, key: key.replace(/[^ -~].*/s, "") };
}
