/*
 * Finds what a path names. A guest owns all files and is not root, so the owner's permissions apply.
 * Source: path_resolution(7).
 */
import { type DirectoryNode, nodeAt, type Place, type TreeNode } from "../../scenarios/disk/file-tree.ts";
import { type Device, isDevice } from "./devices.ts";
import type { Disk } from "./disk.ts";
import { errno } from "./errno.ts";

export interface Found {
  /** Absent for a device, for the root, and for a path that ends with "." or "..". */
  readonly place?: Place;
  /** Absent if the directory has no such name. */
  readonly node?: TreeNode | undefined;
  readonly device?: Device;
}

/** Linux follows this many links in a path. */
export const linksMax = 40;
const nameBytesMax = 255;
const permissionBits = { read: 0o400, write: 0o200, search: 0o100 } as const;

export const may = (what: keyof typeof permissionBits, node: TreeNode): boolean =>
  (node.permissions & permissionBits[what]) !== 0;

const namesIn = (path: string): string[] => path.split("/").filter((name) => name !== "");

/**
 * Returns an error number if the directory of the last name cannot be reached.
 *
 * @param follows whether a symbolic link in the last name is followed. Earlier ones always are
 */
export function lookUp(disk: Disk, start: DirectoryNode, path: string, follows: boolean): Found | number {
  if (path === "") return errno.ENOENT;
  const { root } = disk.tree;
  const names = namesIn(path);
  let directory = path.startsWith("/") ? root : start;
  let links = 0;
  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    if (!may("search", directory)) return errno.EACCES;
    if (Buffer.byteLength(name) > nameBytesMax) return errno.ENAMETOOLONG;
    if (name === "..") directory = directory.place?.directory ?? root;
    if (name === "." || name === "..") continue;
    const device = directory === root && name === "dev" ? names.join("/") : "";
    if (isDevice(device)) return { device };
    const place = { directory, name };
    disk.underlay?.beforeLookup(place);
    const node = nodeAt(place);
    if (node?.type === "symlink" && (follows || names.length > 0)) {
      if (++links > linksMax) return errno.ELOOP;
      names.unshift(...namesIn(node.target));
      if (node.target.startsWith("/")) directory = root;
    } else if (names.length === 0) {
      return path.endsWith("/") && node !== undefined && node.type !== "directory" ? errno.ENOTDIR : { place, node };
    } else if (node?.type === "directory") directory = node;
    else return node === undefined ? errno.ENOENT : errno.ENOTDIR;
  }
  return { node: directory };
}

/** Returns 0 if an existing node may be opened like that. */
export function refusalOfOpen(
  node: TreeNode,
  how: Readonly<Record<"isReadable" | "changes" | "creates" | "wantsDirectory", boolean>>,
): number {
  if (how.wantsDirectory && node.type !== "directory") return errno.ENOTDIR;
  if (node.type === "symlink") return errno.ELOOP;
  if (node.type === "file" && node.isSocket) return errno.ENXIO;
  if (node.type === "directory" && (how.changes || how.creates)) return errno.EISDIR;
  const reads = how.isReadable || node.type === "directory";
  return (reads && !may("read", node)) || (how.changes && !may("write", node)) ? errno.EACCES : 0;
}

/** Returns 0 if that name may be added or removed. */
export function refusalOfChange({ directory }: Place): number {
  if (directory.place !== undefined && nodeAt(directory.place) !== directory) return errno.ENOENT;
  return may("write", directory) ? 0 : errno.EACCES;
}
