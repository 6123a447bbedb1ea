/*
 * The nodes of a file tree, and the changes of their names.
 */

import type { FileContent } from "./file-content.ts";
import type { LowerEntry } from "./lower-node.ts";

/** The attributes that a power loss can undo, if `FileTree.changeAttributes` has changed them. */
export interface NodeAttributes {
  /** As for chmod(2). */
  permissions: number;
  /** Absent: the only user of a machine that is no container. */
  owner?: number | undefined;
  group?: number | undefined;
  /** As for setxattr(2). A change replaces the map. */
  extendedAttributes?: ReadonlyMap<string, Uint8Array> | undefined;
}

export interface Attributes extends NodeAttributes {
  readonly inode: number;
  readonly bornMs: number;
  modifiedMs: number;
  /** The times that utimensat(2) has set. The next change of the node ends the second. */
  givenAccessNs?: bigint;
  givenModifiedNs?: bigint | undefined;
  /** The number of its names. */
  links: number;
  /** The name that it was given last. */
  place?: Place;
  /** What it was at first, if it stems from the lower files. */
  lower?: LowerEntry;
  /** See overlay.ts. */
  isUntouched?: boolean;
}
export interface FileNode extends Attributes {
  readonly type: "file";
  content: FileContent;
  /** The number of its open handles. */
  handles: number;
  /** How many of the content's failures a sync has reported. */
  reportedFailures: number;
  /** The empty file stands for a Unix socket. */
  isSocket?: true;
  /** Its bytes are those of `lower`, and `content` has only their size. */
  hasLowerBytes?: boolean;
}
export interface DirectoryNode extends Attributes {
  readonly type: "directory";
  entries: Map<string, TreeNode>;
  durableEntries: Map<string, TreeNode>;
  /** The names of `lower` for which only the entries count. */
  covered?: Set<string> | undefined;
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

/** Names or attributes that change in one atomic step. */
export interface NameChange {
  readonly time: number;
  /** Without a node, the name is removed. */
  readonly names: readonly (Place & { readonly node?: TreeNode })[];
  /** The nodes that had these names before. */
  readonly replaced?: readonly TreeNode[] | undefined;
  readonly attributes?: { readonly node: TreeNode; readonly before: NodeAttributes } | undefined;
}
