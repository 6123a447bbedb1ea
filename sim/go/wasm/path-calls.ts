/*
 * The calls of a guest that take a path. Each path is relative to an open directory.
 * Source: WASI preview 1, and `package-overlay/std/syscall` for the calls of the module "sim".
 */
import type { Random } from "../../../core/index.ts";
import { pathOf, type TreeNode } from "../../../scenarios/disk/file-tree.ts";
import type { OpenFile } from "../../machine/descriptors.ts";
import { streamOf } from "../../machine/devices.ts";
import type { Change, Disk } from "../../machine/disk.ts";
import { errno } from "../../machine/errno.ts";
import { type Found, lookUp, refusalOfChange, refusalOfOpen } from "../../machine/lookup.ts";
import type { DiskCalls } from "./disk-calls.ts";
import { writeStatus } from "./file-status.ts";
import type { Guest } from "./guest.ts";
import type { HostCalls } from "./wasm.ts";

const openFlags = { create: 1, directory: 2, exclusive: 4, truncate: 8 } as const;
const descriptorFlags = { append: 1, dataSync: 2, sync: 16 } as const;
const rights = { read: 2n, write: 64n } as const;
const timeFlags = { access: 1, modification: 4 } as const;
/** WASI has no modes. A guest without the overlay of packages creates its files with these. */
const defaultModes = { file: 0o600, directory: 0o700 } as const;

type Path = [fd: number, at: number, length: number];
type FollowedPath = [fd: number, follows: number, at: number, length: number];
type OpenCall = [...FollowedPath, flags: number, rights: bigint, inherited: bigint, fdFlags: number, fdAt: number];
type Access = Required<Pick<OpenFile, "isReadable" | "isWritable" | "isAppending" | "isSynchronous">>;

export class PathCalls {
  readonly #guest: Guest;
  readonly #disk: Disk;
  readonly #calls: DiskCalls;
  readonly #random: Random;

  /** @param random for /dev/urandom */
  constructor(guest: Guest, calls: DiskCalls, random: Random) {
    this.#guest = guest;
    this.#disk = guest.machine.disk;
    this.#calls = calls;
    this.#random = random;
  }

  get wasi(): HostCalls {
    const { memory } = this.#guest;
    const { tree } = this.#disk;
    return {
      path_open: (...call: OpenCall) => this.#open(defaultModes.file, call),
      path_create_directory: (...path: Path) => this.#makeDirectory(defaultModes.directory, path),
      path_filestat_get: (...[fd, follows, at, length, statusAt]: [...FollowedPath, number]) =>
        this.#following([fd, follows, at, length], ({ node, device }) =>
          (node ?? device) === undefined ? errno.ENOENT : writeStatus(memory, statusAt, node ?? "stream"),
        ),
      path_filestat_set_times: (...call: [...FollowedPath, bigint, bigint, number]) => {
        const [fd, follows, at, length, accessNs, modifiedNs, flags] = call;
        return this.#withNode([fd, follows, at, length], (node) => {
          if (flags & timeFlags.access) node.givenAccessNs = accessNs;
          if (flags & timeFlags.modification) node.givenModifiedNs = modifiedNs;
          return 0;
        });
      },
      path_rename: (...[fd, at, length, ...to]: [...Path, ...Path]) =>
        this.#at([fd, at, length], (source) => this.#at(to, (target) => this.#rename(source, target))),
      path_unlink_file: (...path: Path) =>
        this.#at(path, (found) =>
          found.node?.type === "directory" ? errno.EISDIR : this.#remove(found, (change) => this.#calls.begin(change)),
        ),
      path_remove_directory: (...path: Path) =>
        this.#at(path, (found) =>
          found.node !== undefined && found.node.type !== "directory"
            ? errno.ENOTDIR
            : this.#remove(found, (change) => this.#disk.changeAtOnce(change)),
        ),
      path_link: (...[fd, follows, at, length, ...to]: [...FollowedPath, ...Path]) =>
        this.#withNode([fd, follows, at, length], (node) =>
          this.#at(to, (target) => (node.type === "directory" ? errno.EPERM : this.#create(target, () => node))),
        ),
      path_symlink: (...[at, length, ...path]: [number, number, ...Path]) =>
        this.#at(path, (found) => this.#create(found, () => tree.newSymlink(memory.text(at, length)))),
      path_readlink: (...[fd, at, length, targetAt, size, countAt]: [...Path, number, number, number]) =>
        this.#withNode([fd, 0, at, length], (node) =>
          node.type === "symlink"
            ? memory.set32(countAt, Buffer.from(node.target).copy(memory.bytes(targetAt, size)))
            : errno.EINVAL,
        ),
    };
  }

  get sim(): HostCalls {
    return {
      open: (mode: number, ...call: OpenCall) => this.#open(mode, call),
      mkdir: (mode: number, ...path: Path) => this.#makeDirectory(mode, path),
      chmod: (mode: number, ...path: FollowedPath) =>
        this.#withNode(path, (node) => {
          this.#disk.tree.changeAttributes(node, { permissions: mode });
          return 0;
        }),
    };
  }

  /** For the calls that change a name. They never follow a link in the last name. */
  #at([fd, at, length]: Path, use: (found: Found) => number, follows = false): number {
    const start = this.#guest.descriptors.of("file", fd)?.node;
    if (start?.type !== "directory") return start === undefined ? errno.EBADF : errno.ENOTDIR;
    const found = lookUp(this.#disk, start, this.#guest.memory.text(at, length), follows);
    return typeof found === "number" ? found : use(found);
  }

  /** A final slash also asks for the directory behind a link. */
  #following([fd, follows, at, length]: FollowedPath, use: (found: Found) => number): number {
    return this.#at([fd, at, length], use, follows !== 0 || this.#guest.memory.text(at, length).endsWith("/"));
  }

  #withNode(path: FollowedPath, use: (node: TreeNode) => number): number {
    return this.#following(path, ({ node, device }) => (node ? use(node) : device ? errno.EPERM : errno.ENOENT));
  }

  #open(mode: number, [fd, follows, at, length, flags, wanted, , fdFlags, fdAt]: OpenCall): number {
    const { descriptors, memory } = this.#guest;
    const mustCreate = (flags & openFlags.create) !== 0 && (flags & openFlags.exclusive) !== 0;
    const access: Access = {
      isReadable: (wanted & rights.read) !== 0n,
      isWritable: (wanted & rights.write) !== 0n,
      isAppending: (fdFlags & descriptorFlags.append) !== 0,
      isSynchronous: (fdFlags & (descriptorFlags.sync | descriptorFlags.dataSync)) !== 0,
    };
    return this.#following([fd, mustCreate ? 0 : follows, at, length], (found) => {
      if (mustCreate && (found.node ?? found.device) !== undefined) return errno.EEXIST;
      if (found.device !== undefined) {
        const stream = streamOf(found.device, descriptors, this.#random);
        if (flags & openFlags.directory) return errno.ENOTDIR;
        return stream === undefined ? errno.ENOENT : memory.set32(fdAt, descriptors.add(stream));
      }
      if (found.node === undefined && !(flags & openFlags.create)) return errno.ENOENT;
      if (flags & openFlags.create && memory.text(at, length).endsWith("/")) return errno.EISDIR;
      const node = found.node ?? this.#disk.tree.newFile(mode);
      const error =
        found.node === undefined
          ? this.#create(found, () => node)
          : refusalOf(node, flags, access) || this.#truncate(node, flags);
      return error || memory.set32(fdAt, this.#addDescriptor(node, access));
    });
  }

  #truncate(node: TreeNode, flags: number): number {
    if (!(flags & openFlags.truncate) || node.type !== "file" || node.content.size === 0) return 0;
    return this.#disk.changeAtOnce({ call: "resize", path: pathOf(node), apply: () => this.#disk.resize(node, 0) });
  }

  /** A process loses its classic locks of fcntl when it closes any descriptor of that file. */
  #addDescriptor(node: TreeNode, access: Access): number {
    const { descriptors } = this.#guest;
    const onClose = (): void => this.#disk.locks.releaseAll(node, [open, descriptors]);
    const handle = node.type === "file" ? this.#disk.tree.open(node) : undefined;
    const open: OpenFile = { type: "file", node, handle, ...access, position: 0, onClose };
    return descriptors.add(open);
  }

  #makeDirectory(mode: number, path: Path): number {
    return this.#at(path, (found) => this.#create(found, () => this.#disk.tree.newDirectory(mode)));
  }

  #create({ place, node: present }: Found, nodeOf: () => TreeNode): number {
    if (place === undefined || present !== undefined) return errno.EEXIST;
    const refusal = refusalOfChange(place);
    if (refusal !== 0) return refusal;
    const node = nodeOf();
    this.#guest.beforeEffect();
    const apply = () => this.#disk.tree.add(place, node);
    return this.#disk.changeAtOnce({ call: "create", path: pathOf({ place }), apply });
  }

  #remove({ place, node, device }: Found, carryOut: (change: Change) => number): number {
    if (device !== undefined) return errno.EACCES;
    if (node === undefined) return errno.ENOENT;
    if (place === undefined) return errno.EINVAL;
    if (node.type === "directory") this.#disk.underlay?.beforeListing(node);
    const apply = () => this.#disk.tree.remove(place);
    return refusalOfChange(place) || carryOut({ call: "remove", path: pathOf({ place }), apply });
  }

  #rename({ place: from }: Found, { place: to }: Found): number {
    if (from === undefined || to === undefined) return errno.EBUSY;
    const apply = () => this.#disk.tree.rename({ from, to });
    const refusal = refusalOfChange(from) || refusalOfChange(to);
    return refusal || this.#calls.begin({ call: "rename", path: pathOf({ place: to }), apply });
  }
}

/** Returns 0 if an existing node may be opened like that. */
function refusalOf(node: TreeNode, flags: number, { isReadable, isWritable }: Access): number {
  const changes = isWritable || (flags & openFlags.truncate) !== 0;
  const creates = (flags & openFlags.create) !== 0;
  return refusalOfOpen(node, { isReadable, changes, creates, wantsDirectory: (flags & openFlags.directory) !== 0 });
}
