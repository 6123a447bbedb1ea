/*
 * The files of a tree as plain data, which a thread can send and a cache can keep. An image has what programs see, and
 * not what is synced.
 */

import { assert } from "../../core/index.ts";
import type { DirectoryNode, FileTree, TreeNode } from "./file-tree.ts";
import { heldBytesOf } from "./file-tree.ts";
import type { NodeAttributes } from "./nodes.ts";
import { numberOfChunk, type PageChunk } from "./page-table.ts";
import { Pages, pagesAround } from "./pages.ts";

/** The bytes of a file. */
export interface ContentImage {
  readonly size: number;
  /** The pages that were written, by the ascending numbers of their chunks. The image shares them with its tree. */
  readonly chunks: ReadonlyMap<number, PageChunk>;
  /** The file has a block for each page. */
  readonly isReserved: boolean;
}

type KeptAttributes = NodeAttributes & Pick<TreeNode, "inode" | "bornMs" | "modifiedMs" | "givenModifiedNs">;

function keptAttributesOf(node: KeptAttributes): KeptAttributes {
  const { inode, permissions, owner, group, bornMs, modifiedMs, givenModifiedNs, extendedAttributes } = node;
  return { inode, permissions, owner, group, bornMs, modifiedMs, givenModifiedNs, extendedAttributes };
}

/** How a node relates to the lower file from which it stems. The fields are those of the node. */
interface Origin {
  readonly path: string;
  readonly covered: readonly string[];
  readonly hasLowerBytes: boolean;
}

/** A file has `content`, a symbolic link has `target`, and a directory has neither. */
export interface NodeImage extends KeptAttributes {
  readonly origin?: Origin;
  readonly path: string;
  readonly content?: ContentImage;
  readonly target?: string;
}

/** Each directory precedes its entries. Above lower files, it has only the root and the nodes that have changed. */
export type TreeImage = readonly NodeImage[];

/** Yields all that lies below the directory, each with its path. */
export function* pathsBelow(directory: DirectoryNode, prefix = ""): Generator<readonly [string, TreeNode]> {
  for (const [name, node] of directory.entries) {
    yield [`${prefix}/${name}`, node];
    if (node.type === "directory") yield* pathsBelow(node, `${prefix}/${name}`);
  }
}

/** Later changes of the tree leave the image as it is. */
export function imageOf({ root }: FileTree): TreeImage {
  const top: readonly (readonly [string, TreeNode])[] = root.lower === undefined ? [] : [["", root]];
  return [...top, ...pathsBelow(root)].map(([path, node]) => {
    const common = { path, ...keptAttributesOf(node), ...originOf(node) };
    if (node.type !== "file") return node.type === "symlink" ? { ...common, target: node.target } : common;
    const { size, blocks } = node.content;
    const chunks = new Map(
      node.content
        .snapshot()
        .chunks()
        .map((chunk) => [numberOfChunk(chunk), chunk]),
    );
    return { ...common, content: { size, chunks, isReserved: size > 0 && blocks.sizeBytes >= size } };
  });
}

/** The path of each node, and about the memory that it takes. */
export const fileSizesOf = ({ root }: FileTree) =>
  Array.from(pathsBelow(root), ([path, node]) => [path, heldBytesOf(node)] as const);

function originOf(node: TreeNode): Pick<NodeImage, "origin"> {
  if (node.lower === undefined) return {};
  const covered = node.type === "directory" ? [...(node.covered ?? [])].sort((a, b) => (a < b ? -1 : 1)) : [];
  return { origin: { path: node.lower.path, covered, hasLowerBytes: node.type === "file" && !!node.hasLowerBytes } };
}

/**
 * Adds the files of the image, and syncs them. The tree must not give out their inodes later. It must have no files, unless
 * it lies above lower files: such a tree loses its earlier changes.
 */
export function restoreImage(tree: FileTree, image: TreeImage): void {
  if (tree.root.lower !== undefined) tree.clear();
  const byPath = new Map<string, TreeNode>([["", tree.root], ...pathsBelow(tree.root)]);
  const byIdentity = new Map<number | string, TreeNode>();
  const restored = image.map((entry) => {
    const { path, inode, origin } = entry;
    const slash = path.lastIndexOf("/");
    const directory = byPath.get(path.slice(0, slash));
    assert(directory?.type === "directory", "a directory precedes its entries", path);
    const node = byPath.get(path) ?? byIdentity.get(origin?.path ?? inode) ?? nodeOf(entry, tree);
    if (origin !== undefined && node.type === "directory") node.covered = new Set(origin.covered);
    if (!byPath.has(path)) tree.add({ directory, name: path.slice(slash + 1) }, node);
    byPath.set(path, node);
    byIdentity.set(origin?.path ?? inode, node);
    return { node, entry };
  });
  for (const { node, entry } of restored) Object.assign(node, keptAttributesOf(entry));
  tree.syncAll();
}

function nodeOf({ content, target, permissions, origin }: NodeImage, tree: FileTree): TreeNode {
  const lower = origin && tree.takeLower(origin.path);
  if (lower !== undefined && (content === undefined || origin?.hasLowerBytes)) return lower;
  if (content === undefined) return target === undefined ? tree.newDirectory(permissions) : tree.newSymlink(target);
  const file = lower?.type === "file" ? Object.assign(lower, { hasLowerBytes: false }) : tree.newFile(permissions);
  const pages = Pages.of(content.size, content.chunks.values());
  if (content.isReserved) pages.change({ type: "reserve", ...pagesAround({ start: 0, end: content.size }) });
  file.content.restore(pages);
  return file;
}
