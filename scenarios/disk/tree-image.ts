/*
 * The files of a tree as plain data, which a thread can send and a cache can keep. An image has what programs see, and
 * not what is synced.
 */

import { assert } from "../../core/index.ts";
import type { DirectoryNode, FileTree, TreeNode } from "./file-tree.ts";
import { heldBytesOf } from "./file-tree.ts";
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

/** A file has `content`, a symbolic link has `target`, and a directory has neither. */
export interface NodeImage
  extends Pick<TreeNode, "inode" | "permissions" | "bornMs" | "modifiedMs" | "givenModifiedNs" | "extendedAttributes"> {
  readonly path: string;
  readonly content?: ContentImage;
  readonly target?: string;
}

/** Each directory precedes its entries. */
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
  return Array.from(pathsBelow(root), ([path, node]) => {
    const { inode, permissions, bornMs, modifiedMs, givenModifiedNs, extendedAttributes } = node;
    const common = { path, inode, permissions, bornMs, modifiedMs, givenModifiedNs, extendedAttributes };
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

/** Adds the files of the image, and syncs them. The tree must have no files, and must not give out their inodes later. */
export function restoreImage(tree: FileTree, image: TreeImage): void {
  const byPath = new Map<string, TreeNode>([["", tree.root], ...pathsBelow(tree.root)]);
  const byInode = new Map<number, TreeNode>();
  const restored = image.map((entry) => {
    const { path, inode } = entry;
    const slash = path.lastIndexOf("/");
    const directory = byPath.get(path.slice(0, slash));
    assert(directory?.type === "directory", "a directory precedes its entries", path);
    const node = byPath.get(path) ?? byInode.get(inode) ?? nodeOf(entry, tree);
    if (!byPath.has(path)) tree.add({ directory, name: path.slice(slash + 1) }, node);
    byPath.set(path, node);
    byInode.set(inode, node);
    return { node, entry };
  });
  for (const {
    node,
    entry: { inode, permissions, bornMs, modifiedMs, givenModifiedNs, extendedAttributes },
  } of restored)
    Object.assign(node, { inode, permissions, bornMs, modifiedMs, givenModifiedNs, extendedAttributes });
  tree.syncAll();
}

function nodeOf({ content, target, permissions }: NodeImage, tree: FileTree): TreeNode {
  if (content === undefined) return target === undefined ? tree.newDirectory(permissions) : tree.newSymlink(target);
  const file = tree.newFile(permissions);
  const pages = Pages.of(content.size, content.chunks.values());
  if (content.isReserved) pages.change({ type: "reserve", ...pagesAround({ start: 0, end: content.size }) });
  file.content.restore(pages);
  return file;
}
