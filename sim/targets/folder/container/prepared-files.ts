/*
 * Gives a container a copy of the files that an earlier task has prepared. Mounts are copies with the setting
 * sharedVolumes=copies.
 */

import { assert } from "../../../../core/index.ts";
import type { FileTree, Place, TreeNode } from "../../../../scenarios/disk/file-tree.ts";
import { untouchedNamesOf } from "../../../../scenarios/disk/overlay.ts";
import { pointOfMount, rootOf } from "../../../linux/files/root.ts";
import type { Machine } from "../../../machine/machine.ts";

/** Call it before the first start of a container. */
export function takePreparedFiles(machine: Machine, machineOf: (service: string) => Machine): void {
  for (const { path, preparedBy, source } of rootOf(machine)?.container?.mounts ?? []) {
    if (preparedBy === undefined || source !== undefined) continue;
    const task = machineOf(preparedBy.service);
    const trees = { from: task.disk.tree, to: machine.disk.tree, haveSameLower: true };
    copyChanges(trees, nodeOfMount(task, preparedBy.path), nodeOfMount(machine, path));
    trees.to.syncAll();
  }
}

function nodeOfMount(machine: Machine, path: string): TreeNode {
  const { tree } = machine.disk;
  const node = pointOfMount(machine, path)
    .path.split("/")
    .slice(1)
    .reduce<TreeNode | undefined>(
      (directory, name) => (directory?.type === "directory" ? tree.childOf({ directory, name }) : undefined),
      tree.root,
    );
  assert(node !== undefined, "a mount point exists", path);
  return node;
}

const namesOf = (node: TreeNode | undefined): string[] =>
  node?.type === "directory" ? [...node.entries.keys(), ...untouchedNamesOf(node)] : [];

/** Both mounts begin with the same lower files. Below a directory that was moved, it must copy those too. */
function copyChanges(
  trees: { readonly from: FileTree; readonly to: FileTree; readonly haveSameLower: boolean },
  source: TreeNode,
  target: TreeNode,
): void {
  const { from, to } = trees;
  if (source.isUntouched && trees.haveSameLower) return;
  const changed = (["permissions", "owner", "group"] as const).filter(
    (name) => !target.lower || source[name] !== source.lower?.[name],
  );
  to.changeAttributes(target, Object.fromEntries(changed.map((name) => [name, source[name]])));
  if (source.type === "file" && target.type === "file") {
    from.loadLowerBytes(source);
    to.loadLowerBytes(target);
    to.resize(target, 0);
    to.store(target, 0, source.content.read(0, source.content.size));
  }
  if (source.type !== "directory" || target.type !== "directory") return;
  for (const name of new Set([...namesOf(source), ...(source.covered ?? [])])) {
    const [child, place] = [from.childOf({ directory: source, name }), { directory: target, name }];
    if (child?.isUntouched && trees.haveSameLower) continue;
    const isSame = child?.lower !== undefined && child.lower === source.lower?.child(name);
    if (child?.type !== to.childOf(place)?.type || child?.type === "symlink" || (trees.haveSameLower && !isSame))
      removeAll(to, place);
    if (child === undefined) continue;
    const old = to.childOf(place);
    const copy =
      old ??
      (child.type === "symlink"
        ? to.newSymlink(child.target)
        : child.type === "file"
          ? to.newFile(0)
          : to.newDirectory(0));
    if (old === undefined) to.add(place, copy);
    copyChanges({ ...trees, haveSameLower: trees.haveSameLower && isSame }, child, copy);
  }
}

function removeAll(tree: FileTree, place: Place): void {
  const directory = tree.childOf(place);
  if (directory?.type === "directory") for (const name of namesOf(directory)) removeAll(tree, { directory, name });
  tree.remove(place);
}
