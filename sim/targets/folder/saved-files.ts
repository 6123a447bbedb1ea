/*
 * Undoes what a check has done to the machine of the commands.
 */

import { isBelow } from "../../../reports/host/paths.ts";
import type { DirectoryNode, FileTree } from "../../../scenarios/disk/file-tree.ts";
import { imageOf, type TreeImage } from "../../../scenarios/disk/tree-image.ts";
import type { SavedFiles } from "../../../scenarios/targets/folder/run/port.ts";
import { sdkDirectory } from "../../linux/files/file-system.ts";
import { signals } from "../../linux/kernel/signals.ts";
import type { FolderNode } from "./node.ts";
import type { Notes } from "./notes.ts";
import { hashedState } from "./states.ts";

/** Returns undefined if the machine has processes or objects of System V. A disk that was restored is synced. */
export function saveFiles(tester: FolderNode, notes: Notes): SavedFiles | undefined {
  const { kernel } = tester.guest;
  if (kernel.threads.length > 0 || kernel.boot.hasObjects) return undefined;
  const saved = [...tester.disks, notes.disk].map((disk) => ({ disk, image: filesOf(disk.tree) }));
  const changed = () => {
    kernel.files.collectStores();
    notes.copies.collectAll();
    return saved.filter(({ disk, image }) => hashOf(filesOf(disk.tree)) !== hashOf(image));
  };
  return {
    hasChanged: () => kernel.threads.length > 0 || changed().length > 0,
    restore() {
      for (const process of [...kernel.processes.values()]) kernel.end(process, signals.kill);
      for (const { disk, image } of changed()) {
        const directories = image.filter(({ content, target }) => content === undefined && target === undefined);
        removeBelow(disk.tree, disk.tree.root, new Set(directories.map(({ path }) => path)));
        disk.restore(image);
      }
    },
  };
}

const filesOf = (tree: FileTree): TreeImage => imageOf(tree).filter(({ path }) => !isBelow(path, sdkDirectory));

const hashOf = (disk: TreeImage): string => hashedState({ wallMs: 0, disk, notes: [], memory: [] }).hash;

/** @param kept these directories stay, because they may be mounted */
function removeBelow(tree: FileTree, directory: DirectoryNode, kept: ReadonlySet<string>, prefix = ""): void {
  for (const [name, node] of [...directory.entries]) {
    const path = `${prefix}/${name}`;
    if (path === sdkDirectory) continue;
    if (node.type === "directory") removeBelow(tree, node, kept, path);
    if (node.type !== "directory" || !kept.has(path)) tree.remove({ directory, name });
  }
}
