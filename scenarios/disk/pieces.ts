/*
 * Splits the unsynced changes of a disk into pieces that a power loss keeps or loses, and says which piece needs which.
 * These dependencies are the rules of a file system; docs/limits.md#the-disk-model states them.
 */

import type { FileSystemKind } from "../plan/hazards.ts";
import type { DirectoryNode, FileNode, NameChange, TreeNode } from "./nodes.ts";
import { emptyPage, type LayoutChange, Pages, pageStartOf } from "./pages.ts";

/** All that decides what a power loss can leave. */
export interface UnsyncedDisk {
  readonly kind: FileSystemKind;
  readonly root: DirectoryNode;
  /** As in `Journal`. */
  readonly committed: number;
  /** Oldest first. */
  readonly entries: readonly NameChange[];
}

interface Common {
  readonly number: number;
  /** The pieces of one write have the same time. */
  readonly time: number;
  /** It survives only if these survive whole. */
  readonly needs: Piece[];
}

/** A page as one write has left it. */
export interface PageContent {
  readonly type: "page";
  readonly start: number;
  readonly end: number;
  readonly bytes: Uint8Array;
  /** The page before that write. */
  readonly before: Uint8Array;
  /** The disk has no data at this place yet. */
  readonly isNew: boolean;
  readonly canTear: boolean;
  /** It is new, and lies before the end of the file. Its arrival makes the file at least that long. */
  readonly fillsHole: boolean;
}

type Content =
  | PageContent
  /** The size that an append has produced. ext4 usually journals it only when it writes the page back. */
  | { readonly type: "size"; readonly end: number; readonly isJournaled: boolean }
  | { readonly type: "layout"; readonly change: LayoutChange };

/** A part of the content of a file. */
export type FilePiece = Common & Content & { readonly file: FileNode };
/** A change of directory entries or of attributes. */
export type EntryPiece = Common & { readonly type: "entry"; readonly change: NameChange; readonly file?: undefined };
/** The smallest change that has a fate of its own. */
export type Piece = FilePiece | EntryPiece;

/** The numbers run through the entries, and then through each file. They do not depend on the file system. */
export interface Pieces {
  readonly disk: UnsyncedDisk;
  /** Oldest first, so each follows those that it needs. */
  readonly all: readonly Piece[];
  readonly entries: readonly EntryPiece[];
  /** The files that can have a name after a power loss, and whose cache differs from the disk. */
  readonly files: ReadonlyMap<FileNode, readonly FilePiece[]>;
  /** The pieces that ext4 stores in one order. Empty under posix. */
  readonly journal: readonly Piece[];
  /** The pieces that a commit of the journal has made durable. */
  readonly fixed: ReadonlySet<Piece>;
}

/** The result is valid until the disk changes. */
export function piecesOf(disk: UnsyncedDisk): Pieces {
  const entries = disk.entries.map(
    (change, number): EntryPiece => ({ type: "entry", change, number, time: change.time, needs: [] }),
  );
  const files = new Map<FileNode, readonly FilePiece[]>();
  let count = entries.length;
  for (const node of possibleNodesOf(disk)) {
    if (node.type !== "file" || node.content.pending.isClean) continue;
    const pieces = piecesOfFile(node, count, disk.kind);
    files.set(node, pieces);
    count += pieces.length;
  }
  const all = [entries, ...files.values()].flat().sort((a, b) => a.time - b.time);
  const journal = disk.kind === "ext4" ? orderByJournal(all) : [];
  if (disk.kind === "posix") orderRelatedEntries(entries);
  return { disk, all, entries, files, journal, fixed: withNeeds(journal.filter(({ time }) => time <= disk.committed)) };
}

/** These pieces, and all that they need. */
export function withNeeds(pieces: readonly Piece[]): ReadonlySet<Piece> {
  const found = new Set(pieces);
  for (const { needs } of found) for (const need of needs) found.add(need);
  return found;
}

/** The nodes that can have a name after a power loss. */
export function possibleNodesOf({ root, entries }: UnsyncedDisk): ReadonlySet<TreeNode> {
  const nodes = new Set([root, ...entries.flatMap(({ names }) => names.flatMap(({ node }) => node ?? []))]);
  for (const node of nodes)
    if (node.type === "directory") for (const child of node.durableEntries.values()) nodes.add(child);
  return nodes;
}

function piecesOfFile(file: FileNode, firstNumber: number, kind: FileSystemKind): readonly FilePiece[] {
  const { durable, unsynced } = file.content.pending;
  const pages = new Pages(durable);
  const pieces: FilePiece[] = [];
  const add = (content: Content, time: number, needs: readonly (Piece | undefined)[]): Piece => {
    const number = firstNumber + pieces.length;
    const piece = Object.assign(content, { file, number, time, needs: needs.filter((need) => need !== undefined) });
    pieces.push(piece);
    return piece;
  };
  /** By the offset of each page, the last pieces that have changed its bytes. */
  const makers = new Map<number, readonly Piece[]>();
  const last: { [Kind in "layout" | "size" | "shift"]?: Piece } = {};
  for (const change of unsynced) {
    const { time } = change;
    if (change.type === "page") {
      const { start, end, bytes } = change;
      const before = pages.pageAt(start);
      if (end > pages.size) last.size = add({ type: "size", end, isJournaled: false }, time, [last.size, last.layout]);
      // ext4 enters a new block into the file only after its data has arrived, and never after the end of the file.
      const [isNew, canTear] = [before === undefined, before !== undefined || kind === "posix"];
      const size = !canTear && end > pages.size ? last.size : undefined;
      const fillsHole = isNew && end <= pages.size;
      pages.store(start, end, bytes === undefined ? [] : [bytes]);
      if (bytes === undefined) continue;
      const needs = isNew ? [last.layout, size] : [last.shift, ...(makers.get(start) ?? [])];
      makers.set(start, [
        add({ type: "page", start, end, bytes, before: before ?? emptyPage, isNew, canTear, fillsHole }, time, needs),
      ]);
      continue;
    }
    if (change.type === "grow")
      last.size = add({ type: "size", end: change.size, isJournaled: true }, time, [last.size, last.layout]);
    else last.layout = add({ type: "layout", change }, time, [last.layout]);
    if (last.layout !== undefined && change.type === "shift") last.shift = last.layout;
    if (last.layout !== undefined && change.type === "resize" && change.size < pages.size) {
      const start = pageStartOf(change.size);
      makers.set(start, [...(makers.get(start) ?? []), last.layout]);
    }
    pages.change(change);
  }
  return pieces;
}

/** Only an overwrite bypasses the journal. A write-back enters it later than its write, so nothing waits for it. */
function orderByJournal(all: readonly Piece[]): readonly Piece[] {
  const journal: Piece[] = [];
  for (const piece of all) {
    if (piece.type !== "page" || piece.isNew) piece.needs.push(...journal.slice(-1));
    if (piece.type === "size" ? piece.isJournaled : piece.type !== "page") journal.push(piece);
  }
  return journal;
}

/** Keeps only the order without which the directories would be no tree, or a rename would lose its file. */
function orderRelatedEntries(entries: readonly EntryPiece[]): void {
  const byName = new Map<TreeNode, Map<string, Piece>>();
  const [creations, attributes] = [new Map<TreeNode, Piece>(), new Map<TreeNode, Piece>()];
  let lastMove: Piece | undefined;
  for (const piece of entries) {
    const { names, attributes: changed, replaced = [] } = piece.change;
    const needs: (Piece | undefined)[] = replaced
      .filter((old) => names.every(({ node }) => node !== old))
      .flatMap((old) => [...(byName.get(old)?.values() ?? [])]);
    if (changed !== undefined) {
      needs.push(attributes.get(changed.node));
      attributes.set(changed.node, piece);
    }
    for (const { directory, name, node } of names) {
      const ofDirectory = byName.get(directory) ?? new Map<string, Piece>();
      needs.push(ofDirectory.get(name), creations.get(directory));
      byName.set(directory, ofDirectory.set(name, piece));
      if (node?.type !== "directory") continue;
      if (names.length === 1) creations.set(node, piece);
      else if (names.some((other) => other.directory !== directory)) {
        needs.push(lastMove);
        lastMove = piece;
      }
    }
    for (const need of needs) if (need !== undefined && need !== piece) piece.needs.push(need);
  }
}
