/*
 * Mounts that several containers have. Each machine has its own disk, so a container gets a copy of the files that an
 * earlier task has prepared, and a write that a running container would have to see ends the run. A container
 * that mounts the whole project ends it only when it looks at the changed path.
 */

import { dirname } from "node:path";
import { assert } from "../../../../../core/index.ts";
import { isBelow } from "../../../../../reports/paths.ts";
import { type FileTree, type Place, pathOf, type TreeNode } from "../../../../../scenarios/disk/file-tree.ts";
import { untouchedNamesOf } from "../../../../../scenarios/disk/overlay.ts";
import type { Machine } from "../../../machine/machine.ts";
import { mountAround, rootOf } from "../../../native/files/root.ts";

const remedy =
  "but the simulator has no shared volumes; if no other service needs that change, give the setting sharedVolumes=copies";

/** Gives up the run when another container would have to see a write of this one. */
export function watchSharedMounts(
  name: string,
  machine: Machine,
  { machineOf, giveUp }: { machineOf(service: string): Machine; giveUp(obstacle: string): void },
): void {
  const watches = new Map<string, ReturnType<typeof watchLooks>>();
  machine.disk.onWritten = (path) => {
    const point = mountPointAt(machine, path);
    if (point === undefined || path.includes("/__pycache__")) return;
    for (const { service, part, inProject } of point.mount?.shares ?? []) {
      if (!isBelow(path, point.path + part)) continue;
      if (inProject === undefined) return giveUp(`${name} changes ${path}, which ${service} also mounts, ${remedy}`);
      const other = machineOf(service);
      const project = pointOfMount(other, inProject.path);
      const there = project.path + inProject.part + path.slice(point.path.length);
      if (mountPointAt(other, there) !== project) continue;
      const noteChange =
        watches.get(service) ??
        watchLooks(other, (seen) => giveUp(`${service} looks at ${seen}, which ${name} has changed, ${remedy}`));
      watches.set(service, noteChange);
      noteChange(there, { isMountPoint: path === point.path });
    }
  };
}

/** Reports each look at a change that this disk lacks. Returns the function that takes those changes. */
function watchLooks({ disk: { looks, tree } }: Machine, onLook: (path: string) => void) {
  const [changed, parents, ancestors] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const earlier = looks.observer;
  looks.observer = (look) => {
    earlier?.(look);
    const path = pathOf(look.node) + (look.at === "name" ? `/${look.name}` : "");
    // Docker creates the missing source of a mount, and the project then has it too.
    const isMissing =
      look.at === "name" && ancestors.has(path) && !tree.childOf({ directory: look.node, name: look.name });
    if (isMissing || changed.has(path) || (look.at === "listing" && parents.has(path))) onLook(path);
  };
  return (path: string, { isMountPoint }: { readonly isMountPoint: boolean }): void => {
    changed.add(path);
    // A container can neither create nor remove its mount point.
    if (!isMountPoint) parents.add(dirname(path));
    for (let above = dirname(path); !ancestors.has(above); above = dirname(above)) ancestors.add(above);
  };
}

const mountPointAt = (machine: Machine, path: string) => mountAround(rootOf(machine)?.mountPoints ?? [], path);

function pointOfMount(machine: Machine, path: string) {
  const point = rootOf(machine)?.mountPoints.find(({ mount }) => mount?.path === path);
  assert(point !== undefined, "each mount has a mount point", path);
  return point;
}

/** Call it before the first start of a container. */
export function takePreparedFiles(machine: Machine, machineOf: (service: string) => Machine): void {
  for (const { path, preparedBy } of rootOf(machine)?.container?.mounts ?? []) {
    if (preparedBy === undefined) continue;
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
