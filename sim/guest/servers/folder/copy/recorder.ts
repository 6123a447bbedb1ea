/*
 * Follows a run without faults, and makes the reference from it.
 */

import { dirname, resolve } from "node:path";
import { pathOf, type TreeNode } from "../../../../../scenarios/disk/file-tree.ts";
import { type Reference, successorsOf } from "../../../../../scenarios/folder/copy/reference.ts";
import type { Point } from "../../../../../scenarios/folder/run/port.ts";
import type { Disk } from "../../../machine/disk.ts";
import type { Snapshot } from "./snapshot.ts";
import { nodeAtPath, VersionReader } from "./versions.ts";

const changingCalls: readonly Point["call"][] = ["write", "resize", "create", "rename", "remove", "mmap"];

/** Create it after the set-up. */
export class Recorder {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #reader: VersionReader;
  readonly #lastChanges = new Map<string, number>();
  readonly #read = new Set<string>();
  /** The last change of each of these paths was a rename to it. */
  readonly #published = new Set<string>();
  readonly #interim = new Map<string, readonly string[]>();

  constructor(snapshot: Snapshot, disk: Disk) {
    this.#disk = disk;
    this.#directory = snapshot.directory;
    this.#reader = VersionReader.of(snapshot);
    const { observer } = disk.looks;
    disk.looks.observer = (look) => {
      observer?.(look);
      if (look.at === "bytes") this.#read.add(pathOf(look.node));
    };
  }

  /** The step of that point has not happened yet. */
  notePoint({ call, subject, point }: Point): void {
    if (!changingCalls.includes(call)) return;
    const [path = "", target] = subject.split(/ to (?=\/)/);
    this.#lastChanges.set(path, point);
    this.#published.delete(path);
    if (target === undefined) return;
    this.#lastChanges.set(target, point);
    if (this.#published.has(target)) this.#keepVersion(target, nodeAtPath(this.#disk, target));
    this.#published.add(target);
  }

  finish(): Reference {
    const files = this.#reader.read(this.#disk);
    const absolute = (name: string): string => resolve(this.#directory, name);
    // A file can arrive with its directory.
    const lastChangeOf = (path: string): number =>
      this.#lastChanges.get(path) ?? (path === "/" ? 0 : lastChangeOf(dirname(path)));
    const successors = successorsOf(
      { old: this.#reader.old, files },
      { lastChangeOf: (name) => lastChangeOf(absolute(name)), wasRead: (name) => this.#read.has(absolute(name)) },
    );
    return { files, interim: this.#interim, successors };
  }

  #keepVersion(path: string, node: TreeNode | undefined): void {
    if (node === undefined || node.type === "directory") return;
    const name = this.#reader.nameOf(path);
    this.#interim.set(name, [...(this.#interim.get(name) ?? []), this.#reader.versionOf(node, path).hash]);
  }
}
