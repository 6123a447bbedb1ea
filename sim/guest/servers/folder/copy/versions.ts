/*
 * Describes the files of a copy for the rules that compare them.
 */

import { createHash } from "node:crypto";
import { relative, resolve } from "node:path";
import { wholeFile } from "../../../../../scenarios/disk/extents.ts";
import type { FileContent } from "../../../../../scenarios/disk/file-content.ts";
import type { DirectoryNode, FileNode, SymlinkNode, TreeNode } from "../../../../../scenarios/disk/file-tree.ts";
import { emptyPage, pageBytes } from "../../../../../scenarios/disk/pages.ts";
import type { Exemption, Version, Versions } from "../../../../../scenarios/folder/copy/reference.ts";
import type { Disk } from "../../../machine/disk.ts";
import { type CopiedNode, hashOfBytes, type Snapshot } from "./snapshot.ts";

/** Git writes these in place, and does not need them after a crash. */
const scratchOfGit = /\/\.git\/(?:.*\/)?(?:[A-Z_]+(?:MSG|_HEAD)|AUTO_MERGE|MERGE_\w+|gc\.(?:log|pid)|logs\/.*)$/;
/** It has optional parts, which git leaves out after an error. Source: gitformat-index(5). */
const indexOfGit = /\/\.git\/(?:.*\/)?index$/;
const cacheFolder = /\/(?:node_modules|__pycache__|\.cache)$/;
const sqlite = { header: Buffer.from("SQLite format 3\0"), companion: /(?:\.\w+|db)-(?:wal|shm|journal)$/ };

function exemptionOf(path: string, beginning: Uint8Array | undefined, isIgnored: boolean): Exemption | undefined {
  if (scratchOfGit.test(path)) return "scratch";
  const isDatabase = beginning !== undefined && sqlite.header.equals(beginning.subarray(0, sqlite.header.length));
  if (isDatabase || sqlite.companion.test(path)) return "database";
  return isIgnored ? "ignored" : undefined;
}

/** Follows no links. It reports its looks, as a process would. */
export function nodeAtPath({ tree, looks }: Disk, path: string): TreeNode | undefined {
  let node: TreeNode | undefined = tree.root;
  for (const name of path.split("/").slice(1)) {
    if (node?.type !== "directory") return undefined;
    looks.note({ at: "name", node, name });
    node = node.entries.get(name);
  }
  return node;
}

const readers = new WeakMap<Snapshot, VersionReader>();

/** A path is absolute in the guest, and a name is relative to the working directory. */
export class VersionReader {
  /** The files before any command. */
  readonly old: Versions;
  readonly #snapshot: Snapshot;
  readonly #copied: ReadonlyMap<string, CopiedNode>;

  static of(snapshot: Snapshot): VersionReader {
    const reader = readers.get(snapshot) ?? new VersionReader(snapshot);
    readers.set(snapshot, reader);
    return reader;
  }

  private constructor(snapshot: Snapshot) {
    this.#snapshot = snapshot;
    this.#copied = new Map(snapshot.nodes.map((node) => [node.path, node]));
    this.old = new Map(
      snapshot.nodes.flatMap(({ path, bytes, target, hash, isIgnored }) => {
        const sizeBytes = (bytes ?? target)?.length;
        return sizeBytes === undefined
          ? []
          : [[this.nameOf(path), { hash, sizeBytes, exemption: exemptionOf(path, bytes, isIgnored) }]];
      }),
    );
  }

  /** The path as the user would write it. */
  nameOf(path: string): string {
    const { directory } = this.#snapshot;
    return path.startsWith(`${directory}/`) ? path.slice(directory.length + 1) : relative(directory, path);
  }

  /** Tells a search that the verdict depends on these files. @param names undefined: the whole copy */
  noteLooks(disk: Disk, names: readonly string[] | undefined): void {
    const lookAt = (node: TreeNode | undefined): void => {
      if (node?.type === "file") disk.looks.note({ at: "bytes", node, ...wholeFile });
      if (node?.type !== "directory") return;
      disk.looks.note({ at: "listing", node });
      for (const [name, child] of node.entries) {
        disk.looks.note({ at: "name", node, name });
        lookAt(child);
      }
    };
    const root = nodeAtPath(disk, this.#snapshot.root);
    if (names === undefined) lookAt(root);
    else for (const name of names) lookAt(nodeAtPath(disk, resolve(this.#snapshot.directory, name)));
  }

  /** All present files. */
  read(disk: Disk): Versions {
    const versions = new Map<string, Version>();
    const visit = (directory: DirectoryNode, prefix: string, isInIgnored: boolean): void => {
      const isIgnored =
        this.#copied.get(prefix)?.isIgnored ??
        (isInIgnored || cacheFolder.test(prefix) || directory.entries.has("CACHEDIR.TAG"));
      for (const [name, node] of directory.entries) {
        const path = `${prefix}/${name}`;
        if (node.type === "directory") visit(node, path, isIgnored);
        else versions.set(this.nameOf(path), this.versionOf(node, path, isIgnored));
      }
    };
    const root = nodeAtPath(disk, this.#snapshot.root);
    if (root?.type === "directory") visit(root, this.#snapshot.root, false);
    return versions;
  }

  versionOf(node: FileNode | SymlinkNode, path: string, isIgnored = false): Version {
    if (node.type === "symlink")
      return {
        hash: hashOfBytes(node.target),
        sizeBytes: node.target.length,
        exemption: exemptionOf(path, undefined, isIgnored),
      };
    const { content } = node;
    const old = this.#copied.get(path);
    const extendsOld = old?.bytes !== undefined && beginsWith(content, old.bytes);
    const hash = extendsOld && content.size === old.bytes.length ? old.hash : hashOfContent(content);
    const isSealed = indexOfGit.test(path) && endsWithChecksum(content.read(0, content.size));
    return {
      hash,
      sizeBytes: content.size,
      extendsOld,
      isSealed,
      separators: hash === old?.hash ? undefined : separatorsIn(content),
      exemption: exemptionOf(path, content.pageAt(0), isIgnored),
    };
  }
}

function separatorsIn(content: FileContent): number {
  let count = 0;
  for (const [offset, page] of content.storedPages())
    for (const byte of page.subarray(0, content.size - offset))
      if (byte === 0x0a || byte === 0x20 || byte === 0x2c) count += 1;
  return count;
}

const endsWithChecksum = (bytes: Uint8Array): boolean =>
  Object.entries({ sha1: 20, sha256: 32 }).some(([algorithm, length]) =>
    createHash(algorithm).update(bytes.subarray(0, -length)).digest().equals(bytes.subarray(-length)),
  );

function beginsWith(content: FileContent, bytes: Uint8Array): boolean {
  if (content.size < bytes.length) return false;
  for (let offset = 0; offset < bytes.length; offset += pageBytes) {
    const part = bytes.subarray(offset, offset + pageBytes);
    if (Buffer.compare(part, (content.pageAt(offset) ?? emptyPage).subarray(0, part.length)) !== 0) return false;
  }
  return true;
}

/** As `hashOfBytes`, without a copy of the whole file. */
function hashOfContent(content: FileContent): string {
  const hash = createHash("sha256");
  for (let offset = 0; offset < content.size; offset += pageBytes)
    hash.update((content.pageAt(offset) ?? emptyPage).subarray(0, content.size - offset));
  return hash.digest("base64");
}
