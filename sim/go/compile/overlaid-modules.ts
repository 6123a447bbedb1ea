/*
 * Prepares the packages of other modules for an overlay. Go refuses one for files in the module cache.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Listed } from "./go/listed-packages.ts";
import type { ModuleCopy } from "./module-copy.ts";
import type { Overlay } from "./overlay.ts";

/** Returns the folder in which Go now finds each package, by its import path. @throws GoFailure */
export async function openForOverlay(
  packages: readonly Listed[],
  module: ModuleCopy,
  overlay: Overlay,
): Promise<ReadonlyMap<string, string>> {
  const folders = new Map<string, string>();
  module.lowerGoLines(overlay);
  for (const { ImportPath: path, Dir: folder, Module: owner } of packages) {
    if (folder === undefined || owner === undefined) continue;
    const root = await module.moveOutOfCache(owner);
    folders.set(path, root === undefined ? folder : join(root, path.slice(owner.Path.length)));
    if (root !== undefined && !existsSync(join(root, "go.mod")))
      overlay.set(join(root, "go.mod"), `${owner.Path}.mod`, `module ${owner.Path}\n`);
  }
  return folders;
}
