/*
 * Destroys the files of a machine, to see whether the checks can fail.
 */

import { execFile } from "node:child_process";
import { closeSync, openSync, readdirSync, readSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Destruction } from "../../../scenarios/plan/folder-plan.ts";

/** Unlike the function of Node, `cp` keeps sockets, holes and hard links. */
export const copyFiles = ({ from, to }: { readonly from: string; readonly to: string }): Promise<unknown> =>
  promisify(execFile)("cp", ["-aT", "--", from, to]);

/** It follows no link, because a link may lead to the user's real files. */
export function destroyFiles(directory: string, how: Destruction): void {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (how !== "overwritten") rmSync(path, { recursive: true });
    else if (entry.isDirectory()) destroyFiles(path, how);
    else if (entry.isFile()) invert(path);
  }
}

/** Blocks of zeros stay, so that a sparse file does not grow. */
function invert(path: string): void {
  const [file, block, zeros] = [openSync(path, "r+"), Buffer.alloc(65_536), Buffer.alloc(65_536)];
  try {
    for (let offset = 0, length = readSync(file, block); length > 0; offset += length, length = readSync(file, block)) {
      if (block.equals(zeros)) continue;
      const inverted = block.map((byte) => ~byte);
      writeSync(file, inverted, 0, length, offset);
    }
  } finally {
    closeSync(file);
  }
}
