/*
 * The real files around a program, such as its package.json. A node may read them, and no fault touches them.
 */

import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { basename, join, sep } from "node:path";
import { FileTree, type TreeNode } from "../../../../scenarios/disk/file-tree.ts";
import type { Source } from "../../../../scenarios/verdict/run-result.ts";
import { firstWallUs } from "../../../machine/clock.ts";

/** The real paths on which a run depends. */
export type UsedFiles = Map<string, Source["use"]>;

/** Copies each file into a tree of its own, so that the calls for simulated files also serve these. */
export class ProjectFiles {
  readonly #root: string;
  readonly #outside: <Result>(work: () => Result) => Result;
  readonly #tree: FileTree;
  readonly #used: UsedFiles;

  /** @param outside runs the work with the real node:fs @param used gets each path that is asked for */
  constructor(root: string, outside: <Result>(work: () => Result) => Result, used: UsedFiles) {
    let inodes = 2 ** 31;
    this.#root = root;
    this.#used = used;
    this.#outside = outside;
    this.#tree = new FileTree({ kind: "ext4", nowMs: () => firstWallUs / 1_000, nextInode: () => ++inodes });
  }

  /** Whether the absolute path lies in the project or in a package. */
  covers(path: string): boolean {
    return `${path}${sep}`.startsWith(`${this.#root}${sep}`) || path.includes(`${sep}node_modules${sep}`);
  }

  /** Whether the project lies below the absolute path. */
  liesBelow(path: string): boolean {
    return this.#root.startsWith(`${path}${sep}`);
  }

  /** Whether the path names a file such as /data/.env, which the node would find if it started in its project. */
  hasVariables(path: string): boolean {
    return /^\/data\/\.env[^/]*$/.test(path) && this.#outside(() => existsSync(join(this.#root, basename(path))));
  }

  /** A replay names such a file if it has changed. */
  noteRead(path: string): void {
    this.#used.set(path, "read");
  }

  /** Undefined if no such file exists. The files in a directory are empty. */
  nodeAt(path: string): TreeNode | undefined {
    return this.#outside(() => {
      const node = this.#emptyNodeAt(path);
      if (this.covers(path)) this.#used.set(path, node === undefined ? "lookedUp" : "listed");
      if (node?.type === "file") {
        this.noteRead(path);
        this.#tree.write(node, 0, readFileSync(path));
      }
      if (node?.type !== "directory" || !this.covers(path)) return node;
      for (const name of readdirSync(path)) {
        const child = this.#emptyNodeAt(join(path, name));
        if (child !== undefined) node.entries.set(name, child);
      }
      return node;
    });
  }

  #emptyNodeAt(path: string): TreeNode | undefined {
    const status = statSync(path, { throwIfNoEntry: false });
    return status?.isDirectory() ? this.#tree.newDirectory(0o555) : status && this.#tree.newFile(0o444);
  }
}
