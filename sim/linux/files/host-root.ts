/*
 * The files of this computer below the disk of a service. The guest owns them all, so a server can use its default paths.
 *
 * A service must not begin with the data of a server that is installed here. So /var/log shows only its directories, and
 * the state directories of such servers are empty.
 */

import { homedir } from "node:os";
import { assert } from "../../../core/index.ts";
import { isBelow } from "../../../reports/host/paths.ts";
import type { LowerEntry } from "../../../scenarios/disk/lower-node.ts";
import { get64 } from "../bytes.ts";
import { guestCredentials } from "../ptrace/credentials.ts";
import { rights } from "./entry.ts";
import { type CheckoutTimes, checkoutSeconds, type HostEntry, HostFiles, inodeOfPath } from "./host-files.ts";
import { fileType } from "./open-file.ts";
import type { Project } from "./project.ts";
import { diskDevice, type Root, remembering } from "./root.ts";

const stateFolder = /^\/var\/(?:lib|cache|spool|log)\//;

/** The folders of which each machine has its own. */
export const ownMountPoints = ["/data", "/tmp"].map((path) => ({ path, device: diskDevice, isReadOnly: false }));

/** The disk's own /data and /tmp stay as they are. */
export function hostRootOf(project: Project | undefined, times?: CheckoutTimes): Root {
  const host = new HostFiles(times);
  if (project !== undefined) host.showProject(project);
  // An account such as that of Jenkins has its home in /var/lib.
  const ownPaths = [homedir(), project?.root ?? "/"].filter((path) => path !== "/");
  const isState = (path: string): boolean =>
    stateFolder.test(path) && !ownPaths.some((own) => isBelow(own, path) || isBelow(path, own));
  const lowerOf = (entry: HostEntry | undefined): LowerEntry | undefined => {
    if (entry === undefined) return undefined;
    const { path, type, real } = entry;
    if (type === fileType.file && path.startsWith("/var/log/") && isState(path)) return undefined;
    const isOfServer = type === fileType.directory && isState(path) && (real?.uid !== 0 || !(real.mode & 0o004));
    const child = remembering((name) => (isOfServer ? undefined : lowerOf(entry.child?.(name))));
    const lower = lowerOfHost(entry, child);
    return isOfServer ? { ...lower, modifiedMs: 0, names: () => [], noteLookup: undefined } : lower;
  };
  const lower = lowerOf(host.entryAt("/"));
  assert(lower !== undefined, "this computer has a root directory");
  return { lower: { ...lower, path: "" }, host, mountPoints: ownMountPoints };
}

/** Describes a file of this computer as guests see it. A listing has only the names that `child` finds. */
export function lowerOfHost(entry: HostEntry, child: LowerEntry["child"]): LowerEntry {
  const { path, type, noteLookup } = entry;
  const { inode, mode, size, times } = entry.status();
  const isClosed = type === fileType.file && !(mode & 0o004) && !entry.allows(rights.read, guestCredentials);
  return {
    path,
    type: type === fileType.directory ? "directory" : type === fileType.file ? "file" : "symlink",
    inode,
    permissions: isClosed ? 0 : (mode & 0o1777) | (type === fileType.directory ? 0o700 : 0),
    modifiedMs: get64(times[1], 0) * 1_000,
    sizeBytes: size,
    target: entry.target?.(),
    child,
    names: () => entry.names?.().filter((name) => child(name) !== undefined) ?? [],
    open: () => entry.openBytes?.(),
    noteLookup,
  };
}

/** It belongs to root. */
export const emptyDirectory = (path: string): LowerEntry => ({
  ...{ path, type: "directory", inode: inodeOfPath(path), permissions: 0o755, owner: 0, group: 0, sizeBytes: 0 },
  modifiedMs: checkoutSeconds * 1_000,
  child: () => undefined,
  names: () => [],
  open: () => undefined,
});

/** It belongs to root. */
export function textFile(path: string, text: string): LowerEntry {
  const bytes = Buffer.from(text);
  return {
    ...emptyDirectory(path),
    type: "file",
    sizeBytes: bytes.length,
    open: () => ({ readAt: (offset, length) => bytes.subarray(offset, offset + length), close: () => undefined }),
  };
}
