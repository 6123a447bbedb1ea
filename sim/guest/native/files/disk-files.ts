/*
 * The files of a simulated disk, as a native guest sees them.
 */

import { type Range, wholeFile } from "../../../../scenarios/disk/extents.ts";
import { type FileHandle, type FileNode, pathOf, type TreeNode } from "../../../../scenarios/disk/file-tree.ts";
import { sectorBytes } from "../../../../scenarios/disk/pages.ts";
import { sizeOf } from "../../machine/descriptors.ts";
import type { Disk } from "../../machine/disk.ts";
import type { Lock } from "../../machine/locks.ts";
import { nsPerMs } from "../../machine/timeline.ts";
import { longs, pageBytes } from "../linux/bytes.ts";
import { type Credentials, guestUser, mayAccess } from "../linux/credentials.ts";
import { E } from "../linux/errors.ts";
import type { FileStatus } from "../linux/x86-64.ts";
import { type Entry, type MappedSource, NamedFile } from "./entry.ts";
import { MappedCopies } from "./mapped-copies.ts";
import { fileType, O, type OpenFile, Watched } from "./open-file.ts";
import { Pipe, PipeEnd } from "./pipes.ts";

/** The number of the machine's own disk. Other volumes lie in memory. */
const diskDevice = 1;

/** A disk, and what the processes of one start keep for its files. */
export class Volume {
  readonly disk: Disk;
  readonly device: number;
  readonly copies: MappedCopies;
  /** Notifies when a lock may have become free. */
  readonly unlocks = new Watched();
  /** For each lock that a call waits for, a function that returns the lock in its way. */
  readonly awaitedLocks = new Map<Lock, () => Lock | undefined>();
  /** The files of O_TMPFILE that may still get their first name. */
  readonly linkable = new WeakSet<TreeNode>();
  readonly #pipes = new Map<TreeNode, Pipe>();
  /** How many of the disk's failed syncs syncfs(2) has reported: to each open file, and to any. */
  readonly #knownFailures = new WeakMap<OpenFile, number>();
  #reportedFailures: number;

  constructor(disk: Disk, device: number) {
    this.disk = disk;
    this.device = device;
    this.copies = new MappedCopies(disk, { isInMemory: device !== diskDevice });
    this.#reportedFailures = disk.failedSyncs;
  }

  /** Notes which failures came before this open file, and returns it. */
  opened(file: OpenFile): OpenFile {
    if (this.#reportedFailures > 0) this.#knownFailures.set(file, this.#reportedFailures);
    return file;
  }

  /** Returns EIO if a sync of any file has failed, and syncfs(2) has not told this open file yet. Otherwise 0. */
  takeError(file: OpenFile): number {
    const { failedSyncs } = this.disk;
    if ((this.#knownFailures.get(file) ?? 0) === failedSyncs) return 0;
    this.#knownFailures.set(file, failedSyncs);
    this.#reportedFailures = failedSyncs;
    return E.IO;
  }

  /** The pipe behind a FIFO. */
  pipeOf(node: TreeNode): Pipe {
    const pipe = this.#pipes.get(node) ?? new Pipe();
    this.#pipes.set(node, pipe);
    return pipe;
  }

  /** Releases all locks that this holder has on the file. */
  unlock(node: TreeNode, holder: object): void {
    this.disk.locks.releaseAll(node, [holder]);
    this.unlocks.notify();
  }
}

const nsPerSecond = 1_000_000_000n;
const timeOf = (ms: number, givenNs = BigInt(Math.floor(ms)) * BigInt(nsPerMs)): Buffer => {
  const rest = ((givenNs % nsPerSecond) + nsPerSecond) % nsPerSecond;
  return longs(Number((givenNs - rest) / nsPerSecond), Number(rest));
};

/** The file of a socket or a FIFO is an empty file whose permissions also have its type. */
export class DiskEntry implements Entry {
  readonly volume: Volume;
  readonly node: TreeNode;

  constructor(volume: Volume, node: TreeNode) {
    this.volume = volume;
    this.node = node;
  }

  get path(): string {
    return pathOf(this.node) || "/";
  }

  get type(): number {
    return this.node.permissions & fileType.mask || fileType[this.node.type];
  }

  status(): FileStatus {
    const { node } = this;
    this.volume.disk.looks.note({ at: "status", node });
    const isDirectory = node.type === "directory";
    return {
      device: this.volume.device,
      inode: node.inode,
      mode: this.type | node.permissions,
      owner: node.owner ?? guestUser,
      group: node.group ?? guestUser,
      links: node.links,
      size: isDirectory ? pageBytes : sizeOf(node),
      space: this.volume.disk.isSimplified ? undefined : this.volume.disk.tree.spaceOf(node),
      times: [
        timeOf(node.bornMs, node.givenAccessNs),
        timeOf(node.modifiedMs, node.givenModifiedNs),
        timeOf(node.modifiedMs),
      ],
    };
  }

  allows(wanted: number, who: Credentials): boolean {
    this.volume.disk.looks.note({ at: "permissions", node: this.node });
    return mayAccess(who, this.node, wanted);
  }

  open(flags: number): OpenFile | number {
    const { node, volume, type } = this;
    if (node.type !== "file" || flags & O.path) {
      const file = new NamedFile(this, flags);
      if (node.type === "file") file.afterClose(volume.disk.tree.hold(node));
      return volume.opened(file);
    }
    if (type === fileType.file) return volume.opened(new DiskFile(this, node, flags));
    if (type !== fileType.pipe) return E.NXIO;
    const pipe = volume.pipeOf(node);
    const lacksReader = (flags & O.access) === O.writeOnly && flags & O.nonBlocking && !pipe.hasReader;
    return lacksReader ? E.NXIO : new PipeEnd(pipe, flags);
  }

  child(name: string): Entry | undefined {
    const { node, volume } = this;
    if (node.type !== "directory") return undefined;
    volume.disk.looks.note({ at: "name", node, name });
    const child = node.entries.get(name);
    return child && new DiskEntry(volume, child);
  }

  names(): readonly string[] {
    const { node, volume } = this;
    if (node.type !== "directory") return [];
    volume.disk.looks.note({ at: "listing", node });
    return volume.disk.entriesOf(node).map(([name]) => name);
  }

  target(): string {
    return this.node.type === "symlink" ? this.node.target : "";
  }
}

/** An open regular file. Its changes take time and meet faults, so the calls make them. */
export class DiskFile extends NamedFile {
  readonly volume: Volume;
  readonly node: FileNode;
  readonly handle: FileHandle;

  constructor(entry: DiskEntry, node: FileNode, flags: number) {
    super(entry, flags);
    this.volume = entry.volume;
    this.node = node;
    this.handle = entry.volume.disk.tree.open(node);
  }

  /** Whether O_DIRECT has an effect. It has none for a file in memory. */
  get isDirect(): boolean {
    return (this.flags & O.direct) !== 0 && this.volume.device === diskDevice && !this.volume.disk.isSimplified;
  }

  /** As F_SETFL. */
  setDirect(isDirect: boolean): void {
    if (!this.volume.disk.isSimplified) this.flags = isDirect ? this.flags | O.direct : this.flags & ~O.direct;
  }

  /** Drops the clean pages within that range from the cache. Linux keeps those that are mapped. */
  evict(range: Range): void {
    if (!this.volume.copies.has(this.node)) this.node.content.evict(range);
  }

  protected override close(isSilent: boolean): void {
    this.handle.close(isSilent);
  }

  override readAt(offset: number, length: number): Uint8Array | number {
    const { isDirect } = this;
    this.volume.disk.looks.note({ at: "bytes", node: this.node, start: offset, end: offset + length });
    if (isDirect && length > 0 && offset < this.node.content.size && offset % sectorBytes !== 0) return E.INVAL;
    const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(length, this.node.content.size - offset)));
    return bytes.subarray(0, this.volume.disk.read(this.node, offset, bytes, isDirect));
  }

  /** Call it before each read that a guest has asked for. */
  failsRead(offset: number | undefined, length: number): boolean {
    const { node, volume } = this;
    const start = offset ?? this.position;
    const end = Math.min(start + length, node.content.size);
    return end > start && volume.disk.failsRead(node, { start, end }, this.handle);
  }

  override mapped(takesStores: boolean): MappedSource {
    const { volume, node } = this;
    volume.disk.looks.note({ at: "bytes", node, ...wholeFile });
    return { ...volume.copies.sourceOf(node, takesStores), identity: `${volume.device} ${node.inode}` };
  }
}

/** Undefined unless the open file or directory lies on a simulated disk. */
export const diskEntryOf = (file: OpenFile): DiskEntry | undefined =>
  file instanceof NamedFile && file.entry instanceof DiskEntry ? file.entry : undefined;
