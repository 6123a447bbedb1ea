/*
 * Reserves disk space for the log, in a file `reserve`, while there is plenty. When the log cannot grow any more, the
 * file shrinks and the log uses its space. It shrinks piece by piece, because another program that fills the disk takes
 * whatever is free. The reserve is enough to replicate the NOSPACE alarm and the deletes and compactions that free
 * space. When it is used up, writes wait.
 *
 * The backend never uses the reserve, because even a commit that fails keeps all the space that it has taken. So a
 * commit is repeated only while the file is complete. Until then its writes stay in memory and in the log.
 *
 * The owner is notified when the disk is full, and when there is enough space again and the reserve is restored. All
 * sizes depend on the size of the disk, so that the reserve does not fill a small disk.
 */
import { closeSync, existsSync, openSync, rmSync, statfsSync, statSync, truncateSync, writeSync } from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type { FaultPoints } from "./fault-points.ts";

export interface DiskReserveOptions {
  /** Directory of the log. The reserve is a file in it. */
  readonly directory: string;
  /** Directory of the backend, possibly on another disk. Absent: the same disk as the log. */
  readonly beside?: string;
  readonly points: FaultPoints;
  /** Called when a write begins to wait, because the reserve is used up. */
  readonly onWait?: (error: unknown) => void;
}

const kib = 1024;
const mib = 1024 * kib;
/** The first piece that a failed write frees. Each further failure of that write frees twice as much. */
const pieceBytes = 16 * kib;
const startBytes = 32 * kib;
/** Shorter than an election timeout: the core assumes that the state of the disk is at most that old. */
const checkMs = 250;
/**
 * Time between two attempts to commit while free space does not grow. A raised disk quota does not show as free space.
 */
const tryMs = 10_000;
/** System errors that mean a full disk: no space left, and quota exceeded. Node gives their names, LMDB their numbers. */
const diskFullCodes: readonly unknown[] = ["ENOSPC", "EDQUOT", constants.errno.ENOSPC, constants.errno.EDQUOT];
export const isDiskFullError = (error: unknown): boolean =>
  error instanceof Error && (("code" in error && diskFullCodes.includes(error.code)) || isDiskFullError(error.cause));

export class DiskReserve {
  readonly #points: FaultPoints;
  readonly #directories: readonly string[];
  readonly #file: string;
  readonly #reserveBytes: number;
  /** With less free space than this the disk counts as full. */
  readonly #lowBytes: number;
  #isFull = false;
  /** Length of the file. */
  #heldBytes: number;
  readonly #onWait: DiskReserveOptions["onWait"];
  #waits = true;
  /**
   * Free space and time of the last failed commit. Further attempts are limited because LMDB prints a line for each
   * failure.
   */
  #failedAttempt: { readonly freeBytes: number; readonly atMs: number } | undefined;
  /** Space that the reserve has freed and the log has not used, while a fault point simulates a full disk. */
  #simulatedFreeBytes = 0;
  #onChange: (isFull: boolean) => void = () => {};
  #onCheck: () => boolean = () => true;
  #timer: NodeJS.Timeout | undefined;

  /** Creates the reserve. If there is too little space, keeps what is left of it and reports a full disk. */
  constructor({ directory, beside = directory, points, onWait }: DiskReserveOptions) {
    this.#onWait = onWait;
    this.#points = points;
    this.#directories = [...new Set([directory, beside])];
    this.#file = join(directory, "reserve");
    const { blocks, bsize } = statfsSync(directory);
    this.#reserveBytes = clamp((blocks * bsize) / 32, { min: 512 * kib, max: 8 * mib });
    this.#lowBytes = clamp((blocks * bsize) / 64, { min: mib, max: 16 * mib });
    const found = statSync(this.#file, { throwIfNoEntry: false });
    this.#heldBytes = found?.isFile() === true ? found.size : 0;
    this.#isFull = this.#freeBytes() < this.#lowBytes;
    if (!this.#isFull) this.#reserve();
    // A start writes a few small files, such as the lock of the backend.
    else if (this.#freeBytes() < startBytes) this.release(startBytes);
  }

  get #isReserved(): boolean {
    return this.#heldBytes >= this.#reserveBytes;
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
    this.endWaiting();
  }

  /** Whether a full disk explains the error. LMDB reports a write that fitted only in part as EIO. */
  explains(error: unknown): boolean {
    return isDiskFullError(error) || this.#freeBytes() < this.#lowBytes;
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

  /**
   * Repeats a write until the disk has space for it. The next attempt must overwrite what a failed one wrote.
   *
   * @throws any other error of the write, and that of a full disk after `endWaiting`
   */
  async withSpace<Result>(write: () => Result | Promise<Result>): Promise<Result> {
    let hasWaited = false;
    for (let bytes = pieceBytes; ; bytes = Math.min(2 * bytes, this.#reserveBytes)) {
      try {
        return await write();
      } catch (error) {
        if (!isDiskFullError(error)) throw error;
        this.#noteFull();
        if (this.#heldBytes > 0) this.release(bytes);
        else {
          if (!hasWaited) this.#onWait?.(error);
          hasWaited = true;
          await pause(checkMs);
          if (!this.#waits) throw error;
        }
      }
    }
  }

  /** Lets a write fail instead of waiting for space, so that the member can stop. */
  endWaiting(): void {
    this.#waits = false;
  }

  /** Whether the disk has space for a write that cannot be repeated. If not, it counts as full. */
  checkSpace(): boolean {
    if (this.#freeBytes() < this.#lowBytes) this.#noteFull();
    return !this.#isFull;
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
    const missingBytes = this.#reserveBytes - this.#heldBytes;
    if (missingBytes > 0 && (this.#freeBytes() < this.#lowBytes + missingBytes || !this.#reserve())) return;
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
    const foundBytes = this.#heldBytes;
    let handle: number | undefined;
    try {
      handle = openSync(this.#file, "a", 0o600);
      const zeros = new Uint8Array(256 * kib);
      while (this.#heldBytes < this.#reserveBytes) {
        this.#heldBytes += writeSync(handle, zeros, 0, Math.min(zeros.length, this.#reserveBytes - this.#heldBytes));
      }
      this.#simulatedFreeBytes = 0;
    } catch (error) {
      if (!this.explains(error)) throw error;
      this.release(this.#heldBytes - foundBytes);
    } finally {
      if (handle !== undefined) closeSync(handle);
    }
    return this.#isReserved;
  }

  /** Frees so many bytes of the reserve, or all of it. It does not notify the owner. */
  release(bytes = this.#heldBytes): void {
    const freedBytes = Math.min(bytes, this.#heldBytes);
    this.#heldBytes -= freedBytes;
    this.#simulatedFreeBytes += freedBytes;
    // An operator who looks for space may have deleted the file.
    if (!existsSync(this.#file)) this.#heldBytes = 0;
    else if (this.#heldBytes > 0) truncateSync(this.#file, this.#heldBytes);
    else rmSync(this.#file);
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
