/*
 * The files and directories of one member's disk, in memory. The tree knows which data and which names a sync has made
 * durable, so a power loss needs no help from the member.
 * docs/limits.md#the-disk-model has the rules.
 */

import { assert } from "../../core/index.ts";
import type { CrashState } from "../plan/crash-state.ts";
import type { FileSystemKind, LossKind } from "../plan/hazards.ts";
import type { Allocation } from "./allocation.ts";
import { allocate, isPossible } from "./allocation.ts";
import { crashOf } from "./crash.ts";
import type { Range } from "./extents.ts";
import { FileContent } from "./file-content.ts";
import type { LowerEntry } from "./lower-node.ts";
import type {
  Attributes,
  DirectoryNode,
  FileNode,
  NameChange,
  NodeAttributes,
  Place,
  SymlinkNode,
  TreeNode,
} from "./nodes.ts";
import { lowerBytesOf, Overlay, untouchedNamesOf } from "./overlay.ts";
import { Pages } from "./pages.ts";
import type { UnsyncedDisk } from "./pieces.ts";
import type { EntryChange, FileLoss, LossRandom, PowerLoss } from "./power-loss.ts";
import { directoryBytes, fittingEnd } from "./space.ts";
import { type EndSync, type Journal, PageWriteBack } from "./write-back.ts";

export type { DirectoryNode, FileNode, Place, SymlinkNode, TreeNode };

/** The errno with which the tree refuses a change. */
export type TreeError = "ENOENT" | "EEXIST" | "EISDIR" | "ENOTDIR" | "ENOTEMPTY" | "EINVAL" | "ENOSPC" | "EIO";

/** One open(2) of a file, which all copies of its descriptor share. */
export interface FileHandle {
  /** Call it at the end of each sync. Returns EIO once for all failed syncs of the file since the last call. */
  takeError(): "EIO" | undefined;
  /** @param isSilent the machine has lost its power, so no write-back begins */
  close(isSilent?: boolean): void;
}

export interface TreeOptions {
  readonly kind: FileSystemKind;
  /** The wall clock, for the times of files. */
  readonly nowMs: () => number;
  /** Returns numbers that are unique among all trees of a mount. */
  readonly nextInode: () => number;
  /** Called before the file system writes a file back by itself. */
  readonly beforeWriteBack?: (file: FileNode) => void;
  /** Called when a file has neither a name nor a handle any more. */
  readonly onUnused?: (file: FileNode) => void;
}

/** What a sync of a file leaves out. */
export interface SyncScope {
  /** As fdatasync(2). */
  readonly isDataOnly?: boolean;
  /** As msync(2), or a write with O_DSYNC. Absent: the whole file. */
  readonly range?: Range | undefined;
}

const nodeBytes = 4_096;
/** About the memory that a node takes. */
export const heldBytesOf = (node: TreeNode): number =>
  nodeBytes + (node.type === "file" ? node.content.storedBytes : 0);

export class FileTree {
  readonly root: DirectoryNode;
  readonly #options: TreeOptions;
  /** Oldest first. */
  #unsyncedNames: NameChange[] = [];
  readonly #journal: Journal = { now: 0, committed: 0 };
  /** The time at which each node was created, or has last got another size or a new block. */
  readonly #journaled = new WeakMap<TreeNode, number>();
  /** The time of the last change of any kind to each node. */
  readonly #changed = new WeakMap<TreeNode, number>();
  /** The files that were truncated to nothing, and not closed since. */
  readonly #emptied = new WeakSet<FileNode>();
  readonly #discarded: FileNode[] = [];
  #overlay: Overlay | undefined;
  /** Infinite unless the disk was filled. */
  freeBytes = Number.POSITIVE_INFINITY;
  /** About the memory that its nodes take. Holes and reserved blocks take none. */
  heldBytes = 0;
  /** The same for the nodes that were removed since the last sync of a name. A power loss can bring them back. */
  removedBytes = 0;

  constructor(options: TreeOptions) {
    this.#options = options;
    this.root = this.newDirectory(0o700);
  }

  /** Shows these files wherever the root has none of its own. */
  layOver(lower: LowerEntry): void {
    this.#overlay = new Overlay(this.root, lower, () => this.#newContent());
  }

  /** Forgets all files and changes, so that only the lower files remain. No file may be open. */
  clear(): void {
    this.syncAll();
    this.root.entries.clear();
    this.root.durableEntries.clear();
    this.heldBytes = 0;
    if (this.root.lower !== undefined) this.layOver(this.root.lower);
  }

  /** Unlike `nodeAt`, it also finds untouched lower files. */
  childOf(place: Place): TreeNode | undefined {
    return nodeAt(place) ?? this.#overlay?.childOf(place);
  }

  /** Returns the node of a lower file, which has no name until it is added. Only `restoreImage` needs that. */
  takeLower(path: string): TreeNode | undefined {
    const node = this.#overlay?.nodeAt(path);
    return node && Object.assign(node, { isUntouched: false, links: 0 });
  }

  /** Call it before a file is changed. Its lower bytes become synced content, also on a full disk. */
  loadLowerBytes(file: FileNode): void {
    if (!file.hasLowerBytes || file.lower === undefined) return;
    const pages = Pages.of(file.content.size, []);
    for (const [offset, bytes] of lowerBytesOf(file.lower)) pages.write(offset, bytes);
    this.#adopt(file);
    file.content.restore(pages);
    file.hasLowerBytes = false;
    this.heldBytes += pages.storedBytes;
  }

  #adopt(node: TreeNode | undefined): void {
    if (node !== undefined && this.#overlay !== undefined) this.heldBytes += nodeBytes * this.#overlay.adopt(node);
  }

  /** The file has no name until it is added. */
  newFile(permissions: number): FileNode {
    return {
      type: "file",
      ...this.#attributes(permissions),
      content: this.#newContent(),
      handles: 0,
      reportedFailures: 0,
    };
  }

  /** As O_TMPFILE. The caller must open the file, and may add it while it is open. */
  newUnnamedFile(permissions: number): FileNode {
    this.heldBytes += nodeBytes;
    return this.newFile(permissions);
  }

  #newContent(): FileContent {
    return new FileContent(new PageWriteBack(this.#journal));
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
    this.#changed.set(node, this.#journal.now);
  }

  /** Without any attribute, it only gives the next fsync of the node a reason to commit, as a change of its times does. */
  changeAttributes(node: TreeNode, attributes: Partial<NodeAttributes>): void {
    this.#adopt(node);
    const before = attributesOf(node);
    Object.assign(node, attributes);
    if (attributeNames.some((name) => before[name] !== node[name]))
      this.#changeNames({ names: [], attributes: { node, before } });
    this.#changed.set(node, ++this.#journal.now);
  }

  /** Gives a name to a new node, or a further name to a file. */
  add(place: Place, node: TreeNode): TreeError | undefined {
    if (this.childOf(place) !== undefined) return "EEXIST";
    if (node.type === "directory") {
      if (directoryBytes > this.freeBytes) return "ENOSPC";
      this.freeBytes -= directoryBytes;
    }
    if (node.links === 0 && !(node.type === "file" && node.handles > 0)) this.heldBytes += nodeBytes;
    this.#changeNames({ names: [{ ...place, node }] });
    return undefined;
  }

  /** Removes a file or an empty directory. */
  remove(place: Place): TreeError | undefined {
    const node = this.childOf(place);
    if (node === undefined) return "ENOENT";
    if (node.type === "directory" && hasNames(node)) return "ENOTEMPTY";
    this.#changeNames({ names: [place] });
    return undefined;
  }

  rename({ from, to }: { readonly from: Place; readonly to: Place }): TreeError | undefined {
    const [node, replaced] = [this.childOf(from), this.childOf(to)];
    if (node === undefined) return "ENOENT";
    if (node === replaced) return undefined;
    if (isWithin(to.directory, node)) return "EINVAL";
    if (replaced?.type === "directory" && node.type !== "directory") return "EISDIR";
    if (replaced !== undefined && replaced.type !== "directory" && node.type === "directory") return "ENOTDIR";
    if (replaced?.type === "directory" && hasNames(replaced)) return "ENOTEMPTY";
    if (node.type === "file" && replaced !== undefined) this.#beginWriteBack(node);
    this.#changeNames({ names: [from, { ...to, node }] });
    return undefined;
  }

  /** Swaps two names in one step. Unlike a rename, it writes no content back on ext4. */
  exchange({ from, to }: { readonly from: Place; readonly to: Place }): TreeError | undefined {
    const [node, other] = [this.childOf(from), this.childOf(to)];
    if (node === undefined || other === undefined) return "ENOENT";
    if (isWithin(to.directory, node) || isWithin(from.directory, other)) return "EINVAL";
    this.#changeNames({
      names: [
        { ...from, node: other },
        { ...to, node },
      ],
    });
    return undefined;
  }

  #changeNames(made: Omit<NameChange, "time">): void {
    for (const place of made.names)
      for (const node of [place.directory, this.childOf(place), place.node]) this.#adopt(node);
    const change = { ...made, time: ++this.#journal.now, replaced: made.names.flatMap((place) => nodeAt(place) ?? []) };
    for (const { node } of change.names) if (node !== undefined) node.links += 1;
    for (const { directory, name, node } of change.names) {
      const old = directory.entries.get(name);
      if (old !== undefined) {
        old.links -= 1;
        this.#changed.set(old, change.time);
        this.#freeIfUnused(old);
      }
      if (node !== undefined) {
        if (node.place === undefined) this.#journaled.set(node, change.time);
        this.#changed.set(node, change.time);
        node.place = { directory, name };
      }
      this.#touch(directory);
    }
    applyNames(change, "entries");
    this.#unsyncedNames.push(change);
  }

  /** A file keeps its space while it is open. Source for the errors: fsync(2), since Linux 4.13. */
  open(file: FileNode): FileHandle {
    let knownFailures = file.reportedFailures;
    const release = this.hold(file);
    return {
      takeError: () => {
        if (knownFailures >= file.content.failures) return undefined;
        knownFailures = file.content.failures;
        file.reportedFailures = file.content.failures;
        return "EIO";
      },
      close: (isSilent) => {
        release();
        // This is the second case of `auto_da_alloc`.
        if (this.#emptied.delete(file) && file.links > 0 && !isSilent) this.#beginWriteBack(file);
      },
    };
  }

  /** Keeps a file after its removal, until the returned function is called. */
  hold(file: FileNode): () => void {
    let isHeld = true;
    file.handles += 1;
    return () => {
      assert(isHeld, "a handle is closed once", file.inode);
      isHeld = false;
      file.handles -= 1;
      this.#freeIfUnused(file);
    };
  }

  /** Under posix it only records what ext4 would do, for `PowerLoss.needsPosix`. */
  #beginWriteBack(file: FileNode): void {
    if (this.#options.kind === "ext4") this.#options.beforeWriteBack?.(file);
    file.content.allocateBlocks();
  }

  #freeIfUnused(node: TreeNode): void {
    if (node.links > 0 || (node.type === "file" && node.handles > 0)) return;
    this.freeBytes += this.spaceOf(node);
    this.heldBytes -= heldBytesOf(node);
    this.removedBytes += heldBytesOf(node);
    if (node.type === "file") this.#options.onUnused?.(node);
  }

  /** Frees the memory of an unused file to which references remain, as soon as no power loss can bring it back. */
  discard(file: FileNode): void {
    assert(file.links === 0 && file.handles === 0, "only an unused file is discarded", file.inode);
    this.#discarded.push(file);
  }

  /** The bytes that a node takes on the disk. */
  spaceOf(node: TreeNode): number {
    if (node.type === "file") return node.content.blocks.sizeBytes;
    return node.type === "directory" && node.lower === undefined ? directoryBytes : 0;
  }

  write(file: FileNode, offset: number, bytes: Uint8Array): TreeError | undefined {
    if (!this.#fits(file, { start: offset, end: offset + bytes.length })) return "ENOSPC";
    this.store(file, offset, bytes);
    return undefined;
  }

  /** A write that a full disk cannot refuse. */
  store(file: FileNode, offset: number, bytes: Uint8Array): void {
    if (!file.content.isStored(offset, bytes.length)) this.#journaled.set(file, ++this.#journal.now);
    this.#change(file, () => file.content.write(offset, bytes));
  }

  /** How many of these bytes a write takes. A full disk takes the part that fits, and refuses only the next write. */
  fittingBytes(file: FileNode, offset: number, length: number): number {
    const room = this.#fittingEnd(file, { start: offset, end: offset + length }) - offset;
    return room > 0 ? room : length;
  }

  resize(file: FileNode, size: number): TreeError | undefined {
    this.loadLowerBytes(file);
    if (size === 0) this.#emptied.add(file);
    this.#change(file, () => file.content.resize(size));
    return undefined;
  }

  /** As fallocate(2). It changes nothing if the space does not suffice. */
  allocate(file: FileNode, allocation: Allocation): TreeError | undefined {
    const { content } = file;
    const { type } = allocation;
    if (!isPossible(content, allocation)) return "EINVAL";
    if ((type === "reserve" || type === "zero") && !this.#fits(file, allocation)) return "ENOSPC";
    this.#change(file, () => allocate(content, allocation));
    return undefined;
  }

  #fits(file: FileNode, range: Range): boolean {
    return this.#fittingEnd(file, range) === range.end;
  }

  #fittingEnd({ content }: FileNode, range: Range): number {
    if (this.freeBytes === Number.POSITIVE_INFINITY) return range.end;
    return Math.min(range.end, fittingEnd(content, range, this.freeBytes));
  }

  /** Takes or frees the space for a change of the content. */
  #change(file: FileNode, change: () => void): void {
    assert(!file.hasLowerBytes, "a lower file is loaded before it changes", file.inode);
    const [{ size, storedBytes }, takenBytes] = [file.content, this.spaceOf(file)];
    change();
    this.heldBytes += file.content.storedBytes - storedBytes;
    this.freeBytes = Math.max(0, this.freeBytes + takenBytes - this.spaceOf(file));
    if (size !== file.content.size) this.#journaled.set(file, ++this.#journal.now);
    this.#touch(file);
  }

  /**
   * Returns the function that ends the sync. It covers only the changes before its beginning. A failed sync drops the
   * file's unsynced writes, and leaves the names unsynced.
   */
  beginSync(node: TreeNode, how?: SyncScope): EndSync {
    const isDataOnly = how?.isDataOnly === true;
    const endData = node.type === "file" ? node.content.beginSync(how?.range) : undefined;
    const time = this.#commitTimeOf(node, isDataOnly);
    const covered = this.#options.kind === "ext4" ? undefined : new Set(this.#changesOf(node));
    if (covered !== undefined && !isDataOnly)
      for (const change of this.#unsyncedNames) if (change.attributes?.node === node) covered.add(change);
    return (outcome) => {
      endData?.(outcome);
      if (outcome === "failed") return;
      if (covered === undefined) return this.#commit(time);
      this.#storeNames((change) => covered.has(change));
      this.#journal.committed = Math.max(this.#journal.committed, time);
    };
  }

  /** The sync of a file waits only for the commit that has the file's own last change. Its new blocks come on top. */
  #commitTimeOf(node: TreeNode, isDataOnly: boolean): number {
    if (node.type !== "file") return this.#journal.now;
    return (isDataOnly ? this.#journaled : this.#changed).get(node) ?? 0;
  }

  /** The journal becomes durable up to that time. */
  #commit(time: number): void {
    const committed = Math.max(this.#journal.committed, time);
    this.#journal.committed = committed;
    this.#storeNames((change) => change.time <= committed);
  }

  #storeNames(isCovered: (change: NameChange) => boolean): void {
    if (this.#unsyncedNames.length === 0 || this.#unsyncedNames.some(isCovered)) this.removedBytes = 0;
    for (const change of this.#unsyncedNames) if (isCovered(change)) applyNames(change, "durableEntries");
    this.#unsyncedNames = this.#unsyncedNames.filter((change) => !isCovered(change));
    if (this.#unsyncedNames.length === 0)
      for (const file of this.#discarded.splice(0)) file.content = this.#newContent();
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
    this.#commit(this.#journal.now);
    for (const node of nodesBelow(this.root)) if (node.type === "file") node.content.beginSync()();
  }

  /** Returns a tree on which a power loss has the same effect as on this one. After that loss, it may only be read. */
  copy(): FileTree {
    const { kind, nowMs } = this.#options;
    const copy = new FileTree({ kind, nowMs, nextInode: () => this.root.inode });
    const nodes = new NodeCopies({ from: this.root, to: copy.root }, copy.#journal);
    Object.assign(copy.root, attributesOf(this.root), { lower: this.root.lower });
    copy.#unsyncedNames = this.#unsyncedNames.map(({ time, names, replaced, attributes }) => ({
      time,
      names: names.map(({ node, ...place }) => ({ ...nodes.placeOf(place), ...(node && { node: nodes.of(node) }) })),
      replaced: replaced?.map((node) => nodes.of(node)),
      attributes: attributes && { ...attributes, node: nodes.of(attributes.node) },
    }));
    Object.assign(copy.#journal, this.#journal);
    return copy;
  }

  /** Valid until the next change. */
  get unsynced(): UnsyncedDisk {
    return {
      kind: this.#options.kind,
      root: this.root,
      committed: this.#journal.committed,
      entries: this.#unsyncedNames,
    };
  }

  /** Undoes unsynced changes, as far as the file system allows it. @param wanted absent: a random kind or state */
  losePower(random: LossRandom, wanted?: LossKind | CrashState): PowerLoss {
    this.#discarded.length = 0;
    this.removedBytes = 0;
    const before = new Set(nodesBelow(this.root));
    const { kind, needsPosix, keeps, hit } = crashOf(this.unsynced, random, wanted);
    this.#storeNames(keeps);
    const lost = this.#unsyncedNames.splice(0);
    for (const { attributes } of lost.toReversed()) if (attributes) Object.assign(attributes.node, attributes.before);
    const undone = lost.map(entryChangeOf);
    const capacityBytes = this.freeBytes + this.#spaceOfAll(before);
    const files = new Map<string, FileLoss>();
    const found = new Set<TreeNode>();
    for (const node of nodesBelow(this.root)) {
      node.links = found.has(node) ? node.links + 1 : 1;
      found.add(node);
      if (node.type === "directory") restoreNames(node);
      if (node.type !== "file" || node.links > 1) continue;
      node.reportedFailures = node.content.failures;
      this.#emptied.delete(node);
      const loss = hit(node);
      if (loss !== undefined && (loss.lostBytes > 0 || loss.losesLayout)) files.set(pathOf(node), loss);
    }
    this.#journal.committed = this.#journal.now;
    this.heldBytes = [...found].reduce((sum, node) => sum + heldBytesOf(node), 0);
    this.freeBytes = Math.max(0, capacityBytes - this.#spaceOfAll(found));
    const lostNames = undone.flatMap(({ kind, paths }) => (kind === "change of attributes" ? [] : paths));
    return { kind, needsPosix, files, undone, lostNames: [...new Set(lostNames)] };
  }

  #spaceOfAll(nodes: Iterable<TreeNode>): number {
    return [...nodes].reduce((sum, node) => sum + this.spaceOf(node), 0);
  }
}

/** Copies each node once, also if it has several names or only a durable one. */
class NodeCopies {
  readonly #copies = new Map<TreeNode, TreeNode>();
  readonly #journal: Journal;

  constructor(roots: { readonly from: DirectoryNode; readonly to: DirectoryNode }, journal: Journal) {
    this.#journal = journal;
    this.#fill(roots.from, roots.to);
  }

  of<Node extends TreeNode>(node: Node): Node;
  of(node: TreeNode): TreeNode {
    return this.#copies.get(node) ?? this.#fill(node, { ...node });
  }

  placeOf({ directory, name }: Place): Place {
    return { directory: this.of(directory), name };
  }

  #fill(node: TreeNode, copy: TreeNode): TreeNode {
    this.#copies.set(node, copy);
    if (node.place !== undefined) copy.place = this.placeOf(node.place);
    if (copy.type === "file") copy.content = copy.content.copy(this.#journal);
    if (node.type !== "directory" || copy.type !== "directory") return copy;
    if (node.covered !== undefined) copy.covered = new Set(node.covered);
    for (const which of ["entries", "durableEntries"] as const)
      copy[which] = new Map(Array.from(node[which], ([name, child]) => [name, this.of(child)]));
    return copy;
  }
}

/** The path of a node below the root of its tree, for example /member/wal/0.tmp. */
export function pathOf({ place }: { readonly place?: Place }): string {
  return place === undefined ? "" : `${pathOf(place.directory)}/${place.name}`;
}

export const nodeAt = ({ directory, name }: Place): TreeNode | undefined => directory.entries.get(name);

const hasNames = (directory: DirectoryNode): boolean =>
  directory.entries.size > 0 || untouchedNamesOf(directory).length > 0;

const isWithin = (directory: DirectoryNode, node: TreeNode): boolean =>
  directory === node || (directory.place !== undefined && isWithin(directory.place.directory, node));

const attributeNames = ["permissions", "owner", "group", "extendedAttributes"] as const;
const attributesOf = ({ permissions, owner, group, extendedAttributes }: TreeNode): NodeAttributes => ({
  permissions,
  owner,
  group,
  extendedAttributes,
});

function entryChangeOf({ names, attributes }: NameChange): EntryChange {
  if (attributes !== undefined) return { kind: "change of attributes", paths: [pathOf(attributes.node) || "/"] };
  const paths = names.map((place) => pathOf({ place }));
  const removes = names.some(({ node }) => node === undefined);
  if (names.length === 1) return { kind: removes ? "removal" : "creation", paths };
  return { kind: removes ? "rename" : "exchange", paths };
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
