/*
 * A member across its incarnations: its disk, its wall clock, the faults that affect it, and its current process.
 */

import {
  type Entry,
  isDiskConfirmed,
  type MemberConfig,
  type MemberId,
  nextIncarnation,
  Raft,
  type Random,
  type RegisterReply,
  refusalOfStart,
} from "../../../../core/raft-only.ts";
import { SimRandom } from "../../../machine/random.ts";
import { fail, LimitReached } from "../failure.ts";
import type { RaftSetup } from "../plan/setup.ts";
import { StateBackend } from "./backend.ts";
import { idOfSlot, isListed, isSoleVoter } from "./configuration.ts";
import { Disk } from "./disk.ts";
import type { LogEnd } from "./log-model.ts";
import { encodeChanges, type MachineState } from "./machine.ts";
import type { ProcessObserver } from "./observer.ts";
import { Process } from "./process.ts";

/** What all members of a run share. */
export interface SharedState {
  readonly setup: RaftSetup;
  readonly config: MemberConfig;
  readonly seed: number;
  readonly initialState: MachineState;
  /** All snapshots that were sent, by number. */
  readonly snapshots: MachineState[];
  observe(member: Member, raft: Raft, backend: StateBackend): ProcessObserver;
}

/** The wall clock advances by this much from one start to the next. */
const startIntervalMs = 8_000;
/** A date in 2001, so that incarnation numbers are as large as those of real members. */
export const firstWallClockMs = 1e12;

export class Member {
  readonly id: MemberId;
  readonly slot: number;
  readonly name: string;
  disk: Disk;
  /** Undefined while the member is down. */
  process: Process | undefined;
  wallClockMs = firstWallClockMs;
  /** Ticks that all its processes have handled. */
  ticks = 0;
  /** All its incarnations, oldest first. */
  readonly incarnations: number[] = [];
  /** It must not start. */
  isStopped = false;
  /** It has exited because its history has diverged. It is started again, and must refuse. */
  hasDiverged = false;
  /** Number of further inputs that belong to its current step. */
  batchedInputs = 0;
  /** It crashes after that many further outputs. */
  plannedCrash: { outputs: number; readonly seed: number } | undefined;
  /** Its disk was restored, wiped or damaged at some time. */
  hasLostState = false;
  /** It has lost a term, a vote or entries, and its disk does not record that yet. */
  isUnaware = false;
  /** The ends of logs that it has reported to a recovering member from its present disk, and from those it has lost. */
  reportedLogEnds: LogEnd[] = [];
  readonly lostLogEnds: LogEnd[] = [];
  /** The reports that its present incarnation has received from other members. */
  receivedReports: RegisterReply[] = [];
  /** Its last start had a reason to take its disk for an old copy. */
  isInDoubt = false;
  hasBeenInDoubt = false;
  /** Present from the restore of a disk on which it is the sole voter until it has recovered. */
  ownHistory: OwnHistory | undefined;
  readonly #environment: SharedState;
  readonly #random: Random;

  constructor(slot: number, environment: SharedState) {
    this.id = idOfSlot(slot);
    this.slot = slot;
    this.name = `n${slot + 1}`;
    this.disk = new Disk(environment.initialState, environment.setup.logFormat);
    this.#environment = environment;
    this.#random = new SimRandom(environment.seed, slot + 1);
  }

  get raft(): Raft | undefined {
    return this.process?.raft;
  }
  get state(): MachineState {
    return this.process === undefined ? this.disk.backend.state : this.process.backend.state;
  }
  /** It takes no part in the rest of the run. */
  get isGone(): boolean {
    return this.isStopped || this.hasDiverged;
  }
  get isLeader(): boolean {
    return this.process?.raft.role === "leader";
  }
  /** It recovers only because its disk may be an old copy. */
  get isOnlyInDoubt(): boolean {
    return this.raft?.recoveryStatus === "recovering" && !this.raft.hardState.isRecovering;
  }
  /** It has lost state, and is not known to have recovered. */
  get mayLackState(): boolean {
    return this.hasLostState && (this.ownHistory !== undefined || this.raft?.recoveryStatus !== "normal");
  }

  /** @returns undefined if it refuses to start */
  start(): Process | undefined {
    const { disk } = this;
    if (refusalOfStart(disk.history) !== undefined) return undefined;
    const { config, setup, snapshots } = this.#environment;
    this.#beginIncarnation();
    this.receivedReports = [];
    this.isInDoubt = setup.recovery && (disk.evidence === "copied" || config.distrustDisk);
    this.hasBeenInDoubt ||= this.isInDoubt;
    const log = disk.open(this, config);
    const backend = new StateBackend(this, disk.backend, snapshots);
    const raft = new Raft({
      id: this.id,
      configuration: backend.state.configuration,
      config,
      hardState: disk.log.hardState,
      snapshotIndex: disk.log.base.index,
      snapshotTerm: disk.log.base.term,
      entries: log?.entries ?? [...disk.log.entries],
      appliedIndex: backend.state.index,
      random: this.#random,
      incarnation: disk.incarnation,
      recoveryStatus: setup.recovery ? "checking" : "normal",
      disk: disk.evidence,
      lineage: backend.state.lineage,
      hasRemovedMembers: backend.state.removed.length > 0,
      hasServed: () => false,
      wasVoter: (id) => backend.state.voted.includes(id),
      leaveJoint: () => encodeChanges([]),
    });
    if (
      setup.recovery &&
      raft.recoveryStatus === "normal" &&
      raft.lastIndex > 0 &&
      isListed(raft.configuration, this.id) &&
      !this.#isCertainlyAlone()
    ) {
      fail("check-ended-early", this, "trusts its disk without asking the other members");
    }
    this.process = new Process({
      raft,
      backend,
      config,
      log,
      observer: this.#environment.observe(this, raft, backend),
    });
    return this.process;
  }

  /** @param seed decides which unsynced data survives; 0: none */
  crash(seed: number): void {
    // The machine restarts in every second crash.
    if (this.raft !== undefined && isDiskConfirmed(this.raft))
      this.disk.evidence = this.incarnations.length % 2 === 1 ? "unchanged" : "unknown";
    this.disk.losePower(seed, this.process?.backend.image);
    this.process = undefined;
    this.batchedInputs = 0;
    this.plannedCrash = undefined;
  }

  recordLoss(): void {
    this.hasLostState = true;
    this.lostLogEnds.push(...this.reportedLogEnds);
    this.reportedLogEnds = [];
  }

  /** Whether its files are untouched, and show that no other member has ever existed. */
  #isCertainlyAlone(): boolean {
    const { evidence, backend, log } = this.disk;
    const { configuration, removed, index } = backend.state;
    return (
      evidence === "unchanged" &&
      !this.isInDoubt &&
      isSoleVoter(configuration, this.id) &&
      configuration.learners.length + removed.length === 0 &&
      log.entries.every((entry) => entry.index <= index || entry.kind !== "configuration")
    );
  }

  #beginIncarnation(): void {
    this.wallClockMs += startIntervalMs;
    const previous = this.disk.incarnation;
    const generate = (): number => nextIncarnation({ previous, wallClockMs: this.wallClockMs, random: this.#random });
    const next = generate();
    if (next <= previous) fail("incarnation-fell", this, `starts incarnation ${next} after ${previous}`);
    if (this.incarnations.includes(next)) {
      // A random number may repeat once. It repeats twice more with a probability of at most 2^-36.
      if (generate() === next && generate() === next)
        fail("incarnation-repeated", this, `always starts incarnation ${next} from this disk and clock`);
      throw new LimitReached(`${this.name} repeats a random incarnation number`);
    }
    this.incarnations.push(next);
    this.disk.incarnation = next;
  }
}

/** What a restored sole voter has done next to its cluster. */
export interface OwnHistory {
  /** The last write that it has committed alone. */
  lastWrite: Pick<Entry, "index" | "term"> | undefined;
  /** Its disk and the answers cannot show that the cluster has all of its writes. */
  mayHaveWritten: boolean;
  /** They show it up to this index. A later entry that is compacted may have been a write. */
  readonly sharedIndex: number;
  /** The end of the restored log, and the last snapshot that the restored backend had received. */
  readonly restoredIndex: number;
  readonly installedAt: number;
}
