/*
 * The state of a member that a world reads between two steps: for invariants, metrics and status pages.
 */
import { releaseText } from "../apply/cluster-version.ts";
import type { StateMachine } from "../apply/state-machine.ts";
import { refusalOfRoot } from "../auth/access.ts";
import type { Credential } from "../auth/identity.ts";
import type { MemberCounts } from "../counts.ts";
import type { RefusalName } from "../errors.ts";
import type { LogIndex, MemberId, Revision } from "../ids.ts";
import type { RaftView } from "../raft/ready.ts";
import type { AlarmRecord, MemberRecord } from "../request.ts";
import type { MemberIdentity } from "../server/member-identity.ts";
import type { Modules } from "./modules.ts";

export class MemberView {
  readonly #identity: MemberIdentity;
  readonly #modules: Modules;
  readonly #machine: StateMachine;
  readonly #raft: RaftView;

  constructor(identity: MemberIdentity, modules: Modules) {
    this.#identity = identity;
    this.#modules = modules;
    this.#machine = modules.machine;
    this.#raft = modules.raft;
  }

  get raft(): RaftView {
    return this.#raft;
  }
  get identity(): MemberIdentity {
    return this.#identity;
  }
  /** The cluster version, such as 3.6.0; undefined until it is decided. */
  get clusterVersion(): string | undefined {
    const { version } = this.#machine.cluster;
    return version === undefined ? undefined : releaseText(version);
  }
  get appliedIndex(): LogIndex {
    return this.#machine.appliedIndex;
  }
  get currentRevision(): Revision {
    return this.#machine.store.currentRevision;
  }
  get compactRevision(): Revision {
    return this.#machine.store.compactRevision;
  }
  /** Highest revision up to which this member's backend has removed old entries; −1 when never. */
  get compactedPhysically(): number {
    return this.#machine.store.compactedPhysically;
  }
  get members(): readonly MemberRecord[] {
    return this.#machine.membership.records;
  }
  /** Differs after each change of users, roles or the switch of authentication. */
  get authVersion(): number {
    return this.#machine.auth.version;
  }
  get alarms(): readonly AlarmRecord[] {
    return this.#machine.alarms.records;
  }
  /** True between two slices of one entry, or of the load of a received snapshot. */
  get isApplying(): boolean {
    return this.#machine.isApplying;
  }
  /** True while the keys of a received snapshot are loaded. They cannot be hashed meanwhile. */
  get isLoading(): boolean {
    return this.#modules.applier.isLoading;
  }
  /** The part of {@link counts} that is cheap to read. */
  get readCounts(): MemberCounts["reads"] {
    return this.#modules.reads.counts;
  }
  /** Counters of this incarnation. */
  get counts(): MemberCounts {
    const { store, counts: keys, lessor, auth } = this.#machine;
    const { pieces, entries, isPending } = store.compactionCounts;
    return {
      keys,
      liveKeys: store.liveKeyCount,
      compactedEntries: entries,
      compactionPieces: pieces,
      isCompacting: isPending,
      leases: lessor.counts,
      watches: this.#modules.hub.counts,
      authRevision: auth.revision,
      writes: { waiting: this.#modules.proposals.count, failed: this.#modules.proposals.failed },
      reads: this.#modules.reads.counts,
      snapshotsSent: this.#modules.snapshots.sent,
      snapshotsReceived: this.#modules.snapshots.received,
      snapshotFrom: this.#modules.snapshots.arrivingFrom,
      isInstalling: this.#modules.snapshots.isInstalling,
    };
  }
  /** True when that member was removed. It can never be added again. */
  isRemoved(memberId: MemberId): boolean {
    return this.#machine.membership.isRemoved(memberId);
  }
  /** Hash of the key space at a revision, to compare members; 0: the current revision. */
  hashKv(revision: number): ReturnType<StateMachine["hashKv"]> {
    return this.#machine.hashKv(revision);
  }

  /** Hash of users, roles and the authentication switch, to compare members. */
  authHash(): number {
    return this.#machine.auth.hash();
  }

  /** Returns why the caller may not make a call that needs the root role. For calls that the world answers itself. */
  refusalOfOperator(credential: Credential | undefined, nowMs: number): RefusalName | undefined {
    const caller = this.#modules.authenticator.identify(credential, nowMs);
    if (caller.type === "refused") return caller.refusal;
    if (caller.type === "later") return "invalidAuthToken";
    return refusalOfRoot(this.#machine.auth, caller.identity);
  }

  /**
   * Like {@link hashKv} for the current revision, but reads only what was added since the last call. For frequent
   * comparisons.
   */
  runningHash(): ReturnType<StateMachine["runningHash"]> {
    return this.#machine.runningHash();
  }
}
