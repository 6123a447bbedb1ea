/*
 * Periodic tasks of the leader: revoke expired leases, checkpoint long leases, compact old revisions, decide the
 * cluster version and, if configured, promote learners. All changes go through the log like client writes. A proposal
 * that is refused or lost is repeated at a later check.
 */

import { compareReleases, releaseOf, releaseText } from "../../apply/cluster-version.ts";
import type { CommandRequest } from "../../apply/command.ts";
import type { StateMachine } from "../../apply/state-machine.ts";
import type { MemberConfig } from "../../config.ts";
import { reached } from "../../coverage/reached.ts";
import type { RefusalName } from "../../errors.ts";
import type { Raft } from "../../raft/raft.ts";
import type { Outbox } from "../outbox.ts";
import type { PeerLinks } from "../peer-links.ts";
import type { Proposals } from "../proposals.ts";
import { refusalOfPromote } from "../requests/cluster.ts";
import { reusedLeaseIds } from "../unapplied-leases.ts";
import { AutoCompaction } from "./auto-compaction.ts";

export interface LeaderTasksOptions {
  readonly raft: Raft;
  readonly links: PeerLinks;
  readonly machine: StateMachine;
  readonly config: MemberConfig;
  readonly proposals: Proposals;
  readonly outbox: Outbox;
  /** The release this member runs. */
  readonly version: string;
  /** When this incarnation started. */
  readonly nowMs: number;
}

/** Time after which a version that was proposed but not applied is proposed again. */
const versionRetryMs = 1_000;

export class LeaderTasks {
  readonly #options: LeaderTasksOptions;
  readonly #autoCompaction: AutoCompaction;
  #versionsCheckedMs = Number.NEGATIVE_INFINITY;
  #memberVersionProposedMs = Number.NEGATIVE_INFINITY;
  #clusterVersionProposedMs = Number.NEGATIVE_INFINITY;
  #leasesCheckedMs = Number.NEGATIVE_INFINITY;
  #promotedMs = Number.NEGATIVE_INFINITY;

  constructor(options: LeaderTasksOptions) {
    this.#options = options;
    this.#autoCompaction = new AutoCompaction(options.config, options.nowMs);
  }

  tick(nowMs: number): void {
    this.#checkLeases(nowMs);
    this.#compact(nowMs);
    if (this.#options.config.promoteLearners) this.#promoteLearner(nowMs);
    this.#checkVersions(nowMs);
  }

  /**
   * Promotes one learner at a time, under the same rules as an operator's request. The learner must also be online and
   * receive appends at present: a voter that disappears again harms the cluster more than a learner that waits.
   */
  #promoteLearner(nowMs: number): void {
    const { raft, links, machine, config } = this.#options;
    // Time for the previous promotion to be committed.
    if (nowMs - this.#promotedMs < config.electionTicks * config.tickMs) return;
    if (raft.role !== "leader" || raft.transferee !== undefined || raft.configuration.outgoing.length > 0) return;
    const { records } = machine.membership;
    const ready = records.find(({ memberId, isLearner, name }) => {
      if (!isLearner || name === "") return false;
      const progress = raft.progressOf(memberId);
      if (progress?.state !== "replicate" || !progress.recentActive) return false;
      return refusalOfPromote(memberId, { raft, links, records, isStrict: config.strictReconfig }) === undefined;
    });
    if (ready === undefined) return;
    reached("membership/learner-promoted-by-leader");
    this.#promotedMs = nowMs;
    this.#propose({ type: "memberPromote", memberId: ready.memberId }, nowMs);
  }

  /** Each member publishes its own release. The leader then decides the cluster version. */
  #checkVersions(nowMs: number): void {
    const { raft, machine, config, version } = this.#options;
    const { cluster, membership } = machine;
    // Until the version is decided, checks every tick, because clients wait for it.
    const everyMs = cluster.version === undefined ? config.tickMs : config.versionCheckMs;
    if (config.versionCheckMs === 0 || nowMs - this.#versionsCheckedMs < everyMs) return;
    this.#versionsCheckedMs = nowMs;
    const own = releaseOf(version);
    const known = cluster.memberVersion(raft.id);
    const isKnown = own !== undefined && known !== undefined && compareReleases(own, known) === 0;
    if (!isKnown && raft.leaderId !== undefined && nowMs - this.#memberVersionProposedMs >= versionRetryMs) {
      this.#memberVersionProposedMs = nowMs;
      this.#propose({ type: "memberVersion", memberId: raft.id, version }, nowMs);
    }
    if (raft.role !== "leader" || !machine.lessor.isPrimary) return;
    const members = membership.records.map((record) => record.memberId);
    const decided = cluster.decide(members);
    if (decided !== undefined && nowMs - this.#clusterVersionProposedMs >= versionRetryMs) {
      this.#clusterVersionProposedMs = nowMs;
      this.#propose({ type: "clusterVersion", version: releaseText(decided) }, nowMs);
    }
    if (cluster.isDowngradeOver(members)) {
      reached("version/downgrade-completed");
      this.#propose({ type: "downgradeInfo", enabled: false, targetVersion: "" }, nowMs);
    }
  }

  #checkLeases(nowMs: number): void {
    const { raft, machine, config } = this.#options;
    if (nowMs - this.#leasesCheckedMs < config.leaseCheckMs) return;
    this.#leasesCheckedMs = nowMs;
    reached("lease/expired-during-transfer", raft.transferee !== undefined && machine.lessor.hasExpired(nowMs));
    // Held proposals of the member itself are dropped. A dropped checkpoint would stay in flight and block renewals.
    if (raft.role !== "leader" || raft.holdsProposals) return;
    const expired = machine.lessor.expired(nowMs, config.leaseRevokesPerCheckMax);
    const due = machine.lessor.checkpointsDue(nowMs, config.leaseCheckpointsPerCheckMax);
    if (expired.length === 0 && due.length === 0) return;
    // If the revoke of such an id fails, the lessor reports the lease again.
    const reused = reusedLeaseIds(raft);
    for (const leaseId of expired) {
      if (reused.has(leaseId)) continue;
      if (this.#propose({ type: "leaseRevoke", leaseId }, nowMs) === undefined) machine.lessor.counts.expired += 1;
    }
    const checkpoints = due.filter(({ leaseId }) => !reused.has(leaseId));
    const isProposed =
      checkpoints.length > 0 && this.#propose({ type: "leaseCheckpoint", checkpoints }, nowMs) === undefined;
    for (const { leaseId } of due) {
      if (!isProposed || reused.has(leaseId)) machine.lessor.checkpointRefused(leaseId, nowMs);
    }
  }

  #compact(nowMs: number): void {
    const { raft, machine, outbox } = this.#options;
    // After a pause or during a transfer, the proposal would be lost, and the next check may be minutes away.
    if (raft.holdsProposals) return;
    const { currentRevision, compactRevision } = machine.store;
    const leads = raft.role === "leader";
    const wanted = this.#autoCompaction.tick({ nowMs, leads, currentRevision, compactRevision });
    if (wanted === undefined) return;
    const { revision, retention } = wanted;
    reached("maintenance/automatic-compaction");
    outbox.event({ type: "autoCompaction", revision, retention });
    this.#propose({ type: "compact", revision, physical: false }, nowMs);
  }

  /** Proposes without a waiting client. A refused proposal is repeated at the next check. */
  #propose(request: CommandRequest, nowMs: number): RefusalName | undefined {
    return this.#options.proposals.propose(request, { requestId: undefined, nowMs });
  }
}
