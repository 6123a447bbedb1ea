/*
 * A tree with calls by path, and the files that each of its crash states leaves.
 */

import assert from "node:assert";
import { crashStatesOf } from "../../../scenarios/disk/crash-states.ts";
import { type FileNode, FileTree, nodeAt, type Place, type TreeNode } from "../../../scenarios/disk/file-tree.ts";
import type { LossRandom } from "../../../scenarios/disk/power-loss.ts";
import { pathsBelow } from "../../../scenarios/disk/tree-image.ts";
import type { FileSystemKind } from "../../../scenarios/plan/hazards.ts";

/** A named state needs no random number. */
export const noRandom: LossRandom = { below: () => assert.fail("a random number") };

/** The bytes of a file as Latin-1. */
export const textOf = ({ content }: FileNode): string => Buffer.from(content.read(0, content.size)).toString("latin1");

/** Paths are relative, and "." is the root. */
export class SmallDisk {
  readonly tree: FileTree;

  constructor(from: FileSystemKind | FileTree) {
    let inodes = 0;
    this.tree =
      typeof from === "string" ? new FileTree({ kind: from, nowMs: () => 0, nextInode: () => ++inodes }) : from;
  }

  find(path: string): TreeNode | undefined {
    return path === "." ? this.tree.root : new Map(pathsBelow(this.tree.root)).get(`/${path}`);
  }

  /** Creates a missing file. */
  file(path: string): FileNode {
    const node = nodeAt(this.#placeOf(path)) ?? this.tree.newFile(0o644);
    assert(node.type === "file");
    if (node.links === 0) this.tree.add(this.#placeOf(path), node);
    return node;
  }

  /** Undefined for a missing file. */
  text = (path: string): string | undefined => this.find(path) && textOf(this.file(path));
  has = (path: string, part: string): boolean => this.text(path)?.includes(part) === true;

  put = (path: string, text: string, offset = 0) =>
    this.#then(this.tree.write(this.file(path), offset, Buffer.from(text)));
  append = (path: string, text: string) => this.put(path, text, this.file(path).content.size);
  truncate = (path: string, size: number) => this.#then(this.tree.resize(this.file(path), size));
  reserve = (path: string, end: number) =>
    this.#then(this.tree.allocate(this.file(path), { type: "reserve", start: 0, end, keepsSize: false }));
  close = (path: string) => this.#then(this.tree.open(this.file(path)).close());
  chmod = (path: string, permissions: number) =>
    this.#then(this.tree.changeAttributes(this.file(path), { permissions }));
  mkdir = (path: string) => this.#then(this.tree.add(this.#placeOf(path), this.tree.newDirectory(0o755)));
  remove = (path: string) => this.#then(this.tree.remove(this.#placeOf(path)));
  move = (from: string, to: string) =>
    this.#then(this.tree.rename({ from: this.#placeOf(from), to: this.#placeOf(to) }));
  sync = (path: string, how?: "data" | "failed") => {
    const end = this.tree.beginSync(this.find(path) ?? assert.fail(path), { isDataOnly: how === "data" });
    return this.#then(end(how === "failed" ? how : undefined));
  };
  syncAll = () => this.#then(this.tree.syncAll());

  /** Applies each state to a copy. */
  crashes(max = Number.POSITIVE_INFINITY) {
    const { states, extent } = crashStatesOf(this.tree, max);
    const crashes = states.map((state) => {
      const disk = new SmallDisk(this.tree.copy());
      return { state, disk, loss: disk.tree.losePower(noRandom, state) };
    });
    return { extent, crashes };
  }

  #then(error: unknown): this {
    assert.equal(error, undefined);
    return this;
  }

  #placeOf(path: string): Place {
    const slash = path.lastIndexOf("/");
    const directory = this.find(slash < 0 ? "." : path.slice(0, slash));
    assert(directory?.type === "directory");
    return { directory, name: path.slice(slash + 1) };
  }
}
