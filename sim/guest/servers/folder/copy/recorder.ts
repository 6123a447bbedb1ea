/*
 * Follows a run without faults, and makes the reference from it.
 */

import { dirname, resolve } from "node:path";
import { isBelow } from "../../../../../reports/paths.ts";
import type { TreeNode } from "../../../../../scenarios/disk/file-tree.ts";
import {
  type FileUse,
  type Reference,
  type Successor,
  successorsOf,
  type Versions,
} from "../../../../../scenarios/folder/copy/reference.ts";
import type { Point } from "../../../../../scenarios/folder/run/port.ts";
import type { Disk } from "../../../machine/disk.ts";
import { ignoredAmong } from "./ignored.ts";
import { projectAround } from "./selection.ts";
import type { Snapshot } from "./snapshot.ts";
import { nodeAtPath, VersionReader } from "./versions.ts";

const changingCalls: readonly Point["call"][] = ["write", "resize", "create", "rename", "remove", "mmap"];

/** The numbers of the points at which a file was first read, last written, and last changed in any way. */
interface Use {
  read: number;
  written: number;
  changed: number;
}

/** Create it after the set-up. */
export class Recorder {
  readonly #disk: Disk;
  readonly #snapshot: Snapshot;
  readonly #reader: VersionReader;
  readonly #lastChanges = new Map<string, number>();
  /** A file keeps its node when it is renamed. */
  readonly #oldNodes: ReadonlyMap<string, TreeNode | undefined>;
  readonly #uses = new Map<TreeNode | undefined, Use>();
  /** The files that the command has written, read and removed. */
  readonly #intermediates: (Use & { readonly hash: string })[] = [];
  #point = 0;
  /** The last change of each of these paths was a rename to it. */
  readonly #published = new Set<string>();
  readonly #interim = new Map<string, readonly string[]>();

  constructor(snapshot: Snapshot, disk: Disk) {
    this.#disk = disk;
    this.#snapshot = snapshot;
    this.#reader = VersionReader.of(snapshot);
    this.#oldNodes = new Map([...this.#reader.old.keys()].map((name) => [name, nodeAtPath(disk, this.#pathOf(name))]));
    const { observer } = disk.looks;
    disk.looks.observer = (look) => {
      observer?.(look);
      if (look.at !== "bytes") return;
      const use = this.#useOf(look.node);
      use.read = Math.min(use.read, this.#point);
    };
  }

  /** The step of that point has not happened yet. */
  notePoint({ call, subject, paths, point }: Point): void {
    if (!changingCalls.includes(call)) return;
    const [path, target] = paths ?? [subject];
    this.#point = point;
    this.#noteChange(call, path);
    this.#lastChanges.set(path, point);
    this.#published.delete(path);
    if (target === undefined) return;
    this.#lastChanges.set(target, point);
    if (this.#published.has(target)) this.#keepVersion(target, nodeAtPath(this.#disk, target));
    this.#published.add(target);
  }

  finish(): Reference {
    const { old } = this.#reader;
    const files = this.#withIgnored(this.#reader.read(this.#disk));
    const useOfOld = (name: string): Use => this.#useOf(this.#oldNodes.get(name));
    const wasRead = (name: string): boolean => useOfOld(name).read < Infinity;
    const lastChangeOf = (name: string): number =>
      Math.max(this.#lastChangeAt(this.#pathOf(name)), useOfOld(name).changed);
    const wasReplacedUnread = (name: string): boolean =>
      wasRead(name) &&
      this.#lastChangeAt(this.#pathOf(name)) <= useOfOld(name).read &&
      nodeAtPath(this.#disk, this.#pathOf(name)) !== this.#oldNodes.get(name);
    const successors = successorsOf(
      { old, files },
      { lastChangeOf, wasRead, wasReplacedUnread, contains: this.#contains },
    );
    const hashesBetween = (input: string, outputs: readonly Successor[]): string[] =>
      this.#intermediates
        .filter(({ written, changed }) => written > useOfOld(input).read && changed > lastChangeOf(input))
        .flatMap(({ read, hash }) => (outputs.some(({ output }) => read < lastChangeOf(output)) ? hash : []));
    return {
      files,
      interim: this.#interim,
      successors,
      intermediates: new Map([...successors].map(([input, outputs]) => [input, hashesBetween(input, outputs)])),
      published: new Set([...this.#published].map((path) => this.#reader.nameOf(path))),
      overwritten: new Set(
        [...old.keys()].filter((name) => this.#lastChanges.has(this.#pathOf(name)) && !wasRead(name)),
      ),
    };
  }

  readonly #contains: FileUse["contains"] = ({ input, output }) => {
    const [path, node] = [this.#pathOf(input), nodeAtPath(this.#disk, this.#pathOf(output))];
    const bytes = this.#snapshot.nodes.find((it) => it.path === path)?.bytes;
    return (
      bytes !== undefined &&
      // An unrelated file can contain a digit or two.
      bytes.length > 3 &&
      node?.type === "file" &&
      Buffer.from(node.content.read(0, node.content.size)).indexOf(bytes) >= 0
    );
  };

  #pathOf(name: string): string {
    return resolve(this.#snapshot.directory, name);
  }

  /** A file can arrive with its directory. */
  #lastChangeAt(path: string): number {
    return this.#lastChanges.get(path) ?? (path === "/" ? 0 : this.#lastChangeAt(dirname(path)));
  }

  #useOf(node: TreeNode | undefined): Use {
    const use = this.#uses.get(node) ?? { read: Infinity, written: 0, changed: 0 };
    this.#uses.set(node, use);
    return use;
  }

  #noteChange(call: Point["call"], path: string): void {
    const node = nodeAtPath(this.#disk, path);
    if (node?.type !== "file") return;
    const use = this.#useOf(node);
    use.changed = this.#point;
    if (call === "write") use.written = this.#point;
    if (call === "remove" && use.written > 0 && use.read < Infinity && node.content.size > 0)
      this.#intermediates.push({ ...use, hash: this.#reader.versionOf(node, path).hash });
  }

  /** The snapshot knows only which of the old files git ignores. In an ignored working directory, all files count. */
  #withIgnored(files: Versions): Versions {
    const { from, include } = this.#snapshot.settings;
    const added = [...files]
      .flatMap(([name, { exemption }]) => (this.#reader.old.has(name) || exemption ? [] : resolve(from, name)))
      .filter((path) => !include.some((wanted) => isBelow(path, resolve(from, wanted))));
    const ignored = ignoredAmong(projectAround(from), [from, ...added]);
    if (ignored.has(from)) return files;
    return new Map(
      [...files].map(([name, it]) => [name, ignored.has(resolve(from, name)) ? { ...it, exemption: "ignored" } : it]),
    );
  }

  #keepVersion(path: string, node: TreeNode | undefined): void {
    if (node === undefined || node.type === "directory") return;
    const name = this.#reader.nameOf(path);
    this.#interim.set(name, [...(this.#interim.get(name) ?? []), this.#reader.versionOf(node, path).hash]);
  }
}
