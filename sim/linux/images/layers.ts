/*
 * Applies the entries of layers to a tree in memory. No name or link of a layer is ever used as a path of this computer.
 * Source: "Image Layer Filesystem Changeset" in the OCI image specification.
 */
import { posix } from "node:path";
import { firstWords } from "../../../core/text.ts";
import { linksMax } from "../../machine/lookup.ts";
import type { TarEntry } from "./archive/tar.ts";
import type { Allowance } from "./limits.ts";
import { BadImage } from "./problem.ts";

export type Attributes = readonly [permissions: number, owner: number, group: number, modifiedMs: number];

export interface TreeDirectory {
  readonly type: "directory";
  attributes: Attributes;
  /** `layer` is the last one that has written the name, or a name below it. */
  readonly entries: Map<string, { readonly node: TreeNode; layer: number }>;
}

/** A file's `id` names its content in the cache. Devices and named pipes are `special`. */
export type TreeNode =
  | TreeDirectory
  | { readonly type: "file"; readonly attributes: Attributes; readonly id: number; readonly sizeBytes: number }
  | { readonly type: "symlink"; readonly attributes: Attributes; readonly target: string }
  | { readonly type: "special" };

const depthMax = 512;
const pathLengthMax = 4096;

const newDirectory = (attributes: Attributes = [0o755, 0, 0, 0]): TreeDirectory => ({
  type: "directory",
  attributes,
  entries: new Map(),
});
const badEntry = (path: string, problem: string): BadImage =>
  new BadImage(`its entry ${JSON.stringify(firstWords(path, 200))} ${problem}`);

/** The files of an image after the entries so far. */
export class LayeredTree {
  readonly root = newDirectory();
  readonly #allowance: Allowance;
  #layer = 0;
  /** All ids are below this number. */
  fileCount = 0;

  constructor(allowance: Allowance) {
    this.#allowance = allowance;
  }

  beginLayer(): void {
    this.#layer++;
  }

  /** Returns the id under which the caller must store the entry's content, if it has any. @throws BadImage */
  apply(entry: TarEntry): number | undefined {
    this.#allowance.addName(entry.path.length + entry.target.length);
    if (Math.max(entry.path.length, entry.target.length) > pathLengthMax) throw badEntry(entry.path, "is too long");
    if (/^\.\.(?:\/|$)/.test(posix.normalize(entry.path))) throw badEntry(entry.path, "lies outside the image");
    const path = posix.resolve("/", entry.path);
    const name = posix.basename(path);
    if (name.startsWith(".wh.")) {
      const parent = this.#parentOf(path, "remove");
      if (parent) this.#removeLower(parent, name === ".wh..wh..opq" ? parent.entries.keys() : [name.slice(4)]);
      return undefined;
    }
    const [parent, node] = [this.#parentOf(path, "create"), this.#nodeOf(entry)];
    if (parent === undefined) throw badEntry(path, "lies below a file");
    const old = name === "" ? { node: this.root, layer: 0 } : parent.entries.get(name);
    if (old?.node.type === "directory" && node.type === "directory") {
      old.node.attributes = node.attributes;
      old.layer = this.#layer;
    } else if (name === "") throw badEntry(path, "is not a directory");
    else parent.entries.set(name, { node, layer: this.#layer });
    return entry.isFile && node.type === "file" ? node.id : undefined;
  }

  #nodeOf({ header, path, target, isFile, sizeBytes }: TarEntry): TreeNode {
    const { type, mode = 0, uid, gid, mtime } = header;
    const permissions = type === "SymbolicLink" ? 0o777 : mode & 0o7777;
    const attributes: Attributes = [permissions, uid || 0, gid || 0, mtime?.getTime() || 0];
    if (isFile) return { type: "file", attributes, id: this.fileCount++, sizeBytes };
    if (type === "Directory") return newDirectory(attributes);
    if (type === "SymbolicLink") return { type: "symlink", attributes, target };
    if (["CharacterDevice", "BlockDevice", "FIFO"].includes(type)) return { type: "special" };
    if (type !== "Link") throw badEntry(path, `has the tar type ${type}, which Faultline cannot read`);
    const linked = this.#parentOf(target, "read")?.entries.get(posix.basename(target))?.node;
    if (linked !== undefined && linked.type !== "directory") return linked;
    throw badEntry(path, `is a hard link to ${JSON.stringify(target)}, which is not a file of the image`);
  }

  /** Follows links as a process does whose root is the image. */
  #parentOf(path: string, purpose: "create" | "read" | "remove"): TreeDirectory | undefined {
    const [pending, trail]: [string[], TreeDirectory[]] = [path.split("/").slice(0, -1), []];
    let links = 0;
    for (let name = pending.shift(); name !== undefined; name = pending.shift()) {
      if (name === "..") trail.pop();
      if (name === "" || name === "." || name === "..") continue;
      const { entries } = trail.at(-1) ?? this.root;
      if (purpose === "create" && !entries.has(name)) {
        this.#allowance.addName(name.length);
        entries.set(name, { node: newDirectory(), layer: this.#layer });
      }
      const found = entries.get(name);
      if (found?.node.type === "directory") {
        if (purpose === "create") found.layer = this.#layer;
        if (trail.push(found.node) > depthMax) throw badEntry(path, `lies below more than ${depthMax} directories`);
        continue;
      }
      // If a layer replaces the directory lib by a link to usr/lib, its whiteouts in lib mean the old directory.
      if (found?.node.type !== "symlink" || (purpose === "remove" && found.layer === this.#layer)) return undefined;
      if (++links > linksMax) throw badEntry(path, "lies below a loop of links");
      if (found.node.target.startsWith("/")) trail.length = 0;
      pending.unshift(...found.node.target.split("/"));
    }
    return trail.at(-1) ?? this.root;
  }

  /** A whiteout never hides the files of its own layer, even if they come before it. */
  #removeLower({ entries }: TreeDirectory, names: Iterable<string>): void {
    for (const name of names) {
      const found = entries.get(name);
      if (found?.layer !== this.#layer) entries.delete(name);
      else if (found.node.type === "directory") this.#removeLower(found.node, found.node.entries.keys());
    }
  }
}
