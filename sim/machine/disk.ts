/*
 * The disk of a machine: its files, and the time and the faults of each call that changes them.
 */

import type { Random } from "../../core/index.ts";
import type { Allocation } from "../../scenarios/disk/allocation.ts";
import {
  type CallFaults,
  type DiskError,
  type FileCall,
  fileKindOf,
  type InstantCall,
} from "../../scenarios/disk/call-faults.ts";
import { type Range, wholeFile } from "../../scenarios/disk/extents.ts";
import {
  type DirectoryNode,
  type FileHandle,
  type FileNode,
  FileTree,
  type Place,
  pathOf,
  type SyncScope,
  type TreeError,
  type TreeNode,
} from "../../scenarios/disk/file-tree.ts";
import { pagesAround } from "../../scenarios/disk/pages.ts";
import { fileSizesOf, restoreImage, type TreeImage } from "../../scenarios/disk/tree-image.ts";
import type { FileSystemKind, Hazard } from "../../scenarios/plan/hazards.ts";
import type { Meter } from "../../scenarios/run/budget/meter.ts";
import type { Clock } from "./clock.ts";
import { Looks } from "./disk-looks.ts";
import { errno } from "./errno.ts";
import { Locks } from "./locks.ts";
import { nsPerMs, nsPerUs, type Timeline } from "./timeline.ts";
import { windowed } from "./windowed-random.ts";

export interface DiskOptions {
  readonly timeline: Timeline;
  readonly clock: Clock;
  /** The name of the machine in `faults`, which all machines share. */
  readonly name: string;
  readonly faults: CallFaults;
  readonly syncMs: { readonly min: number; readonly max: number };
  readonly random: Random;
  /** Absent: ext4. */
  readonly fileSystem?: FileSystemKind | undefined;
  readonly hazards?: readonly Hazard[] | undefined;
  /** It has the files, locks and mappings of that disk, but its own faults and observers. */
  readonly base?: Disk | undefined;
}

/** A write into the cache that has not begun. */
export interface Unwritten {
  readonly file: FileNode;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

export interface Change {
  readonly call: FileCall["call"];
  readonly path: string;
  /** For a rename: the old path. */
  readonly from?: string;
  /** For a truncation: the new size. */
  readonly sizeBytes?: number;
  /** The bytes that it writes, allocates or syncs. Absent for a sync of the whole file. */
  readonly range?: Range | undefined;
  /** For a write: the number of free blocks that it needs. */
  readonly newBlocks?: () => number;
  /** For a write of which a kill can leave a part. */
  readonly unwritten?: (() => Unwritten | undefined) | undefined;
  apply(): TreeError | undefined;
  /** Runs instead of `apply` if a fault makes the call fail. */
  readonly fail?: () => void;
  /** A further part of the same call, which begins when this one has succeeded. */
  readonly next?: (() => Change) | undefined;
}

/** What an observer learns before a `Change`, and before each other call whose effect outlasts its process. */
export interface ComingChange
  extends Pick<Change, "path" | "from" | "sizeBytes" | "range" | "newBlocks" | "unwritten"> {
  /** Other machines see that file. */
  readonly isShared?: true;
  readonly call: Change["call"] | InstantCall;
}

/** Learns how a change has ended, unless a kill has come first. */
export type AfterChange = (error?: DiskError | TreeError) => void;

/** A call that has begun. `result` is 0 or an error number when it has ended. */
export interface DiskCall {
  result: number | undefined;
  /** A trap or a repair may change this time. */
  expectedEndNs: number;
  readonly onEnd: ((result: number) => void) | undefined;
}

/** One call that syncs. */
export interface SyncRequest extends SyncScope {
  /** The call also reports the failed syncs of which this open file has not learned. */
  readonly handle?: FileHandle | undefined;
}

/** Adds files to the tree when a process first looks for them. */
export interface Underlay {
  beforeLookup(place: Place): void;
  beforeListing(directory: DirectoryNode): void;
}

/** Copies of files in the memory of processes. The disk reports each use of a file, so that both stay equal. */
export interface MappedFiles {
  /** Passes the stores into that range to `Disk.store`, before the range is read or changed. */
  beforeUse(file: FileNode, start: number, end: number): void;
  beforeSync(file: FileNode): void;
  afterWrite(file: FileNode, offset: number, bytes: Uint8Array): void;
  afterResize(file: FileNode): void;
  /** These pages have become holes, or have moved. Absent if the guests have no such calls. */
  afterPunch?(file: FileNode, pages: Range): void;
  /** The file has neither a name nor a handle any more. */
  afterLastUse?(file: FileNode): void;
}

const runtimeCache = /\/(?:__pycache__|hsperfdata_[^/]*|node-compile-cache|node_modules\/\.cache)(?:\/|$)/;

export class Disk {
  readonly tree: FileTree;
  /** The number of syncs of files that a fault has made fail. */
  failedSyncs = 0;
  readonly locks: Locks;
  readonly looks = new Looks();
  /** Nothing below these paths counts as a cache. */
  testedPaths: readonly string[] = [];
  /** The kind of guest that runs on the machine sets this. */
  mappings: MappedFiles | undefined;
  underlay: Underlay | undefined;
  /** Runs before each change, and before each further part of a call. It may end the process. */
  onChange: ((change: ComingChange) => AfterChange) | undefined;
  /** Runs before each read that needs stored bytes. Without it, no read fails. */
  onRead: ((read: ComingChange, handle: FileHandle) => AfterChange | undefined) | undefined;
  /** Gets each file that a native guest opens. */
  onOpen: ((handle: FileHandle) => void) | undefined;
  /** Gets each file that it opens with O_TRUNC. For an empty one, that is no change. */
  onTruncatingOpen: ((file: FileNode) => void) | undefined;
  /** Runs before each rename and each hard link. True: the call fails with EXDEV. */
  refusesMove: ((move: ComingChange & { readonly from: string }) => boolean) | undefined;
  readonly #options: DiskOptions;
  readonly #syncRandom: Random;
  #meter: Meter | undefined;
  #inodes = 0;
  /** Counts the ends of processes. */
  #generation = 0;

  constructor(options: DiskOptions) {
    this.#options = options;
    this.#syncRandom = windowed(options.random.fork("sync"), options);
    const nowMs = (): number => Math.floor(options.clock.wallUs / 1_000);
    this.locks = options.base?.locks ?? new Locks();
    if (options.base !== undefined) {
      this.tree = options.base.tree;
      this.mappings = options.base.mappings;
      return;
    }
    this.tree = new FileTree({
      beforeWriteBack: (file: FileNode) => this.mappings?.beforeSync(file),
      onUnused: (file: FileNode) => this.mappings?.afterLastUse?.(file),
      kind: options.fileSystem ?? "ext4",
      nowMs,
      nextInode: () => ++this.#inodes,
    });
    this.tree.add({ directory: this.tree.root, name: "tmp" }, this.tree.newDirectory(0o1777));
    this.tree.add({ directory: this.tree.root, name: "dev" }, this.tree.newDirectory(0o755));
    this.tree.syncAll();
  }

  /** Gives a disk that no process has used the files of that image. */
  restore(image: TreeImage): void {
    restoreImage(this.tree, image);
    for (const { inode, origin } of image) if (origin === undefined) this.#inodes = Math.max(this.#inodes, inode);
  }

  /** Lets its growth from now on count against a budget. It replaces an earlier disk with that name. */
  countIn(meter: Meter | undefined, name: string): void {
    if (meter === this.#meter) return;
    const { heldBytes } = this.tree;
    this.#meter = meter;
    meter?.volumes.set(name, {
      usedBytes: () => this.tree.heldBytes + this.tree.removedBytes - heldBytes,
      files: () => fileSizesOf(this.tree),
    });
  }

  attach(): void {
    this.#options.faults.attach(this.#options.name);
  }

  /** Calls `begin` when a thread is free for an asynchronous call. That is at once, unless a fault delays it. */
  queue(begin: () => void): void {
    this.#options.faults.queue(this.#options.name, (goesOn) => goesOn && begin());
  }

  /** The process has ended, and its waiting calls change nothing any more. */
  detach(): void {
    this.#generation += 1;
    this.#options.faults.detach(this.#options.name, false);
  }

  /** Returns the number of bytes. Like `write` and `resize`, it keeps the file and its mappings equal. */
  read(file: FileNode, offset: number, target: Uint8Array, isDirect = false): number {
    this.mappings?.beforeUse(file, offset, offset + target.length);
    return isDirect ? file.content.readDirectlyInto(target, offset) : file.content.readInto(target, offset);
  }

  /** Whether a fault makes this read fail with EIO. */
  failsRead(file: FileNode, range: Range, handle: FileHandle): boolean {
    const afterRead = this.onRead?.({ call: "read", path: pathOf(file), range }, handle);
    if (afterRead === undefined) return false;
    const { faults, name } = this.#options;
    const error = faults.passAtOnce({ member: name, call: "read", file: "other" }, { change: () => undefined });
    afterRead(error);
    return error !== undefined;
  }

  /** A kill ends the write after so many bytes. A full disk takes none of them. */
  writePart({ file, offset, bytes }: Unwritten, count: number): void {
    this.#options.timeline.note(`part of a write ${this.#options.name} ${pathOf(file)} ${count}`);
    this.write(file, offset, bytes.subarray(0, count));
  }

  /** In the order of their creation. With the hazard `hashedListings`, in that of a hash, as on ext4. */
  entriesOf({ entries }: DirectoryNode): readonly (readonly [string, TreeNode])[] {
    const { hazards, random } = this.#options;
    if (!hazards?.includes("hashedListings")) return [...entries];
    const hashed = [...entries].map((entry) => ({ entry, hash: random.fork(`name/${entry[0]}`).below(2 ** 30) }));
    return hashed.sort((a, b) => a.hash - b.hash).map(({ entry }) => entry);
  }

  /** The number of these bytes that a write takes now, unless it fails. */
  fittingBytes(file: FileNode, offset: number, length: number): number {
    return this.#options.hazards?.includes("tornAppends") ? this.tree.fittingBytes(file, offset, length) : length;
  }

  write(file: FileNode, offset: number, bytes: Uint8Array): TreeError | undefined {
    this.mappings?.beforeUse(file, offset, offset + bytes.length);
    const error = this.tree.write(file, offset, bytes);
    if (error === undefined) this.mappings?.afterWrite(file, offset, bytes);
    this.#keepIfCache(file);
    return error;
  }

  resize(file: FileNode, sizeBytes: number): TreeError | undefined {
    this.mappings?.beforeUse(file, sizeBytes, file.content.size);
    const error = this.tree.resize(file, sizeBytes);
    this.mappings?.afterResize(file);
    return error;
  }

  /** As fallocate(2). */
  allocate(file: FileNode, allocation: Allocation): TreeError | undefined {
    const { type, start, end, keepsSize } = allocation;
    const moves = type === "collapse" || type === "insert";
    if (moves) this.looks.note({ at: "bytes", node: file, ...wholeFile });
    const changed = type === "reserve" ? undefined : moves ? wholeFile : pagesAround({ start, end });
    if (changed) this.mappings?.beforeUse(file, changed.start, changed.end);
    const error = this.tree.allocate(file, allocation);
    if (changed) this.mappings?.afterPunch?.(file, changed);
    if (!keepsSize) this.mappings?.afterResize(file);
    return error;
  }

  /** A store into a mapping is no call, so neither a fault nor a full disk delays or refuses it. */
  store(file: FileNode, offset: number, bytes: Uint8Array): void {
    const { timeline, faults, name } = this.#options;
    timeline.note(`store ${name} ${pathOf(file)} at ${offset}`, bytes);
    faults.noteChange(name);
    this.#meter?.noteFile(pathOf(file));
    this.tree.store(file, offset, bytes);
    this.#keepIfCache(file);
  }

  /** Whether the runtime of a service keeps this file for itself. Faults there would test only that runtime. */
  isCache(path: string): boolean {
    return (
      this.tree.root.lower !== undefined &&
      runtimeCache.test(path) &&
      !this.testedPaths.some((tested) => `${path}/`.startsWith(`${tested}/`))
    );
  }

  /** A sync would also commit the journal, and so hide the missing syncs of other files. */
  #keepIfCache(file: FileNode): void {
    if (this.tree.root.lower !== undefined && this.isCache(pathOf(file))) file.content.restore(file.content.snapshot());
  }

  /** The change that makes durable what the node has now, also from its mappings. */
  syncOf(node: TreeNode, { isDataOnly = false, range, handle }: SyncRequest = {}): Change {
    if (node.type === "file") this.mappings?.beforeSync(node);
    const end = this.tree.beginSync(node, {
      isDataOnly: isDataOnly && this.#options.hazards?.includes("narrowSyncs") === true,
      range,
    });
    const call = node.type === "file" ? "sync" : "directorySync";
    const apply = () => {
      end();
      return handle?.takeError();
    };
    const fail = (): void => {
      end("failed");
      handle?.takeError();
      if (call === "sync") this.failedSyncs += 1;
    };
    return { call, path: pathOf(node) || (node.lower ? "/" : ""), range, apply, fail };
  }

  /** Call it before a call that takes no time and meets no fault. It may end the process. */
  announce(call: InstantCall, path: string, details?: Pick<Change, "newBlocks">): void {
    this.onChange?.({ call, path, ...details })();
  }

  /** @param onEnd gets the result, possibly before this returns */
  begin(change: Change, onEnd?: DiskCall["onEnd"]): DiskCall {
    const pending: DiskCall = { result: undefined, expectedEndNs: 0, onEnd };

    this.#carryOut(change, pending);
    return pending;
  }

  #carryOut(change: Change, pending: DiskCall): void {
    const { call, path, fail, next } = change;
    const { timeline, faults, name } = this.#options;
    const generation = this.#generation;
    const afterChange = this.onChange?.(change);
    const { made, latencyNs } = this.#callOf(change);
    pending.expectedEndNs = timeline.nowNs + latencyNs + faults.delayMsOf(made) * nsPerMs;

    const pass = (): void => {
      if (generation !== this.#generation) return;
      faults.pass(made, {
        change: () => {
          timeline.note(`${call} ${name} ${path}`);
          return change.apply();
        },
        fail: () => fail?.(),
        end: (error) => {
          if (generation === this.#generation) afterChange?.(error);
          if (error !== undefined || next === undefined) {
            pending.result = this.#resultOf(error);
            pending.onEnd?.(pending.result);
          } else if (generation === this.#generation) this.#carryOut(next(), pending);
        },
      });
    };
    if (latencyNs === 0) pass();
    else timeline.at(timeline.nowNs + latencyNs, pass);
  }

  /** Counts the change, and chooses its usual duration. */
  #callOf(change: Change): { readonly made: FileCall; readonly latencyNs: number } {
    const { call, path } = change;
    const { name, syncMs } = this.#options;
    if (call === "write" || call === "create") this.#meter?.noteFile(path);
    // If the new name of a rename does not show the kind of the file, the old name may.
    const kind = fileKindOf(path);
    const file = kind === "other" && change.from !== undefined ? fileKindOf(change.from) : kind;
    const made: FileCall = { member: name, call, file, path, from: change.from };
    const spreadUs = Math.floor((syncMs.max - syncMs.min) * 1_000);
    const isSync = call === "sync" || call === "directorySync";
    const latencyNs = isSync ? Math.ceil(syncMs.min * nsPerMs) + this.#syncRandom.below(spreadUs + 1) * nsPerUs : 0;
    return { made, latencyNs };
  }

  /**
   * For a synchronous call of JavaScript, which cannot be suspended. The change happens now, and the process runs ahead by
   * its usual duration. A trap may end the process before or after the change. Returns 0 or an error number.
   */
  changeBlocking(change: Change, block: Parameters<CallFaults["passBlocking"]>[2]): number {
    const { timeline, faults, name } = this.#options;
    const afterChange = this.onChange?.(change);
    const { made, latencyNs } = this.#callOf(change);
    const apply = () => {
      timeline.nowNs += latencyNs;
      timeline.note(`${change.call} ${name} ${change.path}`);
      return change.apply();
    };
    const generation = this.#generation;
    const error = faults.passBlocking(made, { change: apply, fail: () => change.fail?.() }, block);
    if (generation === this.#generation) afterChange?.(error);
    return this.#resultOf(error);
  }

  /** Makes a change for which the guest cannot wait. Returns 0 or an error number. */
  changeAtOnce(change: Change): number {
    const { call, path } = change;
    const afterChange = this.onChange?.(change);
    const { timeline, faults, name } = this.#options;
    timeline.note(`${call} ${name} ${path}`);
    if (call === "write" || call === "create") this.#meter?.noteFile(path);
    const error = faults.passAtOnce({ member: name, call, file: fileKindOf(path) }, { change: () => change.apply() });
    afterChange?.(error);
    return this.#resultOf(error);
  }

  /** Call it for a write of which only a part fits, because a program may stop after that. */
  noteShortWrite(): void {
    this.#options.faults.noteShortWrite(this.#options.name);
  }

  #resultOf(error: DiskError | TreeError | undefined): number {
    return error === undefined ? 0 : errno[error];
  }
}
