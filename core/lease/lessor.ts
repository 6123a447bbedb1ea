/*
 * Leases. They have two separate parts:
 * - replicated state: which leases exist, their granted and checkpointed time, and their keys. It changes only while an
 *   entry is applied, is the same on every member, and is stored in bucket `lease`.
 * - timers: when each lease expires. Only the primary (the leader) has them, in its own clock. An expired timer does
 *   not end a lease: the primary reports the lease, and a replicated revoke ends it.
 *
 *    follower ──promote: every lease starts again──▶ primary ──demote: timers are dropped──▶ follower
 *
 * The primary can periodically record the remaining time of long leases in the log, so that a new primary does not
 * restart them with their full time. This record is a checkpoint. Before a renewal is acknowledged, the checkpoint must
 * be reset through the log. Otherwise the next primary would end the renewed lease too early. A checkpoint that is
 * proposed but not applied yet counts as recorded.
 *
 * An expired lease cannot be renewed: the answer is 0. Otherwise a client could be told that its lease is valid while
 * the revoke, already proposed, deletes its keys. Source: etcd v3 API, Lease.
 */

import { assert, at } from "../assert.ts";
import { bytesOfId } from "../bytes/byte-io.ts";
import { type MemberConfig, memberConfigFields } from "../config.ts";
import { type LeaseCounts, newLeaseCounts, noteGrant } from "../counts.ts";
import { reached } from "../coverage/reached.ts";
import { compareIds, type LeaseId, noLease } from "../ids.ts";
import { LargeMap } from "../large-map.ts";
import type { Backend } from "../ports.ts";
import { type Sliced, scanSliced, sortSliced } from "../sliced.ts";
import { type Expiry, ExpiryQueue } from "./expiry-queue.ts";
import { decodeLease, encodeLease } from "./lease-record.ts";

/** Leases or attachments in one piece of a load. */
const loadedPerPieceMax = 256;

/** Time after which an expired lease is reported again, in case its revoke was lost. */
export const revokeRetryMs = 3_000;

/** Share of the revoke capacity that a new primary plans for existing leases. The rest is for other expiries. */
const plannedShare = 0.75;

interface Lease extends Expiry {
  readonly leaseId: LeaseId;
  readonly ttlSeconds: number;
  /** Checkpointed remaining time; 0 when there is none. Never above ttlSeconds. */
  remainingTtlSeconds: number;
  /** Attached keys, as texts. */
  readonly keys: LargeMap<string, true>;
  /**
   * In the primary's clock; without meaning on other members. `dueMs` is equal to it or, after the lease was reported
   * as expired, later.
   */
  expiryMs: number;
  /**
   * Created when this primary first schedules a checkpoint of the lease. In the checkpoint queue while one is
   * scheduled.
   */
  checkpoint: Expiry | undefined;
  /** Checkpoints that this primary has proposed and not yet seen applied. */
  checkpointsSent: number;
}

/** Remaining time recorded by the primary; 0: the full time. */
export interface LeaseCheckpoint {
  readonly leaseId: LeaseId;
  readonly remainingTtlSeconds: number;
}

export class Lessor {
  readonly #backend: Backend;
  readonly #config: MemberConfig;
  readonly #leases = new LargeMap<LeaseId, Lease>();
  readonly #leaseOfKey = new LargeMap<string, LeaseId>();
  /** Contains every lease on the primary; empty on other members. */
  readonly #queue = new ExpiryQueue();
  /** When each lease is checkpointed next; empty on other members. */
  readonly #checkpoints = new ExpiryQueue();
  #primary = false;
  readonly counts: LeaseCounts = newLeaseCounts();

  /** Empty until {@link reload}. */
  constructor(backend: Backend, config: MemberConfig) {
    this.#backend = backend;
    this.#config = config;
  }

  /**
   * Replaces the state by that of the backend and drops all timers. Keys whose lease does not exist are not attached.
   *
   * @param attachments the lease of each key, by key text
   */
  *load(attachments: Pick<LargeMap<string, LeaseId>, "size" | "entries">): Sliced<void> {
    this.demote();
    this.#leases.clear();
    this.#leaseOfKey.clear();
    const loadedPerPiece = Math.min(loadedPerPieceMax, this.#config.thresholdMax);
    yield* scanSliced(this.#backend, { bucket: "lease", costPerPiece: loadedPerPiece }, (_key, value) => {
      const { leaseId, ttlSeconds, remainingTtlSeconds } = decodeLease(value);
      this.#leases.set(leaseId, newLease(leaseId, ttlSeconds, remainingTtlSeconds));
    });
    reached("lease/attachments-loaded", attachments.size > 0);
    let count = 0;
    for (const [text, leaseId] of attachments.entries()) {
      if (this.#leases.has(leaseId)) this.attach(leaseId, text);
      if (++count % loadedPerPiece === 0) yield loadedPerPiece;
    }
  }

  // ---- replicated: only while an entry is applied --------------------------------------------------------------

  has(leaseId: LeaseId): boolean {
    return this.#leases.has(leaseId);
  }

  /** True when any key is attached to a lease. */
  get hasAttachments(): boolean {
    return this.#leaseOfKey.size > 0;
  }

  /** The id must not be 0 and the time at least the minimum: both are fixed before the request is replicated. */
  grant(
    leaseId: LeaseId,
    ttlSeconds: number,
    nowMs: number,
  ):
    | { readonly ok: true; readonly ttlSeconds: number }
    | { readonly ok: false; readonly refusal: "leaseTtlTooLarge" | "leaseExists" } {
    assert(leaseId !== noLease, "a lease is given its id before it is replicated");
    // Not the configured maximum, which may differ between members: all members must decide alike.
    if (ttlSeconds > memberConfigFields.leaseTtlMaxSeconds.max) return { ok: false, refusal: "leaseTtlTooLarge" };
    reached("lease/id-in-use", this.#leases.has(leaseId));
    if (this.#leases.has(leaseId)) return { ok: false, refusal: "leaseExists" };
    const lease = newLease(leaseId, Math.max(ttlSeconds, 1), 0);
    this.#leases.set(leaseId, lease);
    this.#store(lease);
    noteGrant(this.counts, lease.ttlSeconds);
    if (this.#primary) this.#schedule(lease, nowMs + lease.ttlSeconds * 1_000, nowMs);
    return { ok: true, ttlSeconds: lease.ttlSeconds };
  }

  /** Keys attached to the lease, as texts. Their order differs between members. */
  keysOf(leaseId: LeaseId): string[] {
    return [...(this.#leases.get(leaseId)?.keys.keys() ?? [])];
  }

  /** The keys that are attached now, in byte order. A revoke deletes them in this order. */
  sortedKeysOf(leaseId: LeaseId): Sliced<string[]> {
    return sortSliced(this.keysOf(leaseId), compareTexts, this.#config.thresholdMax);
  }

  /** Removes an existing lease. Its keys must be deleted before. */
  remove(leaseId: LeaseId): void {
    const lease = this.#leases.get(leaseId);
    assert(lease !== undefined, "a lease that is removed exists");
    assert(lease.keys.size === 0, "a lease is removed after its keys", lease.keys.size);
    this.#leases.delete(leaseId);
    this.counts.revoked += 1;
    this.#backend.delete("lease", bytesOfId(leaseId));
    if (lease.position >= 0) this.#queue.remove(lease);
    this.#cancelCheckpoint(lease);
  }

  /** Attaches the key to an existing lease, and detaches it from any other. */
  attach(leaseId: LeaseId, text: string): void {
    const lease = this.#leases.get(leaseId);
    assert(lease !== undefined, "a key is attached to a lease that exists");
    if (this.#leaseOfKey.get(text) === leaseId) return;
    reached("lease/key-moved", this.#leaseOfKey.has(text));
    this.detach(text);
    this.#leaseOfKey.set(text, leaseId);
    lease.keys.set(text, true);
  }

  detach(text: string): void {
    const leaseId = this.#leaseOfKey.get(text);
    if (leaseId === undefined) return;
    this.#leaseOfKey.delete(text);
    this.#leases.get(leaseId)?.keys.delete(text);
  }

  /** Records the remaining time for the next primary; 0: the full time. Ignores unknown leases. */
  checkpoint(leaseId: LeaseId, remainingTtlSeconds: number): void {
    assert(remainingTtlSeconds >= 0, "a checkpoint records no negative time", remainingTtlSeconds);
    const lease = this.#leases.get(leaseId);
    reached("lease/checkpoint-after-revoke", lease === undefined);
    if (lease === undefined) return;
    if (remainingTtlSeconds > 0 && lease.checkpointsSent > 0) lease.checkpointsSent -= 1;
    lease.remainingTtlSeconds = Math.min(remainingTtlSeconds, lease.ttlSeconds);
    this.#store(lease);
  }

  // ---- timers: only on the primary -------------------------------------------------------------------------------

  get isPrimary(): boolean {
    return this.#primary;
  }

  /**
   * Starts the timers after this member became the leader. It must have applied every entry committed before that,
   * because an acknowledged renewal may have reset a checkpoint.
   *
   * Each lease gets its checkpointed or full time, plus `extendMs`, because its remaining time on the old primary is
   * unknown. Expiries of many leases at once are spread over time, so that their revokes do not block other requests.
   */
  promote(nowMs: number, extendMs: number): void {
    this.demote();
    this.#primary = true;
    const leases = [...this.#leases.values()];
    reached("lease/inherited", leases.length > 0);
    for (const lease of leases) {
      const seconds = lease.remainingTtlSeconds > 0 ? lease.remainingTtlSeconds : lease.ttlSeconds;
      lease.expiryMs = nowMs + seconds * 1_000 + extendMs;
      reached("lease/resumed-from-checkpoint", lease.remainingTtlSeconds > 0);
      lease.checkpointsSent = 0;
    }
    leases.sort(compareExpiries);
    const { leaseRevokesPerCheckMax, leaseCheckMs } = this.#config;
    const perSecond = Math.max(1, Math.floor((plannedShare * leaseRevokesPerCheckMax * 1_000) / leaseCheckMs));
    for (let place = 0; place < leases.length; place++) {
      const lease = at(leases, place);
      const earlier = leases[place - perSecond];
      reached("lease/expiries-spread", earlier !== undefined && earlier.expiryMs + 1_000 > lease.expiryMs);
      if (earlier !== undefined) lease.expiryMs = Math.max(lease.expiryMs, earlier.expiryMs + 1_000);
      this.#schedule(lease, lease.expiryMs, nowMs);
    }
  }

  /** Drops all timers, because this member no longer leads. */
  demote(): void {
    this.#primary = false;
    this.#queue.clear();
    this.#checkpoints.clear();
  }

  /**
   * Whether a checkpoint, applied or in flight, would let a later primary end the lease before the time that a renewal
   * grants. Then a checkpoint of 0 must be applied before {@link renew}.
   */
  mustResetBeforeRenewal(leaseId: LeaseId): boolean {
    const lease = this.#leases.get(leaseId);
    return lease !== undefined && (lease.remainingTtlSeconds > 0 || lease.checkpointsSent > 0);
  }

  /** Restarts the lease with its full time. Returns that time in seconds; 0 when the lease is unknown or expired. */
  renew(leaseId: LeaseId, nowMs: number): number {
    assert(this.#primary, "only the primary renews leases");
    const lease = this.#leases.get(leaseId);
    reached("lease/renewal-after-expiry", lease !== undefined && lease.expiryMs <= nowMs);
    if (lease === undefined || lease.expiryMs <= nowMs) return 0;
    lease.expiryMs = nowMs + lease.ttlSeconds * 1_000;
    this.#queue.move(lease, lease.expiryMs);
    this.#scheduleCheckpoint(lease, nowMs);
    this.counts.renewed += 1;
    return lease.ttlSeconds;
  }

  /** Whether {@link expired} would return a lease. */
  hasExpired(nowMs: number): boolean {
    const { first } = this.#queue;
    return first !== undefined && first.dueMs <= nowMs;
  }

  /** Remaining time in whole seconds (0 when expired); undefined when the lease is unknown. */
  timeToLive(
    leaseId: LeaseId,
    nowMs: number,
  ): { readonly ttlSeconds: number; readonly grantedTtlSeconds: number } | undefined {
    assert(this.#primary, "only the primary knows the time left of a lease");
    const lease = this.#leases.get(leaseId);
    if (lease === undefined) return undefined;
    return {
      ttlSeconds: Math.max(0, Math.floor((lease.expiryMs - nowMs) / 1_000)),
      grantedTtlSeconds: lease.ttlSeconds,
    };
  }

  /**
   * Returns at most `max` expired leases, longest expired first. Each is returned again after {@link revokeRetryMs}, in
   * case its revoke was lost. Empty unless primary.
   */
  expired(nowMs: number, max: number): readonly LeaseId[] {
    const due: LeaseId[] = [];
    while (due.length < max) {
      const first = this.#queue.first;
      if (first === undefined || first.dueMs > nowMs) break;
      due.push(first.leaseId);
      reached("lease/expired");
      reached("lease/revoke-repeated", first.dueMs !== this.#leases.get(first.leaseId)?.expiryMs);
      this.#queue.move(first, nowMs + revokeRetryMs);
    }
    return due;
  }

  /**
   * Returns at most `max` leases whose remaining time must be recorded now. Each counts as in flight. If the proposal
   * is refused, call {@link checkpointRefused}.
   */
  checkpointsDue(nowMs: number, max: number): readonly LeaseCheckpoint[] {
    const due: LeaseCheckpoint[] = [];
    while (due.length < max) {
      const first = this.#checkpoints.first;
      if (first === undefined || first.dueMs > nowMs) break;
      const lease = this.#leases.get(first.leaseId);
      assert(lease !== undefined, "a checkpoint is planned for a lease that exists");
      this.#scheduleCheckpoint(lease, nowMs);
      // Rounded up, so that no later primary ends the lease earlier than this one would.
      const remainingTtlSeconds = Math.ceil((lease.expiryMs - nowMs) / 1_000);
      if (remainingTtlSeconds <= 0 || remainingTtlSeconds >= lease.ttlSeconds) continue;
      lease.checkpointsSent += 1;
      due.push({ leaseId: lease.leaseId, remainingTtlSeconds });
    }
    return due;
  }

  /** The checkpoint was not proposed. The lease becomes due again at once. */
  checkpointRefused(leaseId: LeaseId, nowMs: number): void {
    const lease = this.#leases.get(leaseId);
    if (lease === undefined || lease.checkpointsSent === 0) return;
    lease.checkpointsSent -= 1;
    if (lease.checkpoint !== undefined && lease.checkpoint.position >= 0)
      this.#checkpoints.move(lease.checkpoint, nowMs);
  }

  /** All leases: on the primary by expiry, on other members by id. */
  get leaseIds(): readonly LeaseId[] {
    const leases = [...this.#leases.values()];
    leases.sort(this.#primary ? compareExpiries : (a, b) => compareIds(a.leaseId, b.leaseId));
    return leases.map((lease) => lease.leaseId);
  }

  // ---- helpers -------------------------------------------------------------------------------------------------

  #schedule(lease: Lease, expiryMs: number, nowMs: number): void {
    lease.expiryMs = expiryMs;
    lease.dueMs = expiryMs;
    this.#queue.add(lease);
    this.#scheduleCheckpoint(lease, nowMs);
  }

  /** Schedules the next checkpoint after one interval, unless the lease expires before that. */
  #scheduleCheckpoint(lease: Lease, nowMs: number): void {
    const { leaseCheckpoints, leaseCheckpointMs } = this.#config;
    if (!leaseCheckpoints || lease.expiryMs - nowMs <= leaseCheckpointMs) {
      this.#cancelCheckpoint(lease);
      return;
    }
    const dueMs = nowMs + leaseCheckpointMs;
    lease.checkpoint ??= { leaseId: lease.leaseId, dueMs, position: -1 };
    if (lease.checkpoint.position >= 0) this.#checkpoints.move(lease.checkpoint, dueMs);
    else {
      lease.checkpoint.dueMs = dueMs;
      this.#checkpoints.add(lease.checkpoint);
    }
  }

  #cancelCheckpoint(lease: Lease): void {
    if (lease.checkpoint !== undefined && lease.checkpoint.position >= 0) this.#checkpoints.remove(lease.checkpoint);
  }

  #store(lease: Lease): void {
    this.#backend.put("lease", bytesOfId(lease.leaseId), encodeLease(lease));
  }
}

function newLease(leaseId: LeaseId, ttlSeconds: number, remainingTtlSeconds: number): Lease {
  return {
    leaseId,
    ttlSeconds,
    remainingTtlSeconds,
    keys: new LargeMap(),
    expiryMs: 0,
    dueMs: 0,
    position: -1,
    checkpoint: undefined,
    checkpointsSent: 0,
  };
}

const compareTexts = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);
const compareExpiries = (a: Lease, b: Lease): number => a.expiryMs - b.expiryMs || compareIds(a.leaseId, b.leaseId);
