/*
 * Follows a run without faults, and makes the reference from it.
 */

import { dirname } from "node:path";
import type { TreeNode } from "../../../../scenarios/disk/file-tree.ts";
import {
  type Changes,
  type FileUse,
  type Reference,
  type Successor,
  successorsOf,
} from "../../../../scenarios/targets/folder/copy/reference.ts";
import type { Point } from "../../../../scenarios/targets/folder/run/port.ts";
import type { Disk } from "../../../machine/disk.ts";
import { bytesOf, nodeAtPath, type VersionReader, versionOf } from "./versions.ts";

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
  readonly #reader: VersionReader;
  readonly #lastChanges = new Map<string, number>();
  /** By inodes, which a rename keeps. */
  readonly #uses = new Map<number | undefined, Use>();
  /** The files that the command has written, read and removed. */
  readonly #intermediates: (Use & { readonly hash: string })[] = [];
  #point = 0;
  /** The last change of each of these paths was a rename to it. */
  readonly #published = new Set<string>();
  readonly #rewritten = new Set<string>();
  readonly #interim = new Map<string, readonly string[]>();

  constructor(reader: VersionReader, disk: Disk) {
    this.#disk = disk;
    this.#reader = reader;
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
    // A new link leaves its source as it is.
    this.#rewritten.add(target ?? path);
    this.#noteChange(call, path);
    this.#lastChanges.set(path, point);
    this.#published.delete(path);
    if (target === undefined) return;
    this.#lastChanges.set(target, point);
    if (this.#published.has(target)) this.#keepVersion(target, nodeAtPath(this.#disk.tree, target));
    this.#published.add(target);
  }

  /** Those of these old files that the command has written, replaced or removed. */
  rewrittenAmong(names: Iterable<string>): Set<string> {
    return new Set([...names].filter((name) => this.#rewritten.has(this.#reader.pathOf(name))));
  }

  finish(): Reference & Changes {
    const { old, files } = this.#reader.read("all");
    const useOfOld = (name: string): Use => this.#useOf(this.#reader.originalOf(name));
    const wasRead = (name: string): boolean => useOfOld(name).read < Infinity;
    const lastChangeOf = (name: string): number =>
      Math.max(this.#lastChangeAt(this.#reader.pathOf(name)), useOfOld(name).changed);
    const wasReplacedUnread = (name: string): boolean =>
      wasRead(name) &&
      this.#lastChangeAt(this.#reader.pathOf(name)) <= useOfOld(name).read &&
      nodeAtPath(this.#disk.tree, this.#reader.pathOf(name))?.inode !== this.#reader.originalOf(name)?.inode;
    const successors = successorsOf(
      { old, files },
      { lastChangeOf, wasRead, wasReplacedUnread, contains: this.#contains },
    );
    const hashesBetween = (input: string, outputs: readonly Successor[]): string[] =>
      this.#intermediates
        .filter(({ written, changed }) => written > useOfOld(input).read && changed > lastChangeOf(input))
        .flatMap(({ read, hash }) => (outputs.some(({ output }) => read < lastChangeOf(output)) ? hash : []));
    return {
      old,
      files,
      interim: this.#interim,
      successors,
      intermediates: new Map([...successors].map(([input, outputs]) => [input, hashesBetween(input, outputs)])),
      published: new Set([...this.#published].map((path) => this.#reader.nameOf(path))),
      rewritten: this.rewrittenAmong(old.keys()),
      overwritten: new Set(
        [...old.keys()].filter((name) => this.#lastChanges.has(this.#reader.pathOf(name)) && !wasRead(name)),
      ),
    };
  }

  readonly #contains: FileUse["contains"] = ({ input, output }) => {
    const [from, to] = [this.#reader.originalOf(input), nodeAtPath(this.#disk.tree, this.#reader.pathOf(output))];
    if (from?.type !== "file" || to?.type !== "file" || from.content.size > to.content.size) return false;
    // An unrelated file can contain a digit or two.
    return from.content.size > 3 && bytesOf(to).includes(bytesOf(from));
  };

  /** A file can arrive with its directory. */
  #lastChangeAt(path: string): number {
    return this.#lastChanges.get(path) ?? (path === "/" ? 0 : this.#lastChangeAt(dirname(path)));
  }

  #useOf(node: TreeNode | undefined): Use {
    const use = this.#uses.get(node?.inode) ?? { read: Infinity, written: 0, changed: 0 };
    this.#uses.set(node?.inode, use);
    return use;
  }

  #noteChange(call: Point["call"], path: string): void {
    const node = nodeAtPath(this.#disk.tree, path);
    if (node?.type !== "file") return;
    const use = this.#useOf(node);
    use.changed = this.#point;
    if (call === "write") use.written = this.#point;
    if (call === "remove" && use.written > 0 && use.read < Infinity && node.content.size > 0)
      this.#intermediates.push({ ...use, hash: versionOf(node).hash });
  }

  #keepVersion(path: string, node: TreeNode | undefined): void {
    if (node === undefined || node.type === "directory") return;
    const name = this.#reader.nameOf(path);
    this.#interim.set(name, [...(this.#interim.get(name) ?? []), versionOf(node).hash]);
  }
}
