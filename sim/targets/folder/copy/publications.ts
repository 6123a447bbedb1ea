/*
 * Finds the files that a command replaces safely after a disk error, for example to record its failure.
 */

import type { FileNode, FileTree } from "../../../../scenarios/disk/file-tree.ts";
import { pageBytes } from "../../../../scenarios/disk/pages.ts";
import type { Step } from "../../../../scenarios/targets/folder/run/port.ts";
import { nodeAtPath, versionOf } from "./versions.ts";

const storingCalls: readonly Step["call"][] = ["write", "resize", "sync", "mmap"];

/** One for each run. */
export class Publications {
  #hasMetError = false;
  /** The inodes of the files that may lack some of their writes. */
  readonly #incomplete = new Set<number>();
  readonly #hashes = new Map<string, string>();

  /** Follows the step. */
  note({ call, subject, paths }: Step, error: string | undefined, tree: FileTree): void {
    const isRefused = error === "EIO" || error === "ENOSPC";
    this.#hasMetError ||= isRefused || tree.freeBytes < Infinity;
    const path = paths?.[1] ?? subject;
    const node = this.#hasMetError ? nodeAtPath(tree, path) : undefined;
    if (node?.type !== "file") return;
    // A full disk can cut a write off at the end of a page, without an error.
    const mayBeShort = call === "write" && tree.freeBytes < pageBytes && node.content.size % pageBytes === 0;
    if ((isRefused || mayBeShort) && storingCalls.includes(call)) this.#incomplete.add(node.inode);
    if (call === "rename" && error === undefined && !this.#incomplete.has(node.inode))
      this.#hashes.set(path, versionOf(node).hash);
  }

  /** The command begins again in the same temporary file. */
  noteTruncation({ inode }: FileNode): void {
    this.#incomplete.delete(inode);
  }

  /** The contents of the last file without a failed write that a rename has put there. */
  hashAt(path: string): string | undefined {
    return this.#hashes.get(path);
  }
}
