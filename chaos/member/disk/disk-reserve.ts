/*
 * Reserves disk space for the log, in a file `reserve`, while there is plenty. When the log cannot grow any more, the
 * file is deleted and the log uses its space. That is enough to replicate the NOSPACE alarm and the deletes and
 * compactions that free space. The backend never uses the reserve, because even a commit that fails keeps all the space
 * that it has taken. So a commit is repeated only while the file exists. Until then its writes stay in memory and in the
 * log.
 *
 * The owner is notified when the disk is full, and when there is enough space again and the reserve is restored. All
 * sizes depend on the size of the disk, so that the reserve does not fill a small disk.
 */
import { closeSync, openSync, rmSync, statfsSync, statSync, writeSync } from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import type { FaultPoints } from "./fault-points.ts";

export interface DiskReserveOptions {
  /** Directory of the log. The reserve is a file in it. */
  readonly directory: string;
  /** Directory of the backend, possibly on another disk. Absent: the same disk as the log. */
  readonly beside?: string;
  readonly points: FaultPoints;
}

const kib = 1024;
const mib = 1024 * kib;
/** Shorter than an election timeout: the core assumes that the state of the disk is at most that old. */
const checkMs = 250;
/**
 * Time between two attempts to commit while free space does not grow. A raised disk quota does not show as free space.
 */
const tryMs = 10_000;
/** System errors that mean a full disk: no space left, and quota exceeded. Node gives their names, LMDB their numbers. */
const diskFullCodes: readonly unknown[] = ["ENOSPC", "EDQUOT", constants.errno.ENOSPC, constants.errno.EDQUOT];

export class DiskReserve {
  readonly #points: FaultPoints;
  readonly #directories: readonly string[];
  readonly #file: string;
  readonly #reserveBytes: number;
  /** With less free space than this the disk counts as full. */
  readonly #lowBytes: number;
  #isFull = false;
  #isReserved: boolean;
  /**
   * Free space and time of the last failed commit. Further attempts are limited because LMDB prints a line for each
   * failure.
   */
  #failedAttempt: { readonly freeBytes: number; readonly atMs: number } | undefined;
  /** What is left of the reserve while a fault point simulates a full disk. */
  #simulatedFreeBytes: number;
  #onChange: (isFull: boolean) => void = () => {};
  #onCheck: () => boolean = () => true;
  #timer: NodeJS.Timeout | undefined;

  /** Creates the reserve. If there is too little space, deletes it at once and reports a full disk. */
  constructor({ directory, beside = directory, points }: DiskReserveOptions) {
    this.#points = points;
    this.#directories = [...new Set([directory, beside])];
    this.#file = join(directory, "reserve");
    const { blocks, bsize } = statfsSync(directory);
    this.#reserveBytes = clamp((blocks * bsize) / 32, { min: 512 * kib, max: 8 * mib });
    this.#lowBytes = clamp((blocks * bsize) / 64, { min: mib, max: 16 * mib });
    this.#simulatedFreeBytes = this.#reserveBytes;
    // A process that was killed while writing the reserve left a short file.
    const found = statSync(this.#file, { throwIfNoEntry: false });
    this.#isReserved = found?.isFile() === true && found.size >= this.#reserveBytes;
    if (this.#freeBytes() < this.#lowBytes) {
      this.#isFull = true;
      this.release();
    } else this.#reserve();
  }

  get isFull(): boolean {
    return this.#isFull;
  }

  /**
   * Starts periodic checks. Calls `onChange` at once if the disk is full already. `onCheck` tries to commit again and
   * returns whether it succeeded.
   */
  watch(owner: { readonly onChange: (isFull: boolean) => void; readonly onCheck: () => boolean }): void {
    this.#onChange = owner.onChange;
    this.#onCheck = owner.onCheck;
    if (this.#isFull) this.#onChange(true);
    this.#timer = setInterval(() => this.#check(), checkMs);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Whether a full disk explains the error. LMDB reports a write that fitted only in part as EIO. */
  explains(error: unknown): boolean {
    if (error instanceof Error && "code" in error && diskFullCodes.includes(error.code)) return true;
    return this.#freeBytes() < this.#lowBytes;
  }

  /** Reports that a commit did not fit. While the disk stays this full, the next attempt would fail too, so it waits. */
  noteFailedCommit(): void {
    const freeBytes = this.#freeBytes();
    if (freeBytes < this.#lowBytes) this.#failedAttempt = { freeBytes, atMs: performance.now() };
    this.#noteFull();
  }

  #noteFull(): void {
    if (this.#isFull) return;
    this.#isFull = true;
    this.#onChange(true);
  }

  /** Frees the reserve for the log, unless it is free already. */
  takeReserve(): void {
    this.release();
    this.#noteFull();
  }

  /** Call before a file grows. Throws ENOSPC, like the system, while a fault point simulates a full disk. */
  beforeGrowth(bytes: number): void {
    if (!this.#points.simulatesFullDisk) return;
    if (!this.#isReserved && this.#simulatedFreeBytes >= bytes) {
      this.#simulatedFreeBytes -= bytes;
      return;
    }
    throw Object.assign(new Error("ENOSPC: no space left on device (a fault point)"), { code: "ENOSPC" });
  }

  #check(): void {
    if (!this.#isFull) return;
    if (!this.#isReserved && (this.#freeBytes() < this.#lowBytes + this.#reserveBytes || !this.#reserve())) return;
    const freeBytes = this.#freeBytes();
    const nowMs = performance.now();
    const failedAttempt = this.#failedAttempt;
    if (failedAttempt === undefined || freeBytes > failedAttempt.freeBytes || nowMs - failedAttempt.atMs >= tryMs) {
      const isDone = this.#onCheck();
      // A failed commit can take space, and an operator can free some during it.
      this.#failedAttempt = isDone ? undefined : { freeBytes: Math.min(freeBytes, this.#freeBytes()), atMs: nowMs };
    }
    if (this.#failedAttempt !== undefined || this.#freeBytes() < 2 * this.#lowBytes) return;
    this.#isFull = false;
    this.#onChange(false);
  }

  /** Returns false if there is too little space for the reserve. */
  #reserve(): boolean {
    if (this.#isReserved) return true;
    let handle: number | undefined;
    try {
      handle = openSync(this.#file, "w", 0o600);
      const zeros = new Uint8Array(Math.min(this.#reserveBytes, 256 * kib));
      for (let written = 0; written < this.#reserveBytes;) {
        written += writeSync(handle, zeros, 0, Math.min(zeros.length, this.#reserveBytes - written));
      }
      this.#isReserved = true;
      this.#simulatedFreeBytes = this.#reserveBytes;
    } catch (error) {
      if (!this.explains(error)) throw error;
      rmSync(this.#file, { force: true });
    } finally {
      if (handle !== undefined) closeSync(handle);
    }
    return this.#isReserved;
  }

  /** Frees the reserve, and does not notify the owner. */
  release(): void {
    rmSync(this.#file, { force: true });
    this.#isReserved = false;
  }

  #freeBytes(): number {
    if (this.#points.simulatesFullDisk) return 0;
    return Math.min(...this.#directories.map(freeBytes));
  }
}

/** Returns the free space of the disk with this directory; infinite if the file system does not report its size. */
export function freeBytes(directory: string): number {
  const { bavail, blocks, bsize } = statfsSync(directory);
  return blocks === 0 ? Number.POSITIVE_INFINITY : bavail * bsize;
}

const clamp = (value: number, { min, max }: { readonly min: number; readonly max: number }): number =>
  Math.floor(Math.min(max, Math.max(min, value)));
