/*
 * The replicated state machine of one member. It applies each committed entry exactly once, in order, and returns
 * answers and changes. The same entries lead to the same state on every member. So the result of an entry never depends
 * on a clock (except the primary's lease timers), on the backend's size, or on this member's compaction progress.
 *
 * Each entry writes its index, and its term when that has changed, in the same backend batch as its last change. So
 * after a crash the backend itself shows where to continue, and no entry is applied twice.
 */

import { assert, unreachable } from "../assert.ts";
import { refusalOfCall } from "../auth/access.ts";
import { AuthStore } from "../auth/auth-store.ts";
import { anonymous, type Identity } from "../auth/identity.ts";
import { bytesOfCount } from "../bytes/byte-io.ts";
import type { MemberConfig } from "../config.ts";
import { type KeyCounts, newKeyCounts } from "../counts.ts";
import { reached } from "../coverage/reached.ts";
import type { RefusalName } from "../errors.ts";
import { type LogIndex, type MemberId, noIndex, noTerm, type Revision, revisionOf, type Term } from "../ids.ts";
import { Lessor } from "../lease/lessor.ts";
import { type AnswerRoom, noCaller, unlimitedRoom } from "../mvcc/answer-memory.ts";
import type { Change } from "../mvcc/change.ts";
import { Store, type StoredHash } from "../mvcc/store.ts";
import type { Backend } from "../ports.ts";
import { withTerm } from "../raft/lineage.ts";
import type { Entry, Lineage } from "../raft/message.ts";
import type {
  Answer,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  MemberRecord,
  PutRequest,
  RangeAnswer,
  RangeRequest,
} from "../request.ts";
import { costOf, finish, type Sliced } from "../sliced.ts";
import { Alarms } from "./alarms.ts";
import { ClusterVersion } from "./cluster-version.ts";
import {
  type ClusterVersionRequest,
  type CommandRequest,
  type ConfigurationRequest,
  type DowngradeInfoRequest,
  decodeCommand,
  type MemberVersionRequest,
  type ProposalId,
  type PublishMemberRequest,
} from "./command.ts";
import { beginRead, type LongRequest } from "./long-read.ts";
import { Membership } from "./membership.ts";
import { isReadOnly } from "./quota-cost.ts";
import { consistentIndexKey, storedHistory, storeLineage, termKey } from "./stored-lineage.ts";
import { applyDeleteRange, applyPut, applyTxn, type KeySpace, type Outcome } from "./txn.ts";

const noChanges: readonly Change[] = [];

/** An answer and the revision of the store after it. */
export type Result<Body> =
  | { readonly ok: true; readonly revision: Revision; readonly answer: Body }
  | { readonly ok: false; readonly refusal: RefusalName };

/** The result of one entry. */
export interface Applied {
  /** Identifies the waiting client request; undefined for entries without a command. */
  readonly id: ProposalId | undefined;
  /** undefined when no client waits: there was no command, a member proposed it itself, or its room is `noCaller`. */
  readonly result: Result<Answer> | undefined;
  /** All of one revision, in order; empty when no key changed. */
  readonly changes: readonly Change[];
  /** The member whose attributes this entry published. */
  readonly published: MemberId | undefined;
  /** True when members, voters or addresses have changed. */
  readonly reconfigured: boolean;
  /** Name of the operation, also when it was refused; undefined for entries that clients do not see. */
  readonly operation: string | undefined;
}

/** Returns the room for the answer of a write that reads keys. */
export type RoomOf = (id: ProposalId) => AnswerRoom;
const alwaysUnlimited: RoomOf = () => unlimitedRoom;

export interface StateMachineOptions {
  readonly backend: Backend;
  readonly config: MemberConfig;
  /** Stored when the backend is empty. */
  readonly bootstrapMembers: readonly MemberRecord[];
  /** Does only the first piece of `load`. Keys and leases must not be used before a `reload`. */
  readonly withoutKeys?: boolean;
}

export class StateMachine {
  readonly store: Store;
  readonly lessor: Lessor;
  readonly membership: Membership;
  readonly alarms: Alarms;
  readonly auth: AuthStore;
  readonly cluster: ClusterVersion;
  readonly counts: KeyCounts = newKeyCounts();
  readonly #backend: Backend;
  readonly #space: KeySpace;
  #index: LogIndex = noIndex;
  #term: Term = noTerm;
  #lineage: Lineage = [];
  #isApplying = false;

  constructor({ backend, config, bootstrapMembers, withoutKeys = false }: StateMachineOptions) {
    this.#backend = backend;
    this.store = new Store(backend, config);
    this.lessor = new Lessor(backend, config);
    this.membership = new Membership(backend);
    this.alarms = new Alarms(backend);
    this.auth = new AuthStore(backend, config);
    this.cluster = new ClusterVersion(backend);
    this.#space = { store: this.store, lessor: this.lessor, counts: this.counts };
    if (withoutKeys) this.load(1).next();
    else this.reload();
    if (this.#index === noIndex && this.membership.records.length === 0) this.membership.bootstrap(bootstrapMembers);
  }

  /** Like {@link load}, but does all the work now. */
  reload(): void {
    finish(this.load(Number.POSITIVE_INFINITY));
  }

  /**
   * Replaces the state by that of the backend, which has changed. Drops all lease timers. The first piece replaces
   * everything except keys and leases. These must not be used until the work is complete.
   */
  *load(costPerPiece: number): Sliced<void> {
    this.#isApplying = true;
    const { index, term, lineage } = storedHistory(this.#backend);
    this.#index = index;
    this.#term = term;
    this.#lineage = lineage;
    this.membership.reload();
    this.alarms.reload();
    this.auth.reload();
    this.cluster.reload();
    yield* this.lessor.load(yield* this.store.load(costPerPiece));
    this.#isApplying = false;
  }

  /** Index of the last entry applied; 0 before the first. */
  get appliedIndex(): LogIndex {
    return this.#index;
  }

  /** Term of the last entry applied. */
  get appliedTerm(): Term {
    return this.#term;
  }

  /** Of the applied entries. */
  get lineage(): Lineage {
    return this.#lineage;
  }

  /**
   * True between two slices of an entry. Keys show the state before it, but the key lists of leases are incomplete. Also
   * true during a {@link load}.
   */
  get isApplying(): boolean {
    return this.#isApplying;
  }

  /** Like {@link begin}, but does all the work now. */
  apply(entry: Entry, nowMs: number): Applied {
    const begun = this.begin(entry, nowMs);
    return "changes" in begun ? begun : finish(begun);
  }

  /**
   * Applies the entry after {@link appliedIndex}. Only the primary's lease timers use `nowMs`.
   *
   * @returns the result, or the work for an entry that can cover many keys. That entry counts as applied when the work
   *   is complete. If a step ends before that, call `store.suspend`.
   */
  begin(entry: Entry, nowMs: number, roomOf = alwaysUnlimited): Applied | Sliced<Applied> {
    assert(!this.#isApplying, "an entry begins after the previous one is complete", entry.index);
    assert(
      entry.index === this.#index + 1,
      "entries are applied one after the other, each once",
      entry.index,
      this.#index,
    );
    assert(entry.term >= this.#term, "terms of applied entries never go back", entry.term, this.#term);
    if (entry.kind === "empty") {
      this.#noteApplied(entry);
      return withoutChanges({});
    }
    const { id, identity = anonymous, request } = decodeCommand(entry.data);
    if (request.type === "deleteRange" || request.type === "txn" || request.type === "leaseRevoke") {
      this.#isApplying = true;
      return this.#applyInSlices(entry, id, identity, request, roomOf(id));
    }
    this.#noteApplied(entry);
    switch (request.type) {
      case "publishMember": {
        const known = this.membership.publish(request.memberId, request);
        return withoutChanges({ id, published: known ? request.memberId : undefined });
      }
      case "memberVersion":
        if (this.membership.get(request.memberId) !== undefined) {
          this.cluster.setMemberVersion(request.memberId, request.version);
        }
        return withoutChanges({ id });
      case "clusterVersion":
        this.cluster.setVersion(request.version);
        return withoutChanges({ id });
      case "downgradeInfo":
        return withoutChanges({ id, result: this.#downgrade(request) });
      case "memberAdd":
      case "memberRemove":
      case "memberUpdate":
      case "memberPromote":
      case "memberReconfigure":
      case "leaveJoint": {
        assert(entry.kind === "configuration", "a change of members has an entry of its own kind");
        const outcome = this.membership.apply(request);
        // Answers of the Cluster service have no revision.
        const result = outcome.ok ? { ok: true as const, revision: revisionOf(0), answer: outcome.answer } : outcome;
        return withoutChanges({ id, result, reconfigured: outcome.ok });
      }
      case "put": {
        assert(entry.kind === "command", "an entry that changes no members is a command");
        const room = request.prevKv ? roomOf(id) : unlimitedRoom;
        const outcome = this.#refused(identity, request) ?? applyPut(this.#space, request, room);
        return this.#complete(id, request, outcome, room);
      }
      case "auth":
      case "compact":
      case "leaseGrant":
      case "alarm":
      case "leaseCheckpoint":
        assert(entry.kind === "command", "an entry that changes no members is a command");
        return this.#complete(id, request, this.#refused(identity, request) ?? this.#carryOut(request, nowMs));
      default:
        return unreachable(request);
    }
  }

  *#applyInSlices(
    entry: Entry,
    id: ProposalId,
    identity: Identity,
    request: LongWrite,
    room: AnswerRoom,
  ): Sliced<Applied> {
    assert(entry.kind === "command", "an entry that changes no members is a command");
    let outcome = this.#refused(identity, request);
    if (request.type === "txn") outcome ??= yield* applyTxn(this.#space, request, room);
    else if (request.type === "leaseRevoke") outcome ??= yield* this.#revoke(request);
    else outcome ??= { ok: true, answer: yield* applyDeleteRange(this.#space, request, room) };
    this.#isApplying = false;
    this.#noteApplied(entry);
    return this.#complete(id, request, outcome, room);
  }

  #noteApplied(entry: Entry): void {
    this.#index = entry.index;
    this.#backend.put("meta", consistentIndexKey, bytesOfCount(entry.index));
    if (entry.term === this.#term) return;
    this.#term = entry.term;
    this.#backend.put("meta", termKey, bytesOfCount(entry.term));
    this.#lineage = withTerm(this.#lineage, entry);
    storeLineage(this.#backend, this.#lineage);
  }

  /** Checks alarms before permissions, so a client without permission also learns of a full disk. */
  #refused(identity: Identity, request: StateRequest): Outcome<Answer> | undefined {
    const refusal = this.alarms.refusalOf(request) ?? this.#refusalByAuth(identity, request);
    reached("maintenance/committed-write-met-alarm", refusal === "noSpace");
    reached("auth/committed-write-denied", refusal === "permissionDenied");
    return refusal === undefined ? undefined : refused(refusal);
  }

  #complete(
    id: ProposalId,
    request: StateRequest,
    outcome: Outcome<Answer> | undefined,
    room = unlimitedRoom,
  ): Applied {
    const changes = this.store.finish();
    assert(outcome?.ok !== false || changes.length === 0, "a refused request changes nothing");
    room.release();
    let result: Applied["result"];
    if (!outcome?.ok) result = outcome;
    else if (!room.isClosed) result = { ok: true, revision: this.store.currentRevision, answer: outcome.answer };
    else if (room !== noCaller) result = refused(changes.length > 0 ? "answerOfWriteTooLarge" : "answerTooLarge");
    const operation = request.type === "auth" ? request.change.type : request.type;
    return { id, result, changes, published: undefined, reconfigured: false, operation };
  }

  /** Lease checkpoints need no permission, because only members propose them. */
  #refusalByAuth(identity: Identity, request: StateRequest): RefusalName | undefined {
    return request.type === "leaseCheckpoint" ? undefined : refusalOfCall(this.auth, this.lessor, identity, request);
  }

  /** Reads this member's applied state. The caller must ensure that it is recent enough. */
  range(request: RangeRequest): Result<RangeAnswer> {
    const result = this.store.range(request);
    this.counts.ranges += 1;
    return result.ok ? { ok: true, revision: this.store.currentRevision, answer: result.answer } : result;
  }

  /** Begins a read that may be too long for one step. Like {@link range}, it reads this member's applied state. */
  beginRead(request: LongRequest, room = unlimitedRoom): ReturnType<typeof beginRead> {
    assert(request.type !== "txn" || isReadOnly(request), "a transaction that may write is replicated");
    return beginRead(this.#space, request, room);
  }

  /** Hash of the history of keys up to that revision; 0: the current one. Reads every stored revision. */
  hashKv(
    revision: number,
  ): ({ readonly ok: true } & StoredHash) | { readonly ok: false; readonly refusal: RefusalName } {
    return this.store.hashKv(revision);
  }

  /** Like {@link hashKv} for the current revision, but reads only what was added since the last call. */
  runningHash(): StoredHash {
    return this.store.runningHash();
  }

  #carryOut(request: Exclude<StateRequest, LongWrite | PutRequest>, nowMs: number): Outcome<Answer> | undefined {
    switch (request.type) {
      case "compact": {
        const refusal = this.store.compact(request.revision);
        return refusal === undefined ? { ok: true, answer: { type: "compact" } } : refused(refusal);
      }
      case "leaseGrant":
        return this.#grant(request, nowMs);
      case "leaseCheckpoint":
        for (const checkpoint of request.checkpoints) {
          this.lessor.checkpoint(checkpoint.leaseId, checkpoint.remainingTtlSeconds);
        }
        return undefined;
      case "alarm":
        return { ok: true, answer: { type: "alarm", alarms: this.alarms.apply(request) } };
      case "auth":
        return this.auth.apply(request.change, { index: this.#index, nowMs });
      default:
        return unreachable(request);
    }
  }

  #downgrade(request: DowngradeInfoRequest): Result<Answer> {
    const refusal = this.cluster.setDowngrade(request);
    if (refusal !== undefined) return refused(refusal);
    return { ok: true, revision: this.store.currentRevision, answer: downgradeAnswer(this.cluster) };
  }

  #grant({ leaseId, ttlSeconds }: LeaseGrantRequest, nowMs: number) {
    const granted = this.lessor.grant(leaseId, ttlSeconds, nowMs);
    if (!granted.ok) return granted;
    return { ok: true as const, answer: { type: "leaseGrant" as const, leaseId, ttlSeconds: granted.ttlSeconds } };
  }

  /** Deletes the lease and its keys, in byte order and in one revision. Without keys there is no new revision. */
  *#revoke({ leaseId }: LeaseRevokeRequest): Sliced<Outcome<Answer>> {
    reached("lease/revoke-of-missing-lease", !this.lessor.has(leaseId));
    if (!this.lessor.has(leaseId)) return refused("leaseNotFound");
    for (const text of yield* this.lessor.sortedKeysOf(leaseId)) {
      const existed = this.store.deleteKey(text);
      assert(existed, "a key attached to a lease is live");
      reached("lease/revoke-deleted-key");
      this.lessor.detach(text);
      this.counts.deletes += 1;
      yield costOf(1, text.length);
    }
    this.lessor.remove(leaseId);
    return { ok: true, answer: { type: "leaseRevoke" } };
  }
}

/** Requests that use keys, leases, alarms or users. */
type StateRequest = Exclude<
  CommandRequest,
  PublishMemberRequest | MemberVersionRequest | ClusterVersionRequest | DowngradeInfoRequest | ConfigurationRequest
>;

/** Requests that can cover any number of keys. */
type LongWrite = Extract<StateRequest, { readonly type: "deleteRange" | "txn" | "leaseRevoke" }>;

/** The answer to every accepted Downgrade call. */
export function downgradeAnswer({ version }: Pick<ClusterVersion, "version">): Answer {
  return { type: "downgrade", version: version === undefined ? "" : `${version.major}.${version.minor}` };
}

/** The result of an entry that clients do not see as an operation. */
const withoutChanges = ({
  id,
  result,
  published,
  reconfigured = false,
}: Partial<Omit<Applied, "changes" | "operation">>): Applied => ({
  id,
  result,
  changes: noChanges,
  published,
  reconfigured,
  operation: undefined,
});

const refused = (refusal: RefusalName): { readonly ok: false; readonly refusal: RefusalName } => ({
  ok: false,
  refusal,
});
