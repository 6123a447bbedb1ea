/*
 * Writes the log of a real member. Each segment is a file in one directory. While one batch is being written and
 * synced, further writes wait in a queue and form the next batch: one write and one fdatasync for all of them (group
 * commit). A write is reported durable only by a sync that began after it was written. After a pause, the first batch
 * begins when the current step has been carried out; the loop (loop.ts) has collected the inputs of one event loop turn
 * in that step.
 *
 * Small batches are written synchronously: the call only fills the page cache and returns before a thread would have
 * started. Syncs wait for the disk, so they run on a thread unless sync-policy.ts decides otherwise.
 *
 * Segments grow ahead of their content by blocks of zeros, so that most syncs change no file metadata. The last record
 * of a segment may therefore be followed by zeros. The log format distinguishes records from zeros.
 *
 * A write that fails because the disk is full is repeated until it fits (disk-reserve.ts). Any other
 * failed call and every failed sync is final: nothing is retried or written afterwards, and the owner is notified once.
 * After a failed fsync the kernel may have dropped the dirty pages, so that a second fsync would succeed although data
 * is lost.
 */

import {
  close,
  closeSync,
  existsSync,
  fdatasync,
  fdatasyncSync,
  fstatSync,
  ftruncate,
  linkSync,
  mkdirSync,
  open,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  statSync,
  unlink,
  writeSync,
  writev,
} from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { promisify } from "node:util";
import type { DoubtfulBytes, LogOperation, WriteId } from "../../core/index.ts";
import { assert, unreachable } from "../../core/index.ts";
import { contentEnd } from "./disk/content-end.ts";
import type { DiskReserve } from "./disk/disk-reserve.ts";
import type { DurableRecord } from "./disk/durable-record.ts";
import type { FaultPoints } from "./disk/fault-points.ts";
import { syncDirectory } from "./disk/sync.ts";
import type { SyncPolicy } from "./disk/sync-policy.ts";
import { LogError } from "./start-error.ts";

export interface LogDiskOptions {
  readonly directory: string;
  /** False: writes are reported as done without a sync (etcd: unsafe-no-fsync). */
  readonly fsync: boolean;
  /** This write and all earlier ones are durable. */
  readonly onDone: (writeId: WriteId) => void;
  /** Called at most once. Nothing is written afterwards. */
  readonly onFailure: (error: Error) => void;
  /** Absent: a full disk is a failure. */
  readonly reserve?: Pick<DiskReserve, "withSpace" | "endWaiting" | "beforeGrowth" | "isFull">;
  readonly points?: Pick<FaultPoints, "takeSyncFailure" | "slowSyncMs" | "holdsSyncs">;
  /** Absent: all syncs run on a thread. */
  readonly policy?: Pick<SyncPolicy, "choose" | "noteSync">;
  /** Records after each sync how far the log is durable, before `onDone` is called. */
  readonly durable?: Pick<DurableRecord, "note"> | undefined;
  /** Reports each synced batch: durations and size. */
  readonly onBatch?: (batch: { readonly writeMs: number; readonly syncMs: number; readonly bytes: number }) => void;
}

const openAsync = promisify(open);
const closeAsync = promisify(close);
const fdatasyncAsync = promisify(fdatasync);
const ftruncateAsync = promisify(ftruncate);
const unlinkAsync = promisify(unlink);

/** A segment grows by a multiple of this. */
const stepBytes = 1024 * 1024;
/** Interval between two checks whether a fault point still holds syncs. */
const heldSyncCheckMs = 10;
/** Buffers in one writev; the kernel's limit is 1024. */
const buffersPerCallMax = 1000;

interface OpenSegment {
  readonly handle: number;
  /** Length of the file, including zeros. */
  allocatedBytes: number;
  /** Upper bound for growing ahead of the content. */
  readonly expectedBytes: number;
  /** End of what this incarnation appended; 0: nothing. */
  writtenBytes: number;
  dirty: boolean;
}

interface QueuedWrite {
  readonly writeId: WriteId;
  readonly operations: readonly LogOperation[];
  readonly sync: boolean;
}

export interface SegmentFile {
  readonly name: string;
  readonly bytes: Uint8Array;
}

/** Reads all segments of the directory, sorted by name. Creates the directory if it is missing. */
export function readSegments(directory: string): SegmentFile[] {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const names = readdirSync(directory).sort((a, b) => (a < b ? -1 : 1));
  return names.map((name) => {
    const path = join(directory, name);
    if (!statSync(path).isFile())
      throw new LogError(`${path} is not a file, so it is no segment of the log; move it to another directory`);
    const { buffer, byteOffset, length } = readFileSync(path);
    return { name, bytes: new Uint8Array(buffer, byteOffset, length) };
  });
}

/**
 * Writes bytes again as they were read, and syncs them. They may come from the page cache, and a previous sync of them
 * may have failed.
 */
export function rewriteDoubtful(directory: string, doubtful: readonly DoubtfulBytes[]): void {
  for (const { segment, offset } of doubtful) {
    const handle = openSync(join(directory, segment), "r+");
    try {
      const bytes = new Uint8Array(Math.max(0, fstatSync(handle).size - offset));
      const length = readSync(handle, bytes, 0, bytes.length, offset);
      const end = contentEnd(bytes.subarray(0, length));
      writeSmall(handle, bytes.subarray(0, end), offset);
      fdatasyncSync(handle);
    } finally {
      closeSync(handle);
    }
  }
  syncDirectory(directory);
}

export class LogDisk {
  readonly #options: LogDiskOptions;
  readonly #segments = new Map<string, OpenSegment>();
  #queue: QueuedWrite[] = [];
  #running: Promise<void> | undefined;
  #failed = false;
  #directoryDirty = false;
  /** Bytes written since the last sync, including zeros. */
  #unsyncedBytes = 0;
  /** Small appends are copied here first: writing one large buffer costs less than writing a hundred small ones. */
  readonly #slab = new Uint8Array(256 * 1024);

  constructor(options: LogDiskOptions) {
    this.#options = options;
    mkdirSync(options.directory, { recursive: true, mode: 0o700 });
  }

  /** Queues a write. Calls `onDone` if the write asks for a sync. */
  write(writeId: WriteId, operations: readonly LogOperation[], sync: boolean): void {
    if (this.#failed) return;
    this.#queue.push({ writeId, operations, sync });
    this.#running ??= this.#run();
  }

  /** Resolves when all writes are on disk, or the disk has failed. */
  async settle(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  /** Waits for all writes, then closes the files. A write that waits for space fails. */
  async close(): Promise<void> {
    this.#options.reserve?.endWaiting();
    await this.settle();
    for (const segment of this.#segments.values()) closeSync(segment.handle);
    this.#segments.clear();
  }

  async #run(): Promise<void> {
    // All writes of the current step go into one batch.
    await undefined;
    try {
      while (this.#queue.length > 0) {
        const batch = this.#queue;
        this.#queue = [];
        await this.#carryOut(batch);
      }
    } catch (error) {
      this.#failed = true;
      this.#queue = [];
      this.#options.onFailure(error instanceof Error ? error : new Error(String(error)));
    } finally {
      this.#running = undefined;
    }
  }

  async #carryOut(batch: readonly QueuedWrite[]): Promise<void> {
    const begunMs = performance.now();
    const pieces = new Pieces((segment, offset, buffers) => this.#append(segment, offset, buffers));
    let lastSynced: WriteId | undefined;
    for (const { writeId, operations, sync } of batch) {
      for (const operation of operations) {
        if (operation.type === "append") {
          const written = pieces.add(operation.segment, operation.offset, operation.bytes);
          if (written !== undefined) await written;
          continue;
        }
        await pieces.flush();
        await this.#restructure(operation);
      }
      if (sync) lastSynced = writeId;
    }
    await pieces.flush();
    if (lastSynced === undefined) return;
    const startedMs = performance.now();
    await this.#sync();
    const syncMs = performance.now() - startedMs;
    this.#options.policy?.noteSync(syncMs);
    this.#options.onBatch?.({ writeMs: startedMs - begunMs, syncMs, bytes: pieces.bytes });
    this.#options.onDone(lastSynced);
  }

  async #restructure(operation: Exclude<LogOperation, { readonly type: "append" }>): Promise<void> {
    switch (operation.type) {
      case "create": {
        assert(!this.#segments.has(operation.segment), "a new segment has a new name", operation.segment);
        // After a crash, a removed segment must not exist beside the one that takes its place.
        if (this.#directoryDirty) this.#syncNames();
        const handle = await this.#withReserve(() => openAsync(this.#path(operation.segment), "wx+", 0o600));
        this.#segments.set(operation.segment, {
          handle,
          allocatedBytes: 0,
          expectedBytes: operation.expectedBytes,
          writtenBytes: 0,
          dirty: true,
        });
        // The previous segment is about to state that this one exists.
        this.#syncNames();
        return;
      }
      case "truncate": {
        const segment = await this.#segment(operation.segment);
        // A record that is ahead of the log would show a rollback.
        this.#options.durable?.note({ segment: operation.segment, offset: operation.sizeBytes });
        await ftruncateAsync(segment.handle, operation.sizeBytes);
        segment.allocatedBytes = operation.sizeBytes;
        segment.writtenBytes = operation.sizeBytes;
        // Later records must not become durable before the truncation.
        if (this.#options.fsync) await fdatasyncAsync(segment.handle);
        return;
      }
      case "remove": {
        // The content that replaces the segment must be durable before the segment is removed.
        await this.#sync();
        const segment = this.#segments.get(operation.segment);
        if (segment !== undefined) {
          this.#segments.delete(operation.segment);
          await closeAsync(segment.handle);
        }
        await unlinkAsync(this.#path(operation.segment));
        this.#directoryDirty = true;
        return;
      }
      case "setAside":
        await this.#withReserve(() => this.#setAside(operation.segment));
        return;
      default:
        return unreachable(operation);
    }
  }

  /** Links the file into a directory beside the log's. The member never writes to it again. */
  #setAside(name: string): void {
    const directory = `${this.#options.directory}-damaged`;
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    // A previous start may have been interrupted after this link was made.
    if (!existsSync(join(directory, name))) linkSync(this.#path(name), join(directory, name));
    for (const changed of [directory, dirname(directory)]) syncDirectory(changed);
  }

  async #append(name: string, offset: number, buffers: readonly Uint8Array[]): Promise<void> {
    const segment = await this.#segment(name);
    assert(offset <= segment.allocatedBytes, "an append leaves no gap", offset, segment.allocatedBytes);
    let end = offset;
    for (const buffer of buffers) end += buffer.length;
    segment.dirty = true;
    segment.writtenBytes = end;
    this.#unsyncedBytes += end - offset;
    const isSmall = end - offset <= this.#slab.length;
    if (isSmall && end <= segment.allocatedBytes) {
      writeSmall(segment.handle, joined(buffers, this.#slab), offset);
      return;
    }
    const content = isSmall ? [joined(buffers, this.#slab)] : buffers;
    if (end <= segment.allocatedBytes) {
      await writeFully(segment.handle, content, offset);
      return;
    }
    await this.#withReserve(async () => {
      const ahead = this.#aheadOf(end, segment);
      this.#options.reserve?.beforeGrowth(ahead - segment.allocatedBytes);
      this.#unsyncedBytes += ahead - end;
      await writeFully(segment.handle, ahead > end ? [...content, zeros.subarray(0, ahead - end)] : content, offset);
    });
    segment.allocatedBytes = fstatSync(segment.handle).size;
  }

  /** Returns the new length of a file that must hold `end` bytes. On a full disk it does not grow ahead. */
  #aheadOf(end: number, segment: OpenSegment): number {
    if (this.#options.reserve?.isFull === true) return end;
    return Math.min(Math.ceil((end + 1) / stepBytes) * stepBytes, Math.max(segment.expectedBytes, end));
  }

  #withReserve<Result>(body: () => Result | Promise<Result>): Result | Promise<Result> {
    const { reserve } = this.#options;
    return reserve === undefined ? body() : reserve.withSpace(body);
  }

  async #segment(name: string): Promise<OpenSegment> {
    const known = this.#segments.get(name);
    if (known !== undefined) return known;
    const handle = await openAsync(this.#path(name), "r+");
    const allocatedBytes = fstatSync(handle).size;
    // Segments of previous incarnations never grow ahead: only the log knows where their records end.
    const segment = { handle, allocatedBytes, expectedBytes: 0, writtenBytes: 0, dirty: false };
    this.#segments.set(name, segment);
    return segment;
  }

  async #sync(): Promise<void> {
    if (!this.#options.fsync) return;
    const blocks = this.#options.policy?.choose(this.#unsyncedBytes) === "block";
    this.#unsyncedBytes = 0;
    let newest: { readonly name: string; readonly segment: OpenSegment } | undefined;
    for (const [name, segment] of this.#segments) {
      if (newest === undefined || name > newest.name) newest = { name, segment };
      if (!segment.dirty) continue;
      segment.dirty = false;
      await this.#applyFaultPoints();
      if (blocks) fdatasyncSync(segment.handle);
      else await fdatasyncAsync(segment.handle);
    }
    if (this.#directoryDirty) this.#syncNames();
    if (newest !== undefined && newest.segment.writtenBytes > 0) {
      this.#options.durable?.note({ segment: newest.name, offset: newest.segment.writtenBytes });
    }
  }

  /** @throws if a fault point lets this sync fail */
  async #applyFaultPoints(): Promise<void> {
    const { points } = this.#options;
    if (points === undefined) return;
    if (points.takeSyncFailure()) throw new Error("EIO: i/o error, fdatasync (a fault point)");
    const { slowSyncMs } = points;
    if (slowSyncMs > 0) await pause(slowSyncMs);
    while (points.holdsSyncs) await pause(heldSyncCheckMs);
  }

  #syncNames(): void {
    this.#directoryDirty = false;
    if (this.#options.fsync) syncDirectory(this.#options.directory);
  }

  #path(segment: string): string {
    assert(/^[\w.-]+$/.test(segment) && !segment.startsWith("."), "a segment's name is a file name", segment);
    return join(this.#options.directory, segment);
  }
}

/** Combines consecutive appends to one segment into one write. */
class Pieces {
  readonly #write: (segment: string, offset: number, buffers: readonly Uint8Array[]) => Promise<void>;
  #segment = "";
  #offset = 0;
  #end = 0;
  #buffers: Uint8Array[] = [];
  /** Total size of all appends. */
  bytes = 0;

  constructor(write: (segment: string, offset: number, buffers: readonly Uint8Array[]) => Promise<void>) {
    this.#write = write;
  }

  /** @returns the write of earlier appends that must precede this one, if there is one */
  add(segment: string, offset: number, bytes: Uint8Array): Promise<void> | undefined {
    if (bytes.length === 0) return undefined;
    this.bytes += bytes.length;
    const follows = segment === this.#segment && offset === this.#end && this.#buffers.length < buffersPerCallMax;
    const written = follows || this.#buffers.length === 0 ? undefined : this.flush();
    if (this.#buffers.length === 0) {
      this.#segment = segment;
      this.#offset = offset;
    }
    this.#buffers.push(bytes);
    this.#end = offset + bytes.length;
    return written;
  }

  async flush(): Promise<void> {
    if (this.#buffers.length === 0) return;
    const buffers = this.#buffers;
    this.#buffers = [];
    await this.#write(this.#segment, this.#offset, buffers);
  }
}

const zeros = new Uint8Array(stepBytes);

function joined(buffers: readonly Uint8Array[], slab: Uint8Array): Uint8Array {
  let length = 0;
  for (const buffer of buffers) {
    slab.set(buffer, length);
    length += buffer.length;
  }
  return slab.subarray(0, length);
}

function writeSmall(handle: number, bytes: Uint8Array, position: number): void {
  for (let written = 0; written < bytes.length;) {
    const more = writeSync(handle, bytes, written, bytes.length - written, position + written);
    if (more === 0) throw new Error(`no byte could be written at offset ${position + written}`);
    written += more;
  }
}

/** Repeats short writes until everything is written. A write of 0 bytes is a failure. */
async function writeFully(handle: number, buffers: readonly Uint8Array[], position: number): Promise<void> {
  let rest: readonly Uint8Array[] = buffers;
  let at = position;
  while (rest.length > 0) {
    const written = await writeSome(handle, rest, at);
    if (written === 0) throw new Error(`no byte could be written at offset ${at}`);
    at += written;
    rest = after(rest, written);
  }
}

const writeSome = (handle: number, buffers: readonly Uint8Array[], position: number): Promise<number> =>
  new Promise((resolve, reject) => {
    writev(handle, buffers, position, (error, written) => (error === null ? resolve(written) : reject(error)));
  });

/** Returns the buffers without their first `bytes` bytes. */
function after(buffers: readonly Uint8Array[], bytes: number): readonly Uint8Array[] {
  let skip = bytes;
  for (const [position, buffer] of buffers.entries()) {
    if (skip < buffer.length) return [buffer.subarray(skip), ...buffers.slice(position + 1)];
    skip -= buffer.length;
  }
  return [];
}
