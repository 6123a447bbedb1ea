/*
 * Shows lower files, such as those of a container image, in a tree. A lookup gives a lower file a node that is *untouched*:
 * no directory has it among its entries, so no walk, copy or power loss visits it. Before its first change, the tree
 * *adopts* it together with its parents. That step is durable at once, because it changes nothing that a program can see.
 */

import { assert } from "../../core/index.ts";
import type { FileContent } from "./file-content.ts";
import type { LowerEntry } from "./lower-node.ts";
import type { DirectoryNode, Place, TreeNode } from "./nodes.ts";
import { Pages } from "./pages.ts";

/** The lower files of one tree. */
export class Overlay {
  readonly #root: LowerEntry;
  readonly #newContent: () => FileContent;
  /** By their lower paths, which a rename does not change. */
  readonly #nodes = new Map<string, TreeNode>();

  /** The present entries of the root hide the lower ones. */
  constructor(root: DirectoryNode, lower: LowerEntry, newContent: () => FileContent) {
    this.#root = lower;
    this.#newContent = newContent;
    Object.assign(root, lowerAttributesOf(lower), { covered: new Set(root.entries.keys()) });
    this.#nodes.set(lower.path, root);
  }

  /** The untouched node of that name. */
  childOf({ directory, name }: Place): TreeNode | undefined {
    const lower = directory.covered?.has(name) ? undefined : directory.lower?.child(name);
    return lower && this.#nodeOf(lower, { directory, name });
  }

  /** Enters an untouched node under all its names. Returns the number of nodes that the tree has gained. */
  adopt(node: TreeNode): number {
    if (!node.isUntouched || node.lower === undefined) return 0;
    node.isUntouched = false;
    let count = 1;
    for (const path of node.lower.hardLinks ?? [node.lower.path]) {
      const slash = path.lastIndexOf("/");
      const [directory, name] = [this.nodeAt(path.slice(0, slash)), path.slice(slash + 1)];
      assert(directory?.type === "directory", "a lower file has a parent", path);
      count += this.adopt(directory);
      directory.covered = (directory.covered ?? new Set()).add(name);
      directory.entries.set(name, node);
      directory.durableEntries.set(name, node);
    }
    return count;
  }

  /** The node that had this path at first. */
  nodeAt(lowerPath: string): TreeNode | undefined {
    let node = this.#nodes.get(this.#root.path);
    for (const name of lowerPath.split("/").slice(1)) {
      if (node?.type !== "directory") return undefined;
      const lower = node.lower?.child(name);
      node = lower && this.#nodeOf(lower, { directory: node, name });
    }
    return node;
  }

  #nodeOf(lower: LowerEntry, place: Place): TreeNode {
    const known = this.#nodes.get(lower.path);
    if (known !== undefined) return known;
    const node = this.#newNode(lower);
    node.place = place;
    node.isUntouched = true;
    this.#nodes.set(lower.path, node);
    return node;
  }

  #newNode(lower: LowerEntry): TreeNode {
    const [{ type, target }, attributes] = [lower, lowerAttributesOf(lower)];
    if (type === "directory") return { type, ...attributes, entries: new Map(), durableEntries: new Map() };
    if (target !== undefined) return { type: "symlink", ...attributes, target };
    const content = this.#newContent();
    content.restore(Pages.of(lower.sizeBytes, []));
    return { type: "file", ...attributes, content, handles: 0, reportedFailures: 0, hasLowerBytes: true };
  }
}

function lowerAttributesOf(lower: LowerEntry) {
  const { inode, permissions, owner, group, modifiedMs, hardLinks } = lower;
  return { inode, permissions, owner, group, modifiedMs, bornMs: modifiedMs, links: hardLinks?.length ?? 1, lower };
}

/** The names that a directory has beside its `entries`. */
export const untouchedNamesOf = ({ lower, covered, entries }: DirectoryNode): readonly string[] =>
  lower?.names().filter((name) => !covered?.has(name) && !entries.has(name)) ?? [];

const readBytesMax = 2 ** 20;

/** Yields the bytes of a lower file in parts, each with its offset. A file that may not be read has none. */
export function* lowerBytesOf(lower: LowerEntry): Generator<readonly [number, Uint8Array]> {
  const bytes = lower.open();
  if (bytes === undefined) return;
  try {
    for (let at = 0; at < lower.sizeBytes; at += readBytesMax) yield [at, bytes.readAt(at, readBytesMax)];
  } finally {
    bytes.close();
  }
}
