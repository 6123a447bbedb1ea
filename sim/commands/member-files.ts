/*
 * Writes the files of simulated members to a directory of this machine, completely or not at all.
 */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { UsageError } from "../../reports/exit-code.ts";
import { requireWritableDirectory, writingTo } from "../../reports/files/output.ts";
import { fileNameOf } from "../../reports/files/run-directory.ts";
import type { DirectoryNode } from "../../scenarios/disk/file-tree.ts";

/** @throws UsageError */
export function requireNewDirectory(path: string): void {
  if (path === "") throw new UsageError("--files is empty: give a directory");
  if (existsSync(path) && (!statSync(path).isDirectory() || readdirSync(path).length > 0)) {
    throw new UsageError(`--files ${path} exists and is no empty directory: give a new one, or move it aside`);
  }
  requireWritableDirectory("--files", dirname(resolve(path)));
}

/** Each member gets a folder with the root of its disk. @throws UsageError */
export function writeMemberFiles(path: string, roots: ReadonlyMap<string, DirectoryNode>): void {
  writingTo(path, () => {
    const draft = mkdtempSync(join(dirname(resolve(path)), ".faultline-"));
    try {
      for (const [name, root] of roots) writeDirectory(join(draft, fileNameOf(name)), root);
      renameSync(draft, resolve(path));
    } finally {
      rmSync(draft, { recursive: true, force: true });
    }
  });
}

/** A symbolic link is left out, because it would lead to a file of this machine. */
function writeDirectory(path: string, { entries, permissions }: DirectoryNode): void {
  mkdirSync(path, { mode: (permissions & 0o777) | 0o700 });
  for (const [name, node] of entries) {
    if (node.type === "directory") writeDirectory(join(path, name), node);
    if (node.type !== "file") continue;
    writeFileSync(join(path, name), node.content.read(0, node.content.size), {
      mode: (node.permissions & 0o777) | 0o600,
    });
  }
}
