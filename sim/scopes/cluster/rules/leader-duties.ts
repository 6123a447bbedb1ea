/*
 * Checks that a leader does the work that no client requests: it raises the alarm for its full disk, promotes learners,
 * reports its release, decides the cluster version, and writes lease checkpoints.
 *
 * A duty is overdue if it was due at every tick of its time limit and the leader has no entry in flight. So a slow disk
 * or a lost quorum cannot cause a report. Each time limit allows for one proposal that is dropped and repeated.
 */
import { decodeLease, defaultMemberConfig, indexOf, Raft, versionOf } from "../../../../core/index.ts";
import { downgradeTarget, reportedVersion, withoutPatch } from "../machine/stored-versions.ts";
import { entriesOf, type WatchedProcess } from "./watched-process.ts";

interface Duty {
  readonly rule: string;
  /** Continues "it did not …", and identifies the duty from tick to tick. */
  readonly text: string;
  readonly limitMs: number;
}

/** With more leases, a leader spreads their checkpoints and expiries over time. */
const leasesMax = 15;
/** Time after which a leader must have proposed a version again. */
const versionRetryMs = 1_000;

const minorOf = (version: string): number => Number(version.split(".")[1]);

export class LeaderDuties {
  readonly #watched: WatchedProcess;
  /** Low limits may refuse the leader's own proposals for any length of time. */
  readonly #hasLowLimits: boolean;
  /** By text: the number of consecutive ticks at which a duty was due. */
  #dueTicks = new Map<string, number>();
  #isDiskFull = false;
  #lastTickMs = 0;
  #lastTerm = 0;
  #lastAlarms: unknown;
  #lastRenewals = 0;
  /** These duties change only when an entry is applied. */
  #versionDuties: { readonly index: number; readonly duties: readonly Duty[] } | undefined;
  /** Ticks since a learner that has caught up was last active. */
  #silentTicks = 0;
  /** The last term in which this leader held proposals or its clock jumped. A lease may have expired meanwhile. */
  #disturbedTerm = 0;

  constructor(watched: WatchedProcess) {
    this.#watched = watched;
    const limits = ["uncommittedBytesMax", "proposalsMax", "requestBytesMax"] as const;
    this.#hasLowLimits = limits.some((limit) => watched.config[limit] < defaultMemberConfig[limit]);
  }

  noteDisk(isFull: boolean): void {
    this.#isDiskFull = isFull;
    this.#dueTicks.clear();
  }

  afterTick(nowMs: number): void {
    const { member, config, fail } = this.#watched;
    const { raft, alarms } = member;
    const isClockSteady = Math.abs(nowMs - this.#lastTickMs - config.tickMs) <= 2;
    this.#lastTickMs = nowMs;
    if (raft.role !== "leader" || this.#hasLowLimits || !(raft instanceof Raft)) return;
    const isDisturbed = !isClockSteady || raft.holdsProposals || alarms.some(({ alarm }) => alarm === "corrupt");
    if (isDisturbed) this.#disturbedTerm = raft.term;
    const isInOffice = raft.term === this.#lastTerm && raft.termAt(indexOf(member.appliedIndex)) === raft.term;
    const mayAct = isInOffice && !isDisturbed && alarms === this.#lastAlarms;
    this.#lastTerm = raft.term;
    this.#lastAlarms = alarms;
    const duties = mayAct
      ? [...this.#alarm(), ...this.#promotion(raft), ...this.#version(), ...this.#checkpoints()]
      : [];
    if (duties.length + this.#dueTicks.size === 0) return;
    const before = this.#dueTicks;
    this.#dueTicks = new Map();
    for (const { rule, text, limitMs } of duties) {
      const ticks = (before.get(text) ?? 0) + 1;
      this.#dueTicks.set(text, ticks);
      // Each of the two attempts waits for a tick.
      if ((ticks - 2) * config.tickMs > limitMs && member.appliedIndex === raft.lastIndex) {
        fail(rule, `as an idle leader it did not ${text} within ${ticks * config.tickMs} ms`);
      }
    }
  }

  #electionMs(): number {
    return this.#watched.config.electionTicks * this.#watched.config.tickMs;
  }

  #alarm(): Duty[] {
    if (!this.#isDiskFull || this.#watched.member.alarms.length > 0) return [];
    return [
      { rule: "alarm-overdue", text: "raise the NOSPACE alarm for its full disk", limitMs: 2 * this.#electionMs() },
    ];
  }

  #promotion(raft: Raft): Duty[] {
    const { config, member } = this.#watched;
    const { voters, outgoing, learners } = raft.configuration;
    if (!config.promoteLearners || outgoing.length > 0 || member.members.some(({ name }) => name === "")) return [];
    // The check for a quorum resets `recentActive` once in an election timeout.
    const ready = learners
      .map((id) => raft.progressOf(id))
      .filter((progress) => progress?.state === "replicate" && progress.matchIndex >= raft.stableIndex);
    this.#silentTicks = ready.some((progress) => progress?.recentActive) ? 0 : this.#silentTicks + 1;
    if (ready.length === 0 || this.#silentTicks > 1) return [];
    const text = `add a learner that has caught up to the voters ${voters.join(", ")}`;
    return [{ rule: "promotion-overdue", text, limitMs: 3 * this.#electionMs() }];
  }

  #version(): readonly Duty[] {
    const index = this.#watched.member.appliedIndex;
    if (this.#versionDuties?.index !== index) this.#versionDuties = { index, duties: this.#readVersions() };
    return this.#versionDuties.duties;
  }

  /** Once all members have reported the same release, it is the cluster version, and a downgrade to it is over. */
  #readVersions(): Duty[] {
    const { config, member, backend } = this.#watched;
    if (config.versionCheckMs === 0) return [];
    const limitMs = 2 * (config.versionCheckMs + versionRetryMs);
    const own = withoutPatch(versionOf(member.identity));
    if (reportedVersion(backend, member.identity.memberId) !== own)
      return [{ rule: "release-overdue", text: `report its release ${own}`, limitMs }];
    const reports = new Set(member.members.map(({ memberId }) => reportedVersion(backend, memberId)));
    const [version] = reports;
    if (version === undefined || reports.size > 1) return [];
    const target = downgradeTarget(backend);
    // An operator can cancel a downgrade and enable a second one before the version has risen again. Members cannot
    // serve a version two below their release, so that downgrade waits for them, as in etcd.
    if (target !== undefined && minorOf(version) - minorOf(target) > 1) return [];
    const expected = target ?? version;
    const rule = "version-overdue";
    if (member.clusterVersion !== expected) return [{ rule, text: `set the cluster version to ${expected}`, limitMs }];
    return target === version ? [{ rule, text: `end the completed downgrade to ${target}`, limitMs }] : [];
  }

  /** The stored time has whole seconds, and a new leader adds an election timeout to it. */
  #checkpoints(): Duty[] {
    const { config, member, backend } = this.#watched;
    if (!config.leaseCheckpoints || this.#disturbedTerm === member.raft.term) return [];
    const renewals = member.counts.leases.renewed;
    const wasRenewed = renewals !== this.#lastRenewals;
    this.#lastRenewals = renewals;
    const stored = wasRenewed ? [] : entriesOf(backend, "lease");
    if (stored.length > Math.min(leasesMax, config.leaseCheckpointsPerCheckMax, config.leaseRevokesPerCheckMax))
      return [];
    const limitMs = 1_000 + this.#electionMs() + 2 * (config.leaseCheckpointMs + config.leaseCheckMs);
    return stored.flatMap(([, value]) => {
      const { leaseId, ttlSeconds, remainingTtlSeconds } = decodeLease(value);
      const seconds = remainingTtlSeconds > 0 ? remainingTtlSeconds : ttlSeconds;
      const text = `record that lease ${leaseId} has less than ${seconds} s left`;
      return seconds * 1_000 > limitMs + 1_000 ? [{ rule: "checkpoint-overdue", text, limitMs }] : [];
    });
  }
}
