/*
 * The writable root of a machine: its disk, above the files of an image or of this computer.
 */

import { assert } from "../../../core/index.ts";
import { isBelow } from "../../../reports/host/paths.ts";
import type { LowerEntry } from "../../../scenarios/disk/lower-node.ts";
import type { Container, Mount } from "../../../scenarios/targets/folder/container.ts";
import type { Disk } from "../../machine/disk.ts";
import type { Machine } from "../../machine/machine.ts";
import type { HostFiles } from "./host-files.ts";

/** A name that cannot be removed or moved. Files move only within one device. */
export interface MountPoint {
  /** It has no links. */
  readonly path: string;
  readonly device: number;
  /** Its description in a container. */
  readonly mount?: Mount;
  readonly isReadOnly: boolean;
  /** Each user has the rights of the owner. */
  readonly ignoresOwners?: boolean;
  /** The attributes of a directory that lies in memory. */
  readonly inMemory?: { readonly permissions: number; readonly owner?: number; readonly group?: number };
}

/** It outlasts all starts of its machine. */
export interface Root {
  readonly lower: LowerEntry;
  /** Parents come first. */
  readonly mountPoints: readonly MountPoint[];
  readonly host: HostFiles;
  readonly container?: Container;
  /** For a command on the user's own files. Its /tmp and /data have lower files too. */
  readonly user?: {
    readonly name?: string | undefined;
    readonly home: string | undefined;
    /** The commands run as root, because programs such as Yarn keep the files of root elsewhere. */
    readonly isRoot: boolean;
    /** The places of the user in folders such as /tmp and /run. They lie on the disk like any other project. */
    readonly folders: readonly string[];
  };
}

/** The numbers of a machine's own disk, and of its memory. */
export const [diskDevice, memoryDevice] = [1, 2];

const roots = new WeakMap<Disk, Root>();

/** Call it before the first start. A container keeps none of the disk's present files. */
export function giveRoot({ disk }: Machine, root: Root): void {
  if (root.container !== undefined) disk.tree.clear();
  disk.tree.layOver(root.lower);
  roots.set(disk, root);
}

/** Undefined if guests can only read the files of this computer. */
export const rootOf = ({ disk }: Machine): Root | undefined => roots.get(disk);

/** Whether the path would lie on another file system, if /tmp were one. */
export const isInTmp = (machine: Machine, path: string): boolean =>
  path.startsWith("/tmp/") && !rootOf(machine)?.user?.folders.some((folder) => isBelow(path, folder));

/** The innermost one that contains this path. */
export const mountAround = (points: readonly MountPoint[], path: string): MountPoint | undefined =>
  points.findLast((point) => point.path === "/" || path === point.path || path.startsWith(`${point.path}/`));

/** @param path that of a mount of its container, which may have links */
export function pointOfMount(machine: Machine, path: string): MountPoint {
  const point = rootOf(machine)?.mountPoints.findLast(({ mount }) => mount?.path === path);
  assert(point !== undefined, "each mount has a mount point", path);
  return point;
}

/** Asks for each name once. */
export function remembering(childOf: LowerEntry["child"]): LowerEntry["child"] {
  let known: Map<string, LowerEntry | undefined> | undefined;
  return (name) => {
    known ??= new Map();
    if (!known.has(name)) known.set(name, childOf(name));
    return known.get(name);
  };
}
