/*
 * Describes the files that a run has touched, for the rules that compare them. It visits no other file.
 */

import { createHash } from "node:crypto";
import { basename, dirname } from "node:path";
import { assert } from "../../../../core/index.ts";
import { wholeFile } from "../../../../scenarios/disk/extents.ts";
import type { FileNode, FileTree, Place, SymlinkNode, TreeNode } from "../../../../scenarios/disk/file-tree.ts";
import type { LowerEntry } from "../../../../scenarios/disk/lower-node.ts";
import { lowerBytesOf, untouchedNamesOf } from "../../../../scenarios/disk/overlay.ts";
import type { Changes, Exemption, Version } from "../../../../scenarios/targets/folder/copy/reference.ts";
import type { Disk } from "../../../machine/disk.ts";
import type { Looks } from "../../../machine/disk-looks.ts";
import { ignoredIn } from "./ignored.ts";
import { cacheMarkers, type Role, type Scope } from "./scope.ts";

/** Where the guest has the user's files. */
export interface Territory {
  readonly scope: Scope;
  /** The guest's directory with all of them, and the real one for which it stands. */
  readonly top: { readonly path: string; readonly realPath: string };
}

type Leaf = FileNode | SymlinkNode;

/** Git writes these in place, and does not need them after a crash. */
const scratchOfGit = /\/\.git\/(?:.*\/)?(?:[A-Z_]+(?:MSG|_HEAD)|AUTO_MERGE|MERGE_\w+|gc\.(?:log|pid)|logs\/.*)$/;
/** It has optional parts, which git leaves out after an error. Source: gitformat-index(5). */
const indexOfGit = /\/\.git\/(?:.*\/)?index$/;
const sqlite = { header: Buffer.from("SQLite format 3\0"), companion: /(?:\.\w+|db)-(?:wal|shm|journal)$/ };
const partBytes = 2 ** 20;
/** All runs of a thread have the same lower files. */
const lowerVersions = new WeakMap<LowerEntry, Version>();

/** Follows no links. @param looks gets its looks, as those of a process */
export function nodeAtPath(tree: FileTree, path: string, looks?: Looks): TreeNode | undefined {
  let node: TreeNode | undefined = tree.root;
  for (const name of path.split("/").filter(Boolean)) {
    if (node?.type === "directory") looks?.note({ at: "name", node, name });
    node = childIn(tree, node, name);
  }
  return node;
}

/** The directory of the path must exist. */
export function placeAt(tree: FileTree, path: string): Place {
  const directory = nodeAtPath(tree, dirname(path));
  assert(directory?.type === "directory", "a directory precedes its entries", path);
  return { directory, name: basename(path) };
}

const childIn = (tree: FileTree, directory: TreeNode | undefined, name: string): TreeNode | undefined =>
  directory?.type === "directory" ? tree.childOf({ directory, name }) : undefined;

/** A path is absolute in the guest, and a name is what reports show. */
export class VersionReader {
  readonly #scope: Scope;
  readonly #top: Territory["top"];
  readonly #disk: Disk;
  readonly #originals: FileTree;

  constructor({ scope, top }: Territory, disk: Disk, originals: FileTree) {
    this.#scope = scope;
    this.#top = top;
    this.#disk = disk;
    this.#originals = originals;
  }

  nameOf(path: string): string {
    return this.#scope.nameOf(this.#realPathOf(path));
  }

  pathOf(name: string): string {
    return this.#top.path + this.#scope.pathOf(name).slice(this.#top.realPath.length);
  }

  /** The file before any command. */
  originalOf(name: string): TreeNode | undefined {
    return nodeAtPath(this.#originals, this.pathOf(name));
  }

  /** Tells a search that the verdict depends on these files, and on which old ones are touched. @param names undefined: all */
  noteLooks(names: readonly string[] | undefined): void {
    const { tree, looks } = this.#disk;
    const lookAt = (node: TreeNode | undefined, path: string, isWhole: boolean): void => {
      if (node?.type === "file" && isWhole) looks.note({ at: "bytes", node, ...wholeFile });
      if (node?.type !== "directory") return;
      looks.note({ at: isWhole ? "listing" : "permissions", node });
      for (const [name, child] of node.entries) {
        const realPath = this.#realPathOf(`${path}/${name}`);
        const counts = isWhole
          ? !["temporary", "cache"].includes(this.#scope.roleOf(realPath))
          : this.#scope.isData(realPath);
        if ((isWhole || child.lower) && (counts || this.#scope.leadsToData(realPath)))
          lookAt(child, `${path}/${name}`, isWhole);
      }
    };
    lookAt(nodeAtPath(tree, this.#top.path, looks), this.#top.path, names === undefined);
    for (const path of names?.map((name) => this.pathOf(name)) ?? []) lookAt(nodeAtPath(tree, path, looks), path, true);
  }

  /** @param asked the files about which it asks git. Only a reference needs that for its new files */
  read(asked: "old" | "all"): Changes {
    const [old, files] = [new Map<string, Version>(), new Map<string, Version>()];
    const { tree } = this.#disk;
    const visit = (path: string, [before, now]: readonly (TreeNode | undefined)[], isInNewCache: boolean): void => {
      const given = this.#scope.roleOf(this.#realPathOf(path));
      const role =
        isInNewCache && given === "project" ? "ignored" : isInNewCache && given === "outside" ? "cache" : given;
      if (role === "temporary" && !this.#scope.leadsToData(this.#realPathOf(path))) return;
      const [name, isVolatile] = [this.nameOf(path), this.#scope.isVolatile(this.#realPathOf(path))];
      if (before && before.type !== "directory") old.set(name, { ...placed(before, path, role), isVolatile });
      if (now && now.type !== "directory") files.set(name, { ...placed(now, path, role, old.get(name)), isVolatile });
      const isNewCache = !before && (path.endsWith("/.cache") || cacheMarkers.some((it) => childIn(tree, now, it)));
      for (const each of touchedNamesOf(before, now)) {
        const nodes = [childIn(this.#originals, before, each), childIn(tree, now, each)];
        visit(`${path}/${each}`, nodes, isInNewCache || isNewCache);
      }
    };
    visit(
      this.#top.path,
      [this.#originals, tree].map((it) => nodeAtPath(it, this.#top.path)),
      false,
    );
    const open = [...old, ...(asked === "all" ? files : [])].flatMap(([name, it]) => (it.exemption ? [] : name));
    for (const name of ignoredIn(this.#scope, open))
      for (const versions of [old, files]) {
        const version = versions.get(name);
        if (version !== undefined) versions.set(name, { ...version, exemption: "ignored" });
      }
    return { old, files };
  }

  #realPathOf(path: string): string {
    return path.startsWith(this.#top.path) ? this.#top.realPath + path.slice(this.#top.path.length) : path;
  }
}

/** A real directory that is still at its place differs only in the names that the run has touched. */
function touchedNamesOf(before: TreeNode | undefined, now: TreeNode | undefined): ReadonlySet<string> {
  if (now?.type === "directory" && now.lower !== undefined && now.lower === before?.lower)
    return new Set([...[...(now.covered ?? [])].sort(), ...now.entries.keys()]);
  return new Set(
    [now, before].flatMap((it) => (it?.type === "directory" ? [...untouchedNamesOf(it), ...it.entries.keys()] : [])),
  );
}

/** Adds what follows from the place of a file. */
function placed(node: Leaf, path: string, role: Role, old?: Version): Version {
  const version = versionOf(node);
  const exemptionOf = (): Exemption | undefined => {
    if (role === "cache" || role === "likelyCache") return role;
    if (scratchOfGit.test(path)) return "scratch";
    if (sqlite.companion.test(path)) return "database";
    return version.exemption ?? (role === "ignored" ? role : undefined);
  };
  const isLonger = old !== undefined && version.sizeBytes > old.sizeBytes;
  return {
    ...version,
    mode: node.type === "file" ? node.permissions : undefined,
    extendsOld: node.type === "file" && (isLonger ? describe(node, old.sizeBytes) : version).hash === old?.hash,
    isSealed: indexOfGit.test(path) && endsWithChecksum(bytesOf(node)),
    isOutside: role === "outside",
    exemption: exemptionOf(),
  };
}

/** Describes only the contents. */
export function versionOf(node: Leaf): Version {
  if (node.type !== "file" || !node.hasLowerBytes || node.lower === undefined) return describe(node);
  const version = lowerVersions.get(node.lower) ?? describe(node);
  lowerVersions.set(node.lower, version);
  return version;
}

function describe(node: Leaf, bytesMax = Infinity): Version {
  const hash = createHash("sha256");
  let [sizeBytes, separators, isDatabase] = [0, 0, false];
  for (const whole of partsOf(node)) {
    const part = whole.subarray(0, bytesMax - sizeBytes);
    isDatabase ||= sizeBytes === 0 && sqlite.header.equals(part.subarray(0, sqlite.header.length));
    hash.update(part);
    sizeBytes += part.length;
    for (let at = 0; at < part.length; at++)
      if (part[at] === 0x0a || part[at] === 0x20 || part[at] === 0x2c) separators++;
  }
  return { hash: hash.digest("base64"), sizeBytes, separators, exemption: isDatabase ? "database" : undefined };
}

function* partsOf(node: Leaf): Generator<Uint8Array> {
  if (node.type === "symlink") yield Buffer.from(node.target);
  else if (node.hasLowerBytes && node.lower) for (const [, bytes] of lowerBytesOf(node.lower)) yield bytes;
  else
    for (let at = 0; at < node.content.size; at += partBytes)
      yield node.content.read(at, Math.min(partBytes, node.content.size - at));
}

/** The whole contents. */
export const bytesOf = (node: Leaf): Buffer => Buffer.concat([...partsOf(node)]);

const endsWithChecksum = (bytes: Uint8Array): boolean =>
  Object.entries({ sha1: 20, sha256: 32 }).some(([algorithm, length]) =>
    createHash(algorithm).update(bytes.subarray(0, -length)).digest().equals(bytes.subarray(-length)),
  );
