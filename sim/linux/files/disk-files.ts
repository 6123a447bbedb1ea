/*
 * The files of a simulated disk, as a native guest sees them.
 */

import { type Range, wholeFile } from "../../../scenarios/disk/extents.ts";
import {
  type FileHandle,
  type FileNode,
  type Place,
  pathOf,
  type TreeNode,
} from "../../../scenarios/disk/file-tree.ts";
import type { LowerBytes } from "../../../scenarios/disk/lower-node.ts";
import { untouchedNamesOf } from "../../../scenarios/disk/overlay.ts";
import { sectorBytes } from "../../../scenarios/disk/pages.ts";
import { sizeOf } from "../../machine/descriptors.ts";
import type { Disk } from "../../machine/disk.ts";
import type { Lock } from "../../machine/locks.ts";
import { nsPerMs } from "../../machine/timeline.ts";
import { longs, pageBytes } from "../bytes.ts";
import { type Credentials, guestUser, mayAccess } from "../ptrace/credentials.ts";
import { E, Obstacle, Refusal } from "../ptrace/errors.ts";
import type { FileStatus } from "../ptrace/file-status.ts";
import { type Entry, type MappedSource, NamedFile } from "./entry.ts";
import { MappedCopies } from "./mapped-copies.ts";
import { fileType, O, type OpenFile, Watched } from "./open-file.ts";
import { Pipe, PipeEnd } from "./pipes.ts";
import { diskDevice, type MountPoint, mountAround } from "./root.ts";

/** A lower file moves into memory before it is changed. */
const loadedBytesMax = 2 ** 30;

/** A disk, and what the processes of one start keep for its files. */
export class Volume {
  readonly disk: Disk;
  readonly device: number;
  /** Its parts that guests see as file systems of their own. */
  readonly mountPoints: readonly MountPoint[];
  readonly copies: MappedCopies;
  /** Notifies when a lock may have become free. */
  readonly unlocks: Watched;
  /** For each lock that a call waits for, a function that returns the lock in its way. */
  readonly awaitedLocks: Map<Lock, () => Lock | undefined>;
  /** The names of the machines that have made a shared mapping of each file. */
  readonly mappers: WeakMap<TreeNode, Set<string>>;
  /** The files of O_TMPFILE that may still get their first name. */
  readonly linkable = new WeakSet<TreeNode>();
  readonly #pipes: Map<TreeNode, Pipe>;
  /** The path on the disk that its only mount point shows. Undefined: guests see the paths of the disk. */
  readonly top: string | undefined;
  /** How many of the disk's failed syncs syncfs(2) has reported: to each open file, and to any. */
  readonly #knownFailures = new WeakMap<OpenFile, number>();
  #reportedFailures: number;

  /** @param view.base another volume with the same files, whose locks, pipes and mappings it shares */
  constructor(
    disk: Disk,
    device: number,
    mountPoints: readonly MountPoint[] = [],
    { base, top }: { readonly base?: Volume | undefined; readonly top?: string } = {},
  ) {
    this.mountPoints = mountPoints;
    this.disk = disk;
    this.device = device;
    this.top = top;
    this.unlocks = base?.unlocks ?? new Watched();
    this.awaitedLocks = base?.awaitedLocks ?? new Map();
    this.mappers = base?.mappers ?? new WeakMap();
    this.#pipes = base === undefined ? new Map() : base.#pipes;
    this.copies = base?.copies ?? new MappedCopies(disk, { isInMemory: device !== diskDevice });
    this.#reportedFailures = disk.failedSyncs;
  }

  /** Another machine may have moved a file out of the part that this volume shows. */
  shownPathOf(path: string): string {
    const { top, mountPoints } = this;
    if (top === undefined) return path;
    return `${mountPoints[0]?.path}${`${path}/`.startsWith(`${top}/`) ? path.slice(top.length) : path}`;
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
  /** The name by which a guest has found a lower file that has several. */
  readonly #place: Place | undefined;

  constructor(volume: Volume, node: TreeNode, place?: Place) {
    this.#place = place;
    this.volume = volume;
    this.node = node;
  }

  get path(): string {
    const [{ node, volume }, place] = [this, this.#place];
    return (
      volume.shownPathOf(pathOf(place !== undefined && volume.disk.tree.childOf(place) === node ? { place } : node)) ||
      "/"
    );
  }

  get mountPoint(): MountPoint | undefined {
    const { mountPoints } = this.volume;
    return mountPoints.length === 0 ? undefined : mountAround(mountPoints, this.path);
  }

  get device(): number {
    return this.mountPoint?.device ?? this.volume.device;
  }

  noteLookup(): void {
    this.node.lower?.noteLookup?.();
  }

  /** Call it before its bytes may change. @throws Obstacle */
  loadLowerBytes(): void {
    const { node, volume } = this;
    if (node.type !== "file" || !node.hasLowerBytes) return;
    if (node.content.size > loadedBytesMax)
      throw new Obstacle(
        `needs to write to ${this.path}, which has more than 1 GiB, but the simulator keeps each writable file in memory; use a smaller file, or open it read-only`,
      );
    volume.disk.tree.loadLowerBytes(node);
  }

  get type(): number {
    return this.node.permissions & fileType.mask || fileType[this.node.type];
  }

  status(): FileStatus {
    const { node } = this;
    this.volume.disk.looks.note({ at: "status", node });
    const isDirectory = node.type === "directory";
    // Outside a container, a guest owns all files. Git refuses the repository of another user.
    const isOwn = this.volume.top !== undefined && this.mountPoint?.mount === undefined;
    const isLower = node.type === "file" ? node.hasLowerBytes : isDirectory && node.lower !== undefined;
    return {
      device: this.device,
      inode: node.inode,
      mode: this.type | node.permissions,
      owner: isOwn ? guestUser : (node.owner ?? guestUser),
      group: isOwn ? guestUser : (node.group ?? guestUser),
      links: node.links,
      size: isDirectory ? pageBytes : sizeOf(node),
      space: isLower ? undefined : this.volume.disk.tree.spaceOf(node),
      times: [
        timeOf(node.bornMs, node.givenAccessNs),
        timeOf(node.modifiedMs, node.givenModifiedNs),
        timeOf(node.modifiedMs),
      ],
    };
  }

  allows(wanted: number, who: Credentials): boolean {
    this.volume.disk.looks.note({ at: "permissions", node: this.node });
    if (mayAccess(who, this.node, wanted)) return true;
    const { mountPoint, node } = this;
    // The real owner of a bound file is unknown, and an entry point may change from root to that user.
    const isBound =
      mountPoint?.mount?.type === "bind" &&
      node.lower !== undefined &&
      (node.owner === 0 || this.volume.top !== undefined);
    return (isBound || mountPoint?.ignoresOwners === true) && (wanted & ~(this.node.permissions >> 6)) === 0;
  }

  open(flags: number): OpenFile | number {
    const { node, volume, type } = this;
    if (node.type !== "file" || flags & O.path) {
      const file = new NamedFile(this, flags);
      if (node.type === "file") file.afterClose(volume.disk.tree.hold(node));
      return volume.opened(file);
    }
    if (type === fileType.file) {
      const lower = node.hasLowerBytes ? node.lower?.open() : undefined;
      if (node.hasLowerBytes && lower === undefined) return E.ACCES;
      if ((flags & O.access) === O.readOnly) return volume.opened(new DiskFile(this, node, flags, lower));
      lower?.close();
      this.loadLowerBytes();
      return volume.opened(new DiskFile(this, node, flags));
    }
    if (type !== fileType.pipe) return E.NXIO;
    const pipe = volume.pipeOf(node);
    const lacksReader = (flags & O.access) === O.writeOnly && flags & O.nonBlocking && !pipe.hasReader;
    return lacksReader ? E.NXIO : new PipeEnd(pipe, flags);
  }

  child(name: string): Entry | undefined {
    const { node, volume } = this;
    if (node.type !== "directory") return undefined;
    volume.disk.looks.note({ at: "name", node, name });
    const child = volume.disk.tree.childOf({ directory: node, name });
    return child && new DiskEntry(volume, child, child.lower?.hardLinks && { directory: node, name });
  }

  names(): readonly string[] {
    const { node, volume } = this;
    if (node.type !== "directory") return [];
    volume.disk.looks.note({ at: "listing", node });
    return [...untouchedNamesOf(node), ...volume.disk.entriesOf(node).map(([name]) => name)];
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
  /** Serves its reads until any process opens the file for writing. */
  readonly #lower: LowerBytes | undefined;

  constructor(entry: DiskEntry, node: FileNode, flags: number, lower?: LowerBytes) {
    super(entry, flags);
    this.#lower = lower;
    this.volume = entry.volume;
    this.node = node;
    this.handle = entry.volume.disk.tree.open(node);
    entry.volume.disk.onOpen?.(this.handle);
    if (flags & O.truncate) entry.volume.disk.onTruncatingOpen?.(node);
  }

  /** Whether O_DIRECT has an effect. It has none for a file in memory. */
  get isDirect(): boolean {
    return (this.flags & O.direct) !== 0 && this.volume.device === diskDevice;
  }

  /** As F_SETFL. */
  setDirect(isDirect: boolean): void {
    this.flags = isDirect ? this.flags | O.direct : this.flags & ~O.direct;
  }

  /** Drops the clean pages within that range from the cache. Linux keeps those that are mapped. */
  evict(range: Range): void {
    if (!this.volume.copies.has(this.node)) this.node.content.evict(range);
  }

  protected override close(isSilent: boolean): void {
    this.#lower?.close();
    this.handle.close(isSilent);
  }

  override readAt(offset: number, length: number): Uint8Array | number {
    const { isDirect } = this;
    this.volume.disk.looks.note({ at: "bytes", node: this.node, start: offset, end: offset + length });
    if (isDirect && length > 0 && offset < this.node.content.size && offset % sectorBytes !== 0) return E.INVAL;
    if (this.#lower !== undefined && this.node.hasLowerBytes) return this.#lower.readAt(offset, length);
    const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(length, this.node.content.size - offset)));
    return bytes.subarray(0, this.volume.disk.read(this.node, offset, bytes, isDirect));
  }

  /** Call it before each read that a guest has asked for. */
  failsRead(offset: number | undefined, length: number): boolean {
    const { node, volume } = this;
    const start = offset ?? this.position;
    const end = Math.min(start + length, node.content.size);
    const mayFail = !node.hasLowerBytes || node.lower?.isData === true;
    return end > start && mayFail && volume.disk.failsRead(node, { start, end }, this.handle);
  }

  override mapped(takesStores: boolean): MappedSource {
    const { volume, node } = this;
    volume.disk.looks.note({ at: "bytes", node, ...wholeFile });
    const [identity, path] = [`${volume.device} ${node.inode}`, this.#lower?.realPath];
    if (path !== undefined && node.hasLowerBytes) return { path, identity, name: node.place?.name };
    volume.disk.tree.loadLowerBytes(node);
    return { ...volume.copies.sourceOf(node, takesStores), identity };
  }
}

/** Undefined unless the open file or directory lies on a simulated disk. */
export const diskEntryOf = (file: OpenFile): DiskEntry | undefined =>
  file instanceof NamedFile && file.entry instanceof DiskEntry ? file.entry : undefined;

/** @throws Refusal if the entry lies in a read-only mount */
export function requireWritableMount(entry: Entry): void {
  if (entry instanceof DiskEntry && entry.mountPoint?.isReadOnly) throw new Refusal(E.ROFS);
}
