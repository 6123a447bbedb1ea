/*
 * The files of a simulated disk, as a native guest sees them. A guest owns them all, so the owner's permissions apply.
 */
import { type FileNode, pathOf, type TreeNode } from "../../../../scenarios/disk/file-tree.ts";
import { sizeOf } from "../../machine/descriptors.ts";
import type { Disk } from "../../machine/disk.ts";
import type { Lock } from "../../machine/locks.ts";
import { nsPerMs } from "../../machine/timeline.ts";
import { longs, pageBytes } from "../linux/bytes.ts";
import { E } from "../linux/errors.ts";
import type { FileStatus } from "../linux/x86-64.ts";
import { type Entry, type MappedSource, NamedFile } from "./entry.ts";
import { MappedCopies } from "./mapped-copies.ts";
import { fileType, guestUser, O, type OpenFile, Watched } from "./open-file.ts";
import { Pipe, PipeEnd } from "./pipes.ts";

/** A disk, and what the processes of one start keep for its files. */
export class Volume {
  readonly disk: Disk;
  readonly device: number;
  readonly copies: MappedCopies;
  /** Notifies when a lock may have become free. */
  readonly unlocks = new Watched();
  /** For each lock that a call waits for, a function that returns the lock in its way. */
  readonly awaitedLocks = new Map<Lock, () => Lock | undefined>();
  readonly #pipes = new Map<TreeNode, Pipe>();

  constructor(disk: Disk, device: number) {
    this.disk = disk;
    this.device = device;
    this.copies = new MappedCopies(disk);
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
    const isDirectory = node.type === "directory";
    return {
      ...{ device: this.volume.device, inode: node.inode, mode: this.type | node.permissions, owner: guestUser },
      ...{ links: node.links, size: isDirectory ? pageBytes : sizeOf(node) },
      times: [
        timeOf(node.bornMs, node.givenAccessNs),
        timeOf(node.modifiedMs, node.givenModifiedNs),
        timeOf(node.modifiedMs),
      ],
    };
  }

  allows(wanted: number): boolean {
    return (wanted & ~(this.node.permissions >> 6)) === 0;
  }

  open(flags: number): OpenFile | number {
    const { node, volume, type } = this;
    if (node.type !== "file" || flags & O.path) return new NamedFile(this, flags);
    if (type === fileType.file) return new DiskFile(this, node, flags);
    if (type !== fileType.pipe) return E.NXIO;
    const pipe = volume.pipeOf(node);
    const lacksReader = (flags & O.access) === O.writeOnly && flags & O.nonBlocking && !pipe.hasReader;
    return lacksReader ? E.NXIO : new PipeEnd(pipe, flags);
  }

  child(name: string): Entry | undefined {
    const child = this.node.type === "directory" ? this.node.entries.get(name) : undefined;
    return child && new DiskEntry(this.volume, child);
  }

  names(): readonly string[] {
    return this.node.type === "directory" ? this.volume.disk.entriesOf(this.node).map(([name]) => name) : [];
  }

  target(): string {
    return this.node.type === "symlink" ? this.node.target : "";
  }
}

/** An open regular file. Its changes take time and meet faults, so the calls make them. */
export class DiskFile extends NamedFile {
  readonly volume: Volume;
  readonly node: FileNode;

  constructor(entry: DiskEntry, node: FileNode, flags: number) {
    super(entry, flags);
    this.volume = entry.volume;
    this.node = node;
  }

  override readAt(offset: number, length: number): Uint8Array {
    const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(length, this.node.content.size - offset)));
    return bytes.subarray(0, this.volume.disk.read(this.node, offset, bytes));
  }

  override mapped(takesStores: boolean): MappedSource {
    const { volume, node } = this;
    return { path: volume.copies.pathOf(node, takesStores), identity: `${volume.device} ${node.inode}` };
  }
}

/** Undefined unless the open file or directory lies on a simulated disk. */
export const diskEntryOf = (file: OpenFile): DiskEntry | undefined =>
  file instanceof NamedFile && file.entry instanceof DiskEntry ? file.entry : undefined;
