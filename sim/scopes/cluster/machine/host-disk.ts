/*
 * The disk of a simulated machine: the log and the backend, the times of their syncs, and disk faults. Syncs are
 * grouped: one log sync runs at a time, and the next one covers everything written in the meantime.
 *
 * The disk outlives processes. Its owner schedules the ends of syncs and reports them to the member.
 */
import {
  type DiskEvidence,
  type HistoryRecord,
  type LogOperation,
  type Random,
  type WriteId,
  writeIdOf,
} from "../../../../core/index.ts";
import { combine32, remainder } from "../../../machine/random.ts";
import { SimBackend } from "../../backend/backend.ts";
import { kinds } from "../event-kinds.ts";
import { type SegmentContent, SimDisk } from "./disk.ts";

/** A copy of a machine's disk. */
export interface DiskCopy {
  readonly disk: SimDisk;
  readonly backend: SimBackend;
  readonly incarnation: number;
  readonly evidence: DiskEvidence;
  readonly history: HistoryRecord;
}

export interface HostDiskOptions {
  readonly slot: number;
  readonly seed: number;
  readonly syncMs: { readonly min: number; readonly max: number };
  /** Schedules an event for the current process. */
  readonly schedule: (afterUs: number, kind: number, number: number, payload: unknown) => void;
}

/**
 * Steps between two commits of the backend. Members use different intervals, so that crashes fall between different
 * commits.
 */
const commitIntervals: readonly number[] = [1, 3, 10, 50, 1_000_000];

/** Bytes that the log can still write when the disk is full. A real member reserves such space beforehand. */
const reserveBytes = 128 * 1_024;

export class HostDisk {
  readonly #options: HostDiskOptions;
  #disk = new SimDisk();
  #backend = new SimBackend();
  /** Incarnation of the last process that used this disk; 0 before the first. Durable as soon as it is set. */
  incarnation = 0;
  /** What a real member would find out about its files. */
  evidence: DiskEvidence = "unknown";
  /** Durable as soon as it is set. */
  history: HistoryRecord = {};
  #slowByUs = 0;
  #syncRunning = false;
  /** Highest write that needs a sync and is not covered by the running one; 0: none. */
  #syncWanted = 0;
  #syncs = 0;
  #backendSyncRunning = false;
  #isFull = false;
  /** Space left for the log while the disk is full. */
  #spaceBytes = 0;
  /** The current process has failed to write something because the disk is full. */
  #hasFailedWrite = false;
  /** Whether the current process was told that the disk is full. */
  #reportedFull = false;
  /** Backend syncs that wait for space. */
  #heldSyncs: WriteId[] = [];
  #failingSyncs: "none" | "next" | "all" = "none";
  readonly #commitInterval: number;
  #stepsToCommit: number;

  constructor(options: HostDiskOptions) {
    this.#options = options;
    this.#commitInterval = commitIntervals[combine32(options.seed, options.slot) % commitIntervals.length] ?? 1;
    this.#stepsToCommit = this.#commitInterval;
  }

  get segmentNames(): readonly string[] {
    return this.#disk.segmentNames;
  }

  get backend(): SimBackend {
    return this.#backend;
  }

  // ---- lives ---------------------------------------------------------------------------------------------------

  /** Opens the disk for a new process. Everything that the process reads is durable from then on. */
  open(): readonly SegmentContent[] {
    this.#backend.synced(this.#backend.lastCommit);
    return this.#disk.open();
  }

  /**
   * Ends the process. Unsynced data survives a kill, and partly survives a power loss. After a failed sync, a part of
   * the data that it covered survives.
   *
   * @returns what was lost, as the end of a sentence; empty when nothing was lost
   */
  processEnded(how: {
    readonly powerLoss: boolean;
    readonly failed?: "log" | "backend" | undefined;
    readonly random: () => Random;
  }): string {
    this.#syncRunning = false;
    this.#syncWanted = 0;
    this.#backendSyncRunning = false;
    this.#hasFailedWrite = false;
    this.#reportedFull = false;
    this.#heldSyncs = [];
    if (how.powerLoss && this.evidence === "unchanged") this.evidence = "unknown";
    const losesLog = how.powerLoss || how.failed === "log";
    const losesBackend = how.powerLoss || how.failed === "backend";
    if (!losesBackend) this.#backend.crash();
    if (!losesLog && !losesBackend) return "";
    const random = how.random();
    const operations = losesLog ? this.#disk.losePower(random) : 0;
    const commits = losesBackend ? this.#backend.losePower(random) : 0;
    const why = how.powerLoss ? "power lost" : "lost";
    return `, ${why}: ${operations} log operations, ${commits} backend commits`;
  }

  slow(byMs: number): void {
    this.#slowByUs = byMs * 1_000;
  }

  fill(): void {
    if (this.#isFull) return;
    this.#isFull = true;
    this.#spaceBytes = reserveBytes;
  }

  /**
   * Returns whether the disk is full when the member does not know it yet; undefined when there is nothing to report.
   */
  takeSpaceChange(): boolean | undefined {
    const isFull = this.#isFull && this.#hasFailedWrite;
    if (isFull === this.#reportedFull) return undefined;
    this.#reportedFull = isFull;
    return isFull;
  }

  failSyncs(how: { readonly persistent: boolean }): void {
    this.#failingSyncs = how.persistent ? "all" : "next";
  }

  /** Ends all faults of the disk. Lost content stays lost. */
  repair(): void {
    this.#slowByUs = 0;
    this.#failingSyncs = "none";
    this.freeSpace();
  }

  freeSpace(): void {
    this.#isFull = false;
    const held = this.#heldSyncs;
    this.#heldSyncs = [];
    for (const writeId of held) this.syncBackend(writeId);
  }

  /**
   * No process may be running.
   *
   * @returns which bit was flipped; undefined when the log is empty
   */
  damageLog(random: Random): string | undefined {
    return this.#disk.damage(random);
  }

  /** @param unsynced 0: only what is certain to survive a power loss. Default: everything */
  copy(unsynced?: 0): DiskCopy {
    const { incarnation, evidence, history } = this;
    return { disk: this.#disk.copy(unsynced), backend: this.#backend.copy(unsynced), incarnation, evidence, history };
  }

  /**
   * No process may be running.
   *
   * @param how `wholeDisk`: the machine is rolled back, so its files keep their identities
   */
  restore(copy: DiskCopy, how: { readonly wholeDisk: boolean }): void {
    this.evidence = how.wholeDisk && copy.evidence !== "copied" ? "unknown" : "copied";
    this.#disk = copy.disk.copy();
    this.#backend = copy.backend.copy();
    this.incarnation = copy.incarnation;
    this.history = copy.history;
  }

  /** No process may be running. */
  wipe(): void {
    this.#disk = new SimDisk();
    this.#backend = new SimBackend();
    this.incarnation = 0;
    this.history = {};
    this.evidence = "unknown";
  }

  // ---- what a member asks for ----------------------------------------------------------------------------------

  /**
   * @returns false when the disk is full and the reserved space does not suffice
   * @throws InvariantViolation when the operations contradict the content of the disk
   */
  write(operations: readonly LogOperation[]): boolean {
    for (const operation of operations) {
      if (this.#isFull && !this.#fits(operation)) return false;
      this.#disk.carryOut(operation);
    }
    return true;
  }

  #fits(operation: LogOperation): boolean {
    this.#hasFailedWrite = true;
    if (operation.type === "append") this.#spaceBytes -= operation.bytes.length;
    else if (operation.type === "remove") this.#spaceBytes += this.#disk.sizeOf(operation.segment);
    return this.#spaceBytes >= 0;
  }

  /** Commits the backend. When the disk is full, the writes since the last commit stay in memory. */
  #commit(): number {
    if (!this.#isFull) return this.#backend.commit();
    this.#hasFailedWrite = true;
    return this.#backend.lastCommit;
  }

  /** Makes this write and all earlier ones durable, with a sync that starts now or after the running one. */
  sync(writeId: WriteId): void {
    this.#syncWanted = writeId;
    if (!this.#syncRunning) this.#beginSync();
  }

  syncBackend(writeId: WriteId): void {
    if (this.#isFull) {
      this.#hasFailedWrite = true;
      this.#heldSyncs.push(writeId);
      return;
    }
    this.#options.schedule(this.#syncUs() * 2, kinds.backendSynced, this.#commit(), writeId);
  }

  /** Called after each step of the member. */
  stepped(): void {
    this.#stepsToCommit -= 1;
    if (this.#stepsToCommit > 0) return;
    this.#stepsToCommit = this.#commitInterval;
    this.#commit();
  }

  ticked(): void {
    const commit = this.#commit();
    if (this.#backendSyncRunning || this.#backend.unsyncedCommits === 0) return;
    this.#backendSyncRunning = true;
    this.#options.schedule(this.#syncUs() * 4, kinds.backendSynced, commit, undefined);
  }

  // ---- syncs end -----------------------------------------------------------------------------------------------

  /**
   * Ends a log sync.
   *
   * @returns false when the sync failed
   */
  logSynced(operations: number): boolean {
    if (this.#syncFails()) return false;
    this.#disk.synced(operations);
    this.#syncRunning = false;
    if (this.#syncWanted > 0) this.#beginSync();
    return true;
  }

  /**
   * Ends a backend sync.
   *
   * @param asked whether the member requested it
   * @returns false when the sync failed
   */
  backendSynced(commit: number, asked: boolean): boolean {
    if (this.#syncFails()) return false;
    this.#backend.synced(commit);
    if (!asked) this.#backendSyncRunning = false;
    return true;
  }

  #syncFails(): boolean {
    if (this.#failingSyncs === "none") return false;
    if (this.#failingSyncs === "next") this.#failingSyncs = "none";
    return true;
  }

  #beginSync(): void {
    const writeId = writeIdOf(this.#syncWanted);
    this.#syncWanted = 0;
    this.#syncRunning = true;
    this.#options.schedule(this.#syncUs(), kinds.logSynced, this.#disk.unsyncedOperations, writeId);
  }

  /**
   * The duration of a sync. It depends only on the seed, the machine and its number of syncs, so one more sync changes
   * no other machine.
   */
  #syncUs(): number {
    const { min, max } = this.#options.syncMs;
    const minUs = Math.round(min * 1_000);
    const maxUs = Math.max(minUs, Math.round(max * 1_000));
    this.#syncs += 1;
    const randomValue = combine32(combine32(this.#options.seed ^ 0x5d15c, this.#options.slot), this.#syncs);
    return minUs + remainder(randomValue, maxUs - minUs + 1) + this.#slowByUs;
  }
}
