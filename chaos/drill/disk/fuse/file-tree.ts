/*
 * The files and directories of one member's disk, in memory. The tree knows which data and which names a sync has made
 * durable, so a power loss needs no help from the member.
 *
 * Unsynced changes of one file, and unsynced changes of names, reach the disk in the order in which they were made.
 * Different files are independent. Reordered writes within a file are not simulated.
 */
import { constants } from "node:fs";
import type { Random } from "../../../../core/index.ts";
import { FileContent } from "./file-content.ts";

/**
 * Which sync makes a created, renamed or removed name durable. "posix": only a sync of its directory. "ext4": any
 * sync, because it commits the journal that all names share.
 */
export const fileSystemKinds = ["posix", "ext4"] as const;
export type FileSystemKind = (typeof fileSystemKinds)[number];

interface Attributes {
  readonly inode: number;
  readonly bornMs: number;
  modifiedMs: number;
  /** Type and permissions, as in stat(2). */
  mode: number;
  /** The name that it was given last. */
  place?: Place;
}
export interface FileNode extends Attributes {
  readonly type: "file";
  readonly content: FileContent;
}
export interface DirectoryNode extends Attributes {
  readonly type: "directory";
  entries: Map<string, TreeNode>;
  durableEntries: Map<string, TreeNode>;
}
export type TreeNode = FileNode | DirectoryNode;

export interface Place {
  readonly directory: DirectoryNode;
  readonly name: string;
}

/** Names that change in one atomic step. Without a node, the name is removed. */
type NameChange = readonly (Place & { readonly node?: TreeNode })[];

export interface PowerLoss {
  readonly lostBytes: number;
  /** Creations, renames and removals that were undone. */
  readonly lostNames: number;
}

export class FileTree {
  readonly root: DirectoryNode;
  readonly #kind: FileSystemKind;
  readonly #nextInode: () => number;
  /** Oldest first. */
  #unsyncedNames: NameChange[] = [];
  /** Infinite unless the disk was filled. */
  freeBytes = Number.POSITIVE_INFINITY;

  /** @param nextInode numbers that are unique among all trees of a mount */
  constructor(kind: FileSystemKind, nextInode: () => number) {
    this.#kind = kind;
    this.#nextInode = nextInode;
    this.root = this.newDirectory(0o700);
  }

  newFile(permissions: number): FileNode {
    return { type: "file", ...this.#attributes(constants.S_IFREG | permissions), content: new FileContent() };
  }

  newDirectory(permissions: number): DirectoryNode {
    const attributes = this.#attributes(constants.S_IFDIR | permissions);
    return { type: "directory", ...attributes, entries: new Map(), durableEntries: new Map() };
  }

  #attributes(mode: number): Attributes {
    return { inode: this.#nextInode(), bornMs: Date.now(), modifiedMs: Date.now(), mode };
  }

  /** Creates, renames or removes names in one step. A file that loses its name frees its space. */
  changeNames(change: NameChange): void {
    for (const { directory, name, node } of change) {
      const old = directory.entries.get(name);
      if (old?.type === "file" && !change.some((part) => part.node === old)) this.freeBytes += old.content.size;
      if (node !== undefined) node.place = { directory, name };
      directory.modifiedMs = Date.now();
    }
    applyNames(change, "entries");
    this.#unsyncedNames.push(change);
  }

  /** Takes or frees the space for a new size of the file. Returns false if the disk is too full. */
  allocate({ content }: FileNode, size: number): boolean {
    if (size - content.size > this.freeBytes) return false;
    this.freeBytes -= size - content.size;
    return true;
  }

  /** Returns the function that ends the sync. It covers only the changes before its beginning. */
  beginSync(node: TreeNode): () => void {
    const endData = node.type === "file" ? node.content.beginSync() : undefined;
    const covered = new Set(this.#kind === "ext4" ? this.#unsyncedNames : this.#changesOf(node));
    return () => {
      endData?.();
      for (const change of this.#unsyncedNames) if (covered.has(change)) applyNames(change, "durableEntries");
      this.#unsyncedNames = this.#unsyncedNames.filter((change) => !covered.has(change));
    };
  }

  /** The unsynced changes of a directory. A rename between two directories brings the earlier changes of the other. */
  #changesOf(node: TreeNode): readonly NameChange[] {
    if (node.type === "file") return [];
    const directories = new Set([node]);
    return this.#unsyncedNames.toReversed().filter((change) => {
      if (!change.some(({ directory }) => directories.has(directory))) return false;
      for (const { directory } of change) directories.add(directory);
      return true;
    });
  }

  /** Makes everything durable, as sync(2) does. */
  syncAll(): void {
    for (const change of this.#unsyncedNames.splice(0)) applyNames(change, "durableEntries");
    for (const node of nodesBelow(this.root)) if (node.type === "file") node.content.beginSync()();
  }

  /** Half of all power losses undo everything that was not synced. The others keep a random part. */
  losePower(random: Pick<Random, "below">): PowerLoss {
    const losesAll = random.below(2) === 0;
    const unsynced = this.#unsyncedNames.splice(0);
    const kept = unsynced.slice(0, losesAll ? 0 : random.below(unsynced.length + 1));
    for (const change of kept) applyNames(change, "durableEntries");
    let lostBytes = 0;
    for (const node of nodesBelow(this.root)) {
      if (node.type === "file") lostBytes += node.content.losePower(random, { losesAll });
      else restoreNames(node);
    }
    return { lostBytes, lostNames: unsynced.length - kept.length };
  }
}

/** The path of a node below the root of its tree, for example /member/wal/0.tmp. */
export function pathOf({ place }: { readonly place?: Place }): string {
  return place === undefined ? "" : `${pathOf(place.directory)}/${place.name}`;
}

function applyNames(change: NameChange, which: "entries" | "durableEntries"): void {
  for (const { directory, name, node } of change) {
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
