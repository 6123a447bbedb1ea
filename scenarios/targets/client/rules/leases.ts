/*
 * The leases of a program, the keys that it has attached to them, and the locks and elections that these keys form.
 *
 * A lock is a leased key that a transaction creates only if it does not exist. All contenders use one key, or each adds
 * a key with the id of its lease to a queue, whose oldest key holds the lock. Source: etcd's package concurrency.
 */

import { isInside } from "../../../history/etcd-model/kv.ts";
import type { Operation, PutOperation, ReturnEvent } from "../../../history/history.ts";
import { accessesOf, type Keys } from "./key-ranges.ts";
import type { Call, Change, Instance } from "./records.ts";

export interface Lease {
  readonly id: string;
  readonly ttlMs: number;
  readonly keys: LeasedKey[];
  /** A program may grant an expired lease again. That is a new lease with the same id. */
  readonly grant: Call;
  /** The last time at which a member granted or renewed it. */
  renewedMs: number;
  /** The member of its last grant or keep-alive. */
  member: string;
  /** The last call or reply that may have renewed it. */
  touchedMs: number;
  /** The program has tried to keep it alive. Other leases are meant to expire. */
  isKept: boolean;
  /** The first call whose reply said that it is gone. */
  goneBy?: Call;
  /** The first keep-alive whose reply said so, and all that were sent after this reply. */
  readonly staleRenewals: Call[];
}

export interface LeasedKey {
  readonly key: string;
  readonly lease: Lease;
  readonly instance: Instance;
  readonly write: Change;
  /** The key of a lock, or the prefix of its queue. */
  readonly lock: string | undefined;
  /** The locks that its instance held when it wrote it. */
  readonly locks: readonly string[];
  /** The call with which its instance gave it up. */
  releasedBy?: Call;
  /** The next put or delete of the key. */
  replacedBy?: Change;
}

/** A leader revokes an expired lease within this time. */
const expiryDelayMs = 3_000;

export class Leases {
  readonly all = new Map<string, Lease>();
  /** The leases whose ids were granted again. */
  readonly replaced: Lease[] = [];
  /** The keys that were neither given up nor replaced, in the order of their writes. Their leases may have expired. */
  readonly keys = new Map<string, LeasedKey>();
  /** All keys that ever belonged to a lock. */
  readonly ofLocks: LeasedKey[] = [];
  #extendedMs = 0;

  /** A new leader gives each lease its whole time to live. */
  extendAll(atMs: number): void {
    this.#extendedMs = atMs;
  }

  /** The time by which the lease has expired, unless the program renews it. */
  expiryMsOf({ goneBy, touchedMs, ttlMs }: Lease): number {
    return goneBy?.returned?.atMs ?? Math.max(touchedMs, this.#extendedMs) + ttlMs + expiryDelayMs;
  }

  /** The keys that running instances hold now. */
  heldAt(nowMs: number): readonly LeasedKey[] {
    return [...this.keys.values()].filter(
      ({ lease, instance }) => instance.endedMs === undefined && nowMs < this.expiryMsOf(lease),
    );
  }

  /** For each lock, the key that holds it now. */
  holdersAt(nowMs: number): readonly LeasedKey[] {
    const holders = new Map<string, LeasedKey>();
    for (const held of this.ofLocks.length === 0 ? [] : this.heldAt(nowMs)) {
      if (held.lock === undefined) continue;
      const isOlder = held.write.revision <= (holders.get(held.lock) ?? held).write.revision;
      if (isOlder) holders.set(held.lock, held);
    }
    return [...holders.values()];
  }

  /** The locks that the instance holds now. */
  locksOf(instance: Instance, nowMs: number): readonly string[] {
    return this.holdersAt(nowMs).flatMap((held) => (held.instance === instance ? (held.lock ?? []) : []));
  }

  /** Whether the instance lacks one of these locks now. What it did as their holder is then the job of its successor. */
  hasLostAny(locks: readonly string[], instance: Instance, nowMs: number): boolean {
    return locks.some((lock) => !this.locksOf(instance, nowMs).includes(lock));
  }

  called(call: Call): void {
    const { operation, atMs } = call.event;
    for (const access of accessesOf(operation)) {
      if (access.op !== "deleteRange") continue;
      for (const held of this.#keysIn(access)) if (held.instance === call.instance) this.#release(held, call);
    }
    const lease = this.#leaseOf(operation);
    if (lease === undefined) return;
    if (operation.op === "leaseKeepAlive") {
      lease.isKept = true;
      lease.member = call.event.member;
      lease.touchedMs = atMs;
      if (lease.staleRenewals.length > 0) lease.staleRenewals.push(call);
    } else if (operation.op === "leaseGrant") {
      // The reply may be lost, and the next attempt is then refused because the lease exists.
      if (atMs >= this.expiryMsOf(lease)) this.#granted(call, operation, atMs);
    } else if (operation.op === "leaseRevoke") {
      // A program may give up a lock that it has lost. For a lost registration, a revoke only cleans up.
      const hasExpired = atMs >= this.expiryMsOf(lease);
      for (const held of lease.keys) if (!hasExpired || held.lock !== undefined) this.#release(held, call);
    }
  }

  returned(call: Call, returned: ReturnEvent): void {
    const { atMs } = returned;
    const { operation } = call.event;
    const lease = this.#leaseOf(operation);
    if (lease !== undefined && operation.op === "leaseKeepAlive") lease.touchedMs = atMs;
    if (returned.outcome !== "ok") return;
    const { answer } = returned;
    if (answer.op === "leaseGrant") this.#granted(call, answer, atMs);
    else if (lease !== undefined && answer.op === "leaseKeepAlive") {
      if (answer.ttlSeconds > 0) lease.renewedMs = atMs;
      else {
        lease.goneBy ??= call;
        if (lease.staleRenewals.length === 0) lease.staleRenewals.push(call);
      }
    } else if (lease !== undefined && answer.op === "leaseTimeToLive" && answer.grantedTtlSeconds === 0) {
      lease.goneBy ??= call;
    }
  }

  changed(write: Change): void {
    const { access, call } = write;
    const [before] = access.op === "put" ? this.#keysIn(access) : [];
    const lease = access.op === "put" ? this.all.get(access.lease ?? "") : undefined;
    // A holder that updates the value of its key keeps its place in the queue.
    if (access.op === "put" && before !== undefined && (access.ignoreLease || lease === before.lease)) return;
    for (const held of this.#keysIn(access)) {
      held.replacedBy = write;
      this.keys.delete(held.key);
    }
    if (access.op !== "put" || lease === undefined || call.instance === undefined) return;
    const { instance, event } = call;
    const lock = lockOf(event.operation, access);
    const locks = lock === undefined ? this.locksOf(instance, event.atMs) : [];
    const held = { key: access.key, lease, instance, write, lock, locks };
    this.keys.set(held.key, held);
    lease.keys.push(held);
    if (held.lock !== undefined) this.ofLocks.push(held);
  }

  #granted(grant: Call, { lease: id, ttlSeconds }: { lease: string; ttlSeconds: number }, atMs: number): void {
    const earlier = this.all.get(id);
    if (earlier !== undefined) this.replaced.push(earlier);
    const times = { ttlMs: ttlSeconds * 1_000, renewedMs: atMs, touchedMs: atMs };
    this.all.set(id, { id, grant, member: grant.event.member, ...times, keys: [], isKept: false, staleRenewals: [] });
  }

  #leaseOf(operation: Operation): Lease | undefined {
    return "lease" in operation ? this.all.get(operation.lease ?? "") : undefined;
  }

  #keysIn(range: Keys): readonly LeasedKey[] {
    if (range.rangeEnd !== undefined) return [...this.keys.values()].filter(({ key }) => isInside(key, range));
    const held = this.keys.get(range.key);
    return held === undefined ? [] : [held];
  }

  #release(held: LeasedKey, call: Call): void {
    held.releasedBy ??= call;
    if (this.keys.get(held.key) === held) this.keys.delete(held.key);
  }
}

function lockOf(request: Operation, { key, lease = "0" }: PutOperation): string | undefined {
  const isExclusive =
    request.op === "txn" &&
    request.compares.some((it) => it.key === key && it.operand === 0 && ["create", "version"].includes(it.target));
  if (!isExclusive) return undefined;
  const id = [BigInt(lease).toString(16), lease].find((text) => key.endsWith(text));
  return id === undefined ? key : key.slice(0, -id.length);
}
