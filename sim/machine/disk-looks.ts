/*
 * Reports all that the processes of a native guest learn about a disk. Two disks that agree in all looks of a
 * deterministic program give it the same run, apart from the numbers of inodes.
 */

import type { Range } from "../../scenarios/disk/extents.ts";
import type { DirectoryNode, FileNode, TreeNode } from "../../scenarios/disk/file-tree.ts";

/** It names a node and no path, because the program may have renamed the file. */
export type Look =
  /** Whether the directory has that name, and for which node. This includes the node's type, and the target of a link. */
  | { readonly at: "name"; readonly node: DirectoryNode; readonly name: string }
  /** All names of the directory, in their order. */
  | { readonly at: "listing"; readonly node: DirectoryNode }
  /** "status" is all that stat(2) reports, and the places of the holes. "attributes" are the extended ones. */
  | { readonly at: "permissions" | "status" | "attributes"; readonly node: TreeNode }
  /** The range may reach beyond the file, whose end it then shows. A mapping looks at all bytes. */
  | ({ readonly at: "bytes"; readonly node: FileNode } & Range);

/** One for each disk. */
export class Looks {
  observer: ((look: Look) => void) | undefined;
  readonly #appended = new WeakSet<FileNode>();

  note(look: Look): void {
    if (this.observer === undefined) return;
    this.observer(look);
    if (look.at === "bytes" && this.#appended.has(look.node)) this.observer({ at: "status", node: look.node });
  }

  /** The size of a file decides where appended bytes lie, but only a later read shows that. */
  noteAppend(file: FileNode): void {
    if (this.observer !== undefined) this.#appended.add(file);
  }
}
