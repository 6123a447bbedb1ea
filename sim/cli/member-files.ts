/*
 * Writes the files of simulated members to a directory of this machine, completely or not at all.
 */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { fileNameOf } from "../../reports/files/run-directory.ts";
import { UsageError } from "../../reports/host/exit-code.ts";
import { requireWritableDirectory, writingTo } from "../../reports/host/output.ts";
import type { DirectoryNode } from "../../scenarios/disk/file-tree.ts";
import type { LowerEntry } from "../../scenarios/disk/lower-node.ts";
import { lowerBytesOf, untouchedNamesOf } from "../../scenarios/disk/overlay.ts";
import { pathsBelow } from "../../scenarios/disk/tree-image.ts";

/** @throws UsageError */
export function requireNewDirectory(path: string): void {
  if (path === "") throw new UsageError("--files is empty: give a directory");
  if (existsSync(path) && (!statSync(path).isDirectory() || readdirSync(path).length > 0)) {
    throw new UsageError(`--files ${path} exists and is no empty directory: give a new one, or move it aside`);
  }
  requireWritableDirectory("--files", dirname(resolve(path)));
}

/** Each member gets a folder with the root of its disk, and a container also a list of its changes. @throws UsageError */
export function writeMemberFiles(path: string, roots: ReadonlyMap<string, DirectoryNode>): void {
  writingTo(path, () => {
    const draft = mkdtempSync(join(dirname(resolve(path)), ".faultline-"));
    try {
      for (const [name, root] of roots) {
        const folder = join(draft, fileNameOf(name));
        writeDirectory(folder, root);
        if (root.lower?.owner !== undefined) writeFileSync(`${folder}.changes.txt`, changesText(root));
      }
      renameSync(draft, resolve(path));
    } finally {
      rmSync(draft, { recursive: true, force: true });
    }
  });
}

/**
 * A symbolic link is left out, because it would lead to a file of this machine. Of an image's untouched files, only those in
 * volumes are written.
 */
function writeDirectory(path: string, directory: DirectoryNode, isBelowVolume = false): void {
  const isInVolume = isBelowVolume || directory.lower?.isVolume === true;
  mkdirSync(path, { mode: (directory.permissions & 0o777) | 0o700 });
  for (const name of isInVolume ? untouchedNamesOf(directory) : [])
    writeLower(join(path, name), directory.lower?.child(name));
  for (const [name, node] of directory.entries) {
    if (node.type === "directory") writeDirectory(join(path, name), node, isInVolume);
    if (node.type !== "file") continue;
    if (node.hasLowerBytes) writeLower(join(path, name), node.lower, node.permissions);
    else writeFileSync(join(path, name), node.content.read(0, node.content.size), modeOfFile(node.permissions));
  }
}

const modeOfFile = (permissions: number) => ({ mode: (permissions & 0o777) | 0o600 });

function writeLower(path: string, lower: LowerEntry | undefined, permissions?: number): void {
  if (lower?.type === "directory") {
    mkdirSync(path, { mode: (lower.permissions & 0o777) | 0o700 });
    for (const name of lower.names()) writeLower(join(path, name), lower.child(name));
  } else if (lower?.type === "file") {
    writeFileSync(path, "", modeOfFile(permissions ?? lower.permissions));
    for (const [, bytes] of lowerBytesOf(lower)) appendFileSync(path, bytes);
  }
}

/** An ordinary user cannot give files away, and a folder cannot show what was removed. */
function changesText(root: DirectoryNode): string {
  const lines = [["", root] as const, ...pathsBelow(root)].flatMap(([path, node]) => {
    const mode = (node.permissions & 0o7777).toString(8).padStart(4, "0");
    const removed = node.type === "directory" ? [...(node.covered ?? [])].filter((it) => !node.entries.has(it)) : [];
    return [
      `${mode} ${node.owner}:${node.group} ${path || "/"}${node.type === "symlink" ? ` -> ${node.target}` : ""}\n`,
      ...removed.map((name) => `removed ${path}/${name}\n`),
    ];
  });
  return lines.join("");
}
