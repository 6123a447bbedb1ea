/*
 * The files and directories of one member's disk, in memory. The tree knows which data and which names a sync has made
 * durable, so a power loss needs no help from the member.
 *
 * Unsynced changes of one file, and unsynced changes of names, reach the disk in the order in which they were made.
 * Different files are independent. Reordered writes within a file are not simulated.
 */
import type { Random } from "../../core/index.ts";
import type { FileSystemKind } from "../plan/hazards.ts";
import { FileContent, type PageRange } from "./file-content.ts";

/** The size of a block of ext4. */
export const usualBlockBytes = 4_096;

interface Attributes {
  readonly inode: number;
  readonly bornMs: number;
  modifiedMs: number;
  /** The times that utimensat(2) has set. The next change of the node ends the second. */
  givenAccessNs?: bigint;
  givenModifiedNs?: bigint | undefined;
  /** The number of its names. */
  links: number;
  /** As for chmod(2). */
  permissions: number;
  /** The name that it was given last. */
  place?: Place;
}
export interface FileNode extends Attributes {
  readonly type: "file";
  readonly content: FileContent;
  /** The empty file stands for a Unix socket. */
  isSocket?: true;
}
export interface DirectoryNode extends Attributes {
  readonly type: "directory";
  entries: Map<string, TreeNode>;
  durableEntries: Map<string, TreeNode>;
}
/** The target lies in the inode, so it is durable together with the name. */
export interface SymlinkNode extends Attributes {
  readonly type: "symlink";
  readonly target: string;
}
export type TreeNode = FileNode | DirectoryNode | SymlinkNode;

export interface Place {
  readonly directory: DirectoryNode;
  readonly name: string;
}

/** Names that change in one atomic step. */
interface NameChange {
  /** Without a node, the name is removed. */
  readonly names: readonly (Place & { readonly node?: TreeNode })[];
  /** Makes the content durable that must reach the disk before these names. */
  readonly syncContent?: (() => void) | undefined;
}

/** The errno with which the tree refuses a change. */
export type TreeError = "ENOENT" | "EEXIST" | "EISDIR" | "ENOTDIR" | "ENOTEMPTY" | "EINVAL" | "ENOSPC";

export interface TreeOptions {
  readonly kind: FileSystemKind;
  /** A file takes its space in such units. Absent: 1. */
  readonly blockBytes?: number | undefined;
  /** The wall clock, for the times of files. */
  readonly nowMs: () => number;
  /** Returns numbers that are unique among all trees of a mount. */
  readonly nextInode: () => number;
}

/** What a sync of a file leaves out. */
export interface SyncScope {
  /** As fdatasync(2). */
  readonly isDataOnly: boolean;
  /** As msync(2). Absent: the whole file. */
  readonly range?: PageRange | undefined;
}

export interface PowerLoss {
  /** By the path of each file that has lost some. */
  readonly lostBytes: ReadonlyMap<string, number>;
  /** The paths whose creation, renaming or removal was undone. */
  readonly lostNames: readonly string[];
}

export class FileTree {
  readonly root: DirectoryNode;
  readonly #options: TreeOptions;
  /** Oldest first. */
  #unsyncedNames: NameChange[] = [];
  /** The entry of the journal in which each node has last got a name, another size or a new block. */
  readonly #journaled = new WeakMap<TreeNode, number>();
  #journalEntries = 0;
  /** The journal is durable up to this entry. */
  #committed = 0;
  /** Infinite unless the disk was filled. */
  freeBytes = Number.POSITIVE_INFINITY;

  constructor(options: TreeOptions) {
    this.#options = options;
    this.root = this.newDirectory(0o700);
  }

  /** The file has no name until it is added. */
  newFile(permissions: number): FileNode {
    return { type: "file", ...this.#attributes(permissions), content: new FileContent() };
  }

  newDirectory(permissions: number): DirectoryNode {
    return { type: "directory", ...this.#attributes(permissions), entries: new Map(), durableEntries: new Map() };
  }

  newSymlink(target: string): SymlinkNode {
    return { type: "symlink", ...this.#attributes(0o777), target };
  }

  #attributes(permissions: number): Attributes {
    const nowMs = this.#options.nowMs();
    return { inode: this.#options.nextInode(), bornMs: nowMs, modifiedMs: nowMs, links: 0, permissions };
  }

  #touch(node: TreeNode): void {
    node.modifiedMs = this.#options.nowMs();
    node.givenModifiedNs = undefined;
  }

  /** Gives a name to a new node, or a further name to a file. */
  add(place: Place, node: TreeNode): TreeError | undefined {
    if (nodeAt(place) !== undefined) return "EEXIST";
    this.#changeNames({ names: [{ ...place, node }] });
    return undefined;
  }

  /** Removes a file or an empty directory. */
  remove(place: Place): TreeError | undefined {
    const node = nodeAt(place);
    if (node === undefined) return "ENOENT";
    if (node.type === "directory" && node.entries.size > 0) return "ENOTEMPTY";
    this.#changeNames({ names: [place] });
    return undefined;
  }

  rename({ from, to }: { readonly from: Place; readonly to: Place }): TreeError | undefined {
    const [node, replaced] = [nodeAt(from), nodeAt(to)];
    if (node === undefined) return "ENOENT";
    if (node === replaced) return undefined;
    if (isWithin(to.directory, node)) return "EINVAL";
    if (replaced?.type === "directory" && node.type !== "directory") return "EISDIR";
    if (replaced !== undefined && replaced.type !== "directory" && node.type === "directory") return "ENOTDIR";
    if (replaced?.type === "directory" && replaced.entries.size > 0) return "ENOTEMPTY";
    const takesContent = this.#options.kind === "ext4" && node.type === "file" && replaced !== undefined;
    const syncContent = takesContent ? node.content.beginSync() : undefined;
    this.#changeNames({ names: [from, { ...to, node }], syncContent });
    return undefined;
  }

  /** A file that loses its last name frees its space. */
  #changeNames(change: NameChange): void {
    for (const { node } of change.names) if (node !== undefined) node.links += 1;
    for (const { directory, name, node } of change.names) {
      const old = directory.entries.get(name);
      if (old !== undefined) old.links -= 1;
      if (old?.type === "file" && old.links === 0) this.freeBytes += this.#spaceOf(old.content.size);
      if (node !== undefined) {
        node.place = { directory, name };
        this.#journal(node);
      }
      this.#touch(directory);
    }
    applyNames(change, "entries");
    this.#unsyncedNames.push(change);
  }

  write(file: FileNode, offset: number, bytes: Uint8Array): TreeError | undefined {
    if (!this.#allocate(file, Math.max(file.content.size, offset + bytes.length))) return "ENOSPC";
    if (!file.content.isStored(offset, bytes.length)) this.#journal(file);
    file.content.write(offset, bytes);
    return undefined;
  }

  /** How many of these bytes a write takes. A full disk takes the part that fits, and refuses only the next write. */
  fittingBytes(file: FileNode, offset: number, length: number): number {
    const room = this.#spaceOf(file.content.size) + this.freeBytes - offset;
    return room > 0 ? Math.min(length, room) : length;
  }

  resize(file: FileNode, size: number): TreeError | undefined {
    if (!this.#allocate(file, size)) return "ENOSPC";
    file.content.resize(size);
    return undefined;
  }

  /** Takes or frees the space for a new size of the file. Returns false if the disk is too full. */
  #allocate(file: FileNode, size: number): boolean {
    const neededBytes = this.#spaceOf(size) - this.#spaceOf(file.content.size);
    if (neededBytes > this.freeBytes) return false;
    this.freeBytes -= neededBytes;
    if (size !== file.content.size) this.#journal(file);
    this.#touch(file);
    return true;
  }

  #spaceOf(sizeBytes: number): number {
    const { blockBytes = 1 } = this.#options;
    return Math.ceil(sizeBytes / blockBytes) * blockBytes;
  }

  #journal(node: TreeNode): void {
    this.#journaled.set(node, ++this.#journalEntries);
  }

  /**
   * Returns the function that ends the sync. It covers only the changes before its beginning. A failed sync drops the
   * file's unsynced writes, and leaves the names unsynced.
   */
  beginSync(node: TreeNode, how?: SyncScope): (outcome?: "failed") => void {
    const endData = node.type === "file" ? node.content.beginSync(how?.range) : undefined;
    const isOverwritten = node.type === "file" && (this.#journaled.get(node) ?? 0) <= this.#committed;
    const commits = this.#options.kind === "ext4" && !(how?.isDataOnly && isOverwritten);
    const [covered, entries] = [new Set(commits ? this.#unsyncedNames : this.#changesOf(node)), this.#journalEntries];
    return (outcome) => {
      endData?.(outcome);
      if (outcome === "failed") return;
      if (commits) this.#committed = Math.max(this.#committed, entries);
      for (const change of this.#unsyncedNames) if (covered.has(change)) makeDurable(change);
      this.#unsyncedNames = this.#unsyncedNames.filter((change) => !covered.has(change));
    };
  }

  /** The unsynced changes of a directory. A rename between two directories brings the earlier changes of the other. */
  #changesOf(node: TreeNode): readonly NameChange[] {
    if (node.type !== "directory") return [];
    const directories = new Set([node]);
    return this.#unsyncedNames.toReversed().filter(({ names }) => {
      if (!names.some(({ directory }) => directories.has(directory))) return false;
      for (const { directory } of names) directories.add(directory);
      return true;
    });
  }

  /** Makes everything durable, as sync(2) does. */
  syncAll(): void {
    this.#committed = this.#journalEntries;
    for (const change of this.#unsyncedNames.splice(0)) makeDurable(change);
    for (const node of nodesBelow(this.root)) if (node.type === "file") node.content.beginSync()();
  }

  /** Half of all power losses undo everything that was not synced. The others keep a random part. */
  losePower(random: Pick<Random, "below">): PowerLoss {
    const losesAll = random.below(2) === 0;
    this.#committed = this.#journalEntries;
    const unsynced = this.#unsyncedNames.splice(0);
    const kept = unsynced.slice(0, losesAll ? 0 : random.below(unsynced.length + 1));
    for (const change of kept) makeDurable(change);
    const undone = unsynced.slice(kept.length).flatMap(({ names }) => names.map((place) => pathOf({ place })));
    const lostBytes = new Map<string, number>();
    const found = new Set<TreeNode>();
    for (const node of nodesBelow(this.root)) {
      node.links = found.has(node) ? node.links + 1 : 1;
      found.add(node);
      if (node.type === "directory") restoreNames(node);
      const bytes = node.type === "file" && node.links === 1 ? node.content.losePower(random, { losesAll }) : 0;
      if (bytes > 0) lostBytes.set(pathOf(node), bytes);
    }
    return { lostBytes, lostNames: [...new Set(undone)] };
  }
}

const pathsShownMax = 3;

/** For example "120 unsynced bytes of /data/log are lost". */
export function describeLoss({ lostBytes, lostNames }: PowerLoss): string {
  const listOf = (texts: readonly string[]): string =>
    [
      ...texts.slice(0, pathsShownMax),
      ...(texts.length > pathsShownMax ? [`${texts.length - pathsShownMax} more`] : []),
    ].join(", ");
  const bytes = listOf([...lostBytes].map(([path, count]) => `${count} unsynced bytes of ${path}`));
  const names = lostNames.length === 0 ? "" : `the unsynced changes of the names ${listOf(lostNames)}`;
  return bytes === "" && names === "" ? "no file changes" : `${[bytes, names].filter(Boolean).join(" and ")} are lost`;
}

/** The path of a node below the root of its tree, for example /member/wal/0.tmp. */
export function pathOf({ place }: { readonly place?: Place }): string {
  return place === undefined ? "" : `${pathOf(place.directory)}/${place.name}`;
}

export const nodeAt = ({ directory, name }: Place): TreeNode | undefined => directory.entries.get(name);

const isWithin = (directory: DirectoryNode, node: TreeNode): boolean =>
  directory === node || (directory.place !== undefined && isWithin(directory.place.directory, node));

function makeDurable(change: NameChange): void {
  change.syncContent?.();
  applyNames(change, "durableEntries");
}

function applyNames({ names }: NameChange, which: "entries" | "durableEntries"): void {
  for (const { directory, name, node } of names) {
    if (node === undefined) directory[which].delete(name);
    else directory[which].set(name, node);
  }
}

function restoreNames(directory: DirectoryNode): void {
  directory.entries = new Map(directory.durableEntries);
  for (const [name, node] of directory.entries) node.place = { directory, name };
}

/** Yields a directory before it reads its entries, so the caller may replace them. */
function* nodesBelow(node: TreeNode): Generator<TreeNode> {
  yield node;
  if (node.type === "directory") for (const child of node.entries.values()) yield* nodesBelow(child);
}
