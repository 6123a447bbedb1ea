/*
 * The files with which a container begins: its image, its mounts, and what an engine adds to them.
 */

import { realpathSync } from "node:fs";
import { posix } from "node:path";
import { isBelow } from "../../../reports/host/paths.ts";
import type { LowerDirectory, LowerEntry, LowerFile, LowerNode } from "../../../scenarios/disk/lower-node.ts";
import type { Container, ContainerUser, Mount } from "../../../scenarios/targets/folder/container.ts";
import type { SharedTree } from "../../../scenarios/targets/folder/shared-trees.ts";
import { stopFaultsPath } from "../../../scenarios/targets/folder/variables.ts";
import { linksMax } from "../../machine/lookup.ts";
import { nodeAt, openImage } from "../images/image.ts";
import { sdkDirectory } from "./file-system.ts";
import { type CheckoutTimes, type HostEntry, HostFiles, inodeOfPath, unlessRefused } from "./host-files.ts";
import { emptyDirectory, lowerOfHost, textFile } from "./host-root.ts";
import { RealBytes } from "./real-bytes.ts";
import { diskDevice, type MountPoint, mountAround, type Root, remembering } from "./root.ts";

const firstDevice = 32;

/** It reads no file before a guest asks for it. */
export function containerRootOf(container: Container, image: LowerDirectory, times?: CheckoutTimes): Root {
  const host = new HostFiles(times);
  const mountPoints: MountPoint[] = [{ path: "/", device: diskDevice, isReadOnly: container.isRootReadOnly }];
  const layout = new Layout(imageEntriesOf(image, mountPoints));
  const inMemory = (path: string): Mount => ({ type: "tmpfs", path, isReadOnly: false });
  const directoryAt = (path: string): void => layout.put(path, (at, old) => old ?? emptyDirectory(at));
  const origin = { image, host, mountPoints, userAt: () => container.user };
  for (const path of ["/etc", "/dev", "/proc", "/sys", posix.dirname(stopFaultsPath)]) directoryAt(path);
  layout.put("/.dockerenv", (path) => textFile(path, ""));
  for (const mount of [inMemory("/dev"), inMemory("/dev/shm"), ...container.mounts, inMemory(sdkDirectory)])
    layout.put(mount.path, (path, old) => {
      const point = { path, mount, device: firstDevice + mountPoints.length, isReadOnly: mount.isReadOnly };
      if (mount.type !== "tmpfs") mountPoints.push(point);
      else {
        // An engine gives a tmpfs the mode of the directory that it covers.
        const covered = path.startsWith("/dev/") ? undefined : old?.permissions;
        const { permissions = covered ?? 0o1777, uid: owner = 0, gid: group = 0 } = mount;
        mountPoints.push({
          ...point,
          inMemory: { permissions, owner, group },
          ignoresOwners: mount.path === sdkDirectory,
        });
      }
      return { ...contentOf(mount, path, origin), isVolume: mount.type === "volume" };
    });
  directoryAt(container.directory);
  return { lower: layout.root, host, mountPoints, container };
}

/** The first files of the trees that machines share. @param trees by their paths below the result */
export function sharedLowerOf(trees: ReadonlyMap<string, SharedTree>, host: HostFiles): LowerEntry {
  const layout = new Layout(emptyDirectory(""));
  for (const [top, { whole, uses }] of trees) {
    // A server may demand that it owns its directory, whereas root can use any.
    const ranked = uses.toSorted(
      (a, b) => b.part.length - a.part.length || b.container.user.uid - a.container.user.uid,
    );
    const userAt = (path: string) => (ranked.find(({ part }) => isBelow(path, top + part)) ?? whole).container.user;
    const origin = { image: openImage(whole.container.image.digest).root, host, mountPoints: [], userAt };
    layout.put(top, () => ({ ...contentOf(whole.mount, top, origin), isVolume: whole.mount.type === "volume" }));
    // The working directory of a container may be missing.
    for (const { container, mount, part } of uses)
      if (container.mounts.findLast(({ path }) => isBelow(container.directory, path)) === mount)
        layout.put(top + part + container.directory.slice(mount.path.length), (at, old) => old ?? emptyDirectory(at));
  }
  return layout.root;
}

/** Where the files of a mount come from. */
interface Origin {
  readonly image: LowerDirectory;
  readonly host: HostFiles;
  readonly mountPoints: readonly MountPoint[];
  /** The owner of a bound file. */
  userAt(path: string): ContainerUser;
}

function contentOf(mount: Mount, path: string, origin: Origin): LowerEntry {
  const { image, host, mountPoints } = origin;
  if (mount.type === "text") {
    const { permissions, uid: owner, gid: group } = mount;
    return { ...textFile(path, mount.text), permissions, owner, group };
  }
  const copiesImage = mount.type === "volume" && mount.copiesImage;
  const ofOwnImage = copiesImage ? nodeAt(image, mount.path) : undefined;
  const filling = mount.filledFrom
    ? nodeAt(openImage(mount.filledFrom.digest).root, mount.filledFrom.path)
    : ofOwnImage;
  if (filling?.type === "directory") return imageEntriesOf(filling, mountPoints, path);
  const realPath = mount.type === "bind" ? unlessRefused(() => realpathSync(mount.realPath)) : undefined;
  const source = realPath === undefined ? undefined : host.entryAt(realPath);
  if (source === undefined) return emptyDirectory(path);
  return boundEntry(source, path, { ...origin, parent: host.entryAt(posix.dirname(source.path)) });
}

/** Replaces single entries of a lower tree. */
class Layout {
  root: LowerEntry;

  constructor(root: LowerEntry) {
    this.root = root;
  }

  /** Follows the links in the path, and adds its missing parents. */
  put(path: string, make: (path: string, old: LowerEntry | undefined) => LowerEntry): void {
    const replaced = (old: LowerEntry | undefined, at: string, [name, ...rest]: readonly string[]): LowerEntry => {
      if (name === undefined) return make(at, old);
      const parent = old?.type === "directory" ? old : emptyDirectory(at);
      const child = replaced(parent.child(name), `${at}/${name}`, rest);
      return {
        ...parent,
        child: remembering((wanted) => (wanted === name ? child : parent.child(wanted))),
        names: () => [...new Set([...parent.names(), name])],
      };
    };
    this.root = replaced(this.root, "", this.#resolved(path));
  }

  #resolved(path: string): readonly string[] {
    const [left, done]: [string[], string[]] = [path.split("/"), []];
    for (let [name, links] = [left.shift(), 0]; name !== undefined; name = left.shift()) {
      if (name === "..") done.pop();
      if (["", ".", ".."].includes(name)) continue;
      const target = [...done, name].reduce<LowerEntry | undefined>((at, each) => at?.child(each), this.root)?.target;
      if (target === undefined || ++links > linksMax) done.push(name);
      else {
        if (target.startsWith("/")) done.length = 0;
        left.unshift(...target.split("/"));
      }
    }
    return done;
  }
}

/** Returns the root. @param mountPoints hard links do not cross them. The list is complete before a guest starts */
function imageEntriesOf(image: LowerDirectory, mountPoints: readonly MountPoint[], at = ""): LowerEntry {
  const entryOf = (node: LowerNode, path: string): LowerEntry => {
    const { type, permissions, owner, group, modifiedMs } = node;
    const directory = node.type === "directory" ? node : undefined;
    const mount = mountAround(mountPoints, path);
    const allNames = node.type === "file" && node.links > 1 ? hardLinksOf(image).get(node) : undefined;
    const hardLinks = allNames?.map((name) => at + name).filter((name) => mountAround(mountPoints, name) === mount);
    return {
      ...{ type, permissions, owner, group, modifiedMs, hardLinks },
      path: hardLinks?.[0] ?? path,
      inode: inodeOfPath(hardLinks?.[0] ?? path),
      sizeBytes: node.type === "file" ? node.sizeBytes : 0,
      target: node.type === "symlink" ? node.target : undefined,
      child: remembering((name) => {
        const child = directory?.entries.get(name);
        return child && entryOf(child, `${path}/${name}`);
      }),
      names: () => [...(directory?.entries.keys() ?? [])],
      open: () => (node.type === "file" ? new RealBytes(node) : undefined),
    };
  };
  return entryOf(image, at);
}

const knownLinks = new WeakMap<LowerDirectory, ReadonlyMap<LowerFile, readonly string[]>>();

/** The paths of each file that has several. A thread walks each image once. */
function hardLinksOf(image: LowerDirectory): ReadonlyMap<LowerFile, readonly string[]> {
  const known = knownLinks.get(image);
  if (known !== undefined) return known;
  const links = new Map<LowerFile, string[]>();
  const directories: (readonly [string, LowerDirectory])[] = [["", image]];
  for (const [path, { entries }] of directories)
    for (const [name, node] of entries) {
      if (node.type === "directory") directories.push([`${path}/${name}`, node]);
      if (node.type === "file" && node.links > 1) links.set(node, [...(links.get(node) ?? []), `${path}/${name}`]);
    }
  knownLinks.set(image, links);
  return links;
}

interface Binding extends Origin {
  readonly parent: HostEntry | undefined;
}

/** Shows only what all checkouts have in common. The files belong to the container's user. */
function boundEntry(source: HostEntry, path: string, binding: Binding): LowerEntry {
  // Without their caches, Python would compile the packages of a virtual environment at each start.
  const keepsCaches = /\/lib(?:64)?\/python\d/.test(path);
  const lower = lowerOfHost(
    source,
    remembering((name) => {
      const child = name === "__pycache__" && !keepsCaches ? undefined : source.child?.(name);
      return child && boundEntry(child, `${path}/${name}`, { ...binding, parent: source });
    }),
  );
  const { uid: owner, gid: group } = binding.userAt(path);
  const permissions = boundPermissionsOf(lower, binding);
  return {
    ...lower,
    path,
    owner,
    group,
    permissions,
    inode: inodeOfPath(path),
    modifiedMs: keepsCaches ? lower.modifiedMs : binding.host.checkoutTimes(source.path) * 1_000,
  };
}

function boundPermissionsOf({ type, permissions }: LowerEntry, { parent }: Binding): number {
  if (type === "symlink") return 0o777;
  if (type === "directory") return 0o755;
  // Servers refuse a key that others can read. A strict umask would have closed the directory too.
  const isPrivate = !(permissions & 0o077) && parent !== undefined && (parent.status().mode & 0o077) !== 0;
  return (permissions & 0o100 ? 0o755 : 0o644) & (isPrivate ? 0o700 : 0o777);
}
