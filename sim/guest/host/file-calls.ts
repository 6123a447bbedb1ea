/*
 * The calls of a guest for its files, and for reading and writing any descriptor.
 * Source: WASI preview 1, and `overlay/std/syscall` for the calls of the module "sim".
 */
import { posix } from "node:path";
import { nodeAt, type Place, pathOf, type TreeNode } from "../../../scenarios/disk/file-tree.ts";
import { type Descriptor, type OpenFile, rootDescriptor } from "./descriptors.ts";
import type { Change, DiskCall } from "./disk.ts";
import { errno } from "./errno.ts";
import type { Guest } from "./guest.ts";
import { mappingBytes } from "./instance.ts";
import type { Mappings } from "./mappings.ts";
import { nsPerMs } from "./timeline.ts";
import type { HostCalls } from "./wasm.ts";

const firstTicket = 1 << 16;
/** A guest whose call is held or delayed asks again after a time in this range. */
const askAgainNs = { min: nsPerMs / 10, max: 10 * nsPerMs };
const fileTypes = { stream: 2, directory: 3, file: 4, socket: 6, listener: 6 } as const;
const openFlags = { create: 1, directory: 2, exclusive: 4, truncate: 8 } as const;
const descriptorFlags = { append: 1, dataSync: 2, sync: 16 } as const;
const lockFlags = { exclusive: 2, unlock: 8 } as const;

const typeOf = (open: Descriptor): number => fileTypes[open.type === "file" ? open.node.type : open.type];

/** `place` is absent if the directory is missing, and for the root. */
interface Lookup {
  readonly path: string;
  readonly place?: Place;
  readonly node?: TreeNode | undefined;
}

export class FileCalls {
  readonly #guest: Guest;
  readonly #mappings: Mappings;
  readonly #tickets = new Map<number, DiskCall>();
  #nextTicket = firstTicket;

  constructor(guest: Guest) {
    this.#guest = guest;
    this.#mappings = guest.mappings;
  }

  get wasi(): HostCalls {
    const { descriptors, memory } = this.#guest;
    const withOpen = (fd: number, use: (open: Descriptor) => number): number => {
      const open = descriptors.get(fd);
      return open === undefined ? errno.EBADF : use(open);
    };
    const withFile = (fd: number, use: (open: OpenFile) => number): number =>
      withOpen(fd, (open) => (open.type === "file" ? use(open) : errno.EINVAL));
    return {
      fd_prestat_get: (fd: number, at: number) => (fd === rootDescriptor ? memory.set64(at, 2 ** 32) : errno.EBADF),
      fd_prestat_dir_name: (_fd: number, at: number) => void memory.all.write("/", at),
      fd_fdstat_get: (fd: number, at: number) =>
        withOpen(fd, (open) => {
          memory.bytes(at, 24).fill(0)[0] = typeOf(open);
          return 0;
        }),
      // Files cannot be polled, as on Linux.
      fd_fdstat_set_flags: (fd: number) => withOpen(fd, (open) => ("onReady" in open ? 0 : errno.EINVAL)),
      fd_filestat_get: (fd: number, at: number) =>
        withOpen(fd, (open) => this.#stat(at, typeOf(open), open.type === "file" ? open.node : undefined)),
      fd_close: (fd: number) => descriptors.close(fd),
      fd_read: (fd: number, vector: number, _count: number, countAt: number) =>
        withOpen(fd, (open) => memory.setCount(countAt, read(open, memory.vector(vector)))),
      fd_pread: (fd: number, vector: number, _count: number, offset: bigint, countAt: number) =>
        withFile(fd, (open) => {
          const count = read({ ...open, position: Number(offset) }, memory.vector(vector));
          return memory.setCount(countAt, count);
        }),
      fd_write: (fd: number, vector: number, _count: number, countAt: number) =>
        withOpen(fd, (open) => this.#write(open, memory.vector(vector), countAt)),
      fd_pwrite: (fd: number, vector: number, _count: number, offset: bigint, countAt: number) =>
        withFile(fd, (open) => this.#write({ ...open, position: Number(offset) }, memory.vector(vector), countAt)),
      fd_seek: (fd: number, offset: bigint, whence: number, at: number) =>
        withFile(fd, (open) => {
          const position = ([0, open.position, sizeOf(open.node)][whence] ?? Number.NaN) + Number(offset);
          if (!isOffset(position)) return errno.EINVAL;
          open.position = position;
          return memory.set64(at, position);
        }),
      fd_sync: (fd: number) => withFile(fd, ({ node }) => this.#change(this.#beginSync(node))),
      fd_filestat_set_size: (fd: number, size: bigint) => withFile(fd, ({ node }) => this.#resize(node, Number(size))),
      fd_readdir: (fd: number, at: number, length: number, cookie: bigint, countAt: number) =>
        withFile(fd, (open) => {
          if (open.node.type === "directory") this.#guest.machine.disk.underlay?.beforeListing(open.node);
          return memory.setCount(countAt, list(open, Number(cookie), memory.bytes(at, length)));
        }),
      ...this.#pathCalls,
    };
  }

  get #pathCalls(): HostCalls {
    const { machine, memory } = this.#guest;
    return {
      path_open: (...call: [number, number, number, number, number, bigint, bigint, number, number]) => {
        const [fd, , at, length, flags, , , fdFlags, fdAt] = call;
        return memory.setCount(fdAt, this.#open(this.#find(fd, at, length), flags, fdFlags));
      },
      path_filestat_get: (fd: number, _flags: number, at: number, length: number, statAt: number) => {
        const { node } = this.#find(fd, at, length);
        return node === undefined ? errno.ENOENT : this.#stat(statAt, fileTypes[node.type], node);
      },
      path_create_directory: (fd: number, at: number, length: number) => {
        const found = this.#find(fd, at, length);
        return found.node === undefined ? this.#create(found, machine.disk.tree.newDirectory(0o700)) : errno.EEXIST;
      },
      path_rename: (...call: [number, number, number, number, number, number]) => {
        const { place: from } = this.#find(call[0], call[1], call[2]);
        const { place: to, path } = this.#find(call[3], call[4], call[5]);
        if (from === undefined || to === undefined) return errno.ENOENT;
        return this.#change({ call: "rename", path, apply: () => machine.disk.tree.rename({ from, to }) });
      },
      path_unlink_file: (fd: number, at: number, length: number) => {
        const { place, node, path } = this.#find(fd, at, length);
        if (place === undefined || node?.type !== "file") return node === undefined ? errno.ENOENT : errno.EISDIR;
        return this.#change({ call: "remove", path, apply: () => machine.disk.tree.remove(place) });
      },
      path_remove_directory: (fd: number, at: number, length: number) => {
        const { place, node, path } = this.#find(fd, at, length);
        if (place === undefined || node?.type !== "directory") return node === undefined ? errno.ENOENT : errno.ENOTDIR;
        return machine.disk.changeAtOnce({ call: "remove", path, apply: () => machine.disk.tree.remove(place) });
      },
      // There are no symbolic links.
      path_readlink: () => errno.EINVAL,
    };
  }

  get sim(): HostCalls {
    const { descriptors, machine, memory } = this.#guest;
    return {
      ticket: (ticket: number) => {
        const call = this.#tickets.get(ticket);
        if (call !== undefined && call.result === undefined) {
          const leftNs = Math.abs(call.expectedEndNs - machine.timeline.nowNs);
          return Math.min(Math.max(leftNs, askAgainNs.min), askAgainNs.max);
        }
        this.#tickets.delete(ticket);
        return -(call?.result ?? errno.EINVAL);
      },
      flock: (fd: number, how: number) => {
        const open = descriptors.of("file", fd);
        return open === undefined ? errno.EBADF : lock(open, how, descriptors.files);
      },
      mmap: (fd: number, addressAt: number, lengthAt: number) => {
        const node = descriptors.of("file", fd)?.node;
        const at = node?.type === "file" ? this.#mappings.add(node) : undefined;
        if (at === undefined) return errno.ENOMEM;
        memory.set64(lengthAt, Math.min(Number(memory.all.readBigUInt64LE(lengthAt)), mappingBytes));
        return memory.set64(addressAt, at);
      },
      munmap: (at: number) => this.#mappings.remove(at),
    };
  }

  #find(fd: number, at: number, length: number): Lookup {
    const { descriptors, memory, machine } = this.#guest;
    const path = posix.resolve("/", pathOf(descriptors.of("file", fd)?.node ?? {}), memory.text(at, length));
    let found: Lookup = { path, node: machine.disk.tree.root };
    for (const name of path.split("/").filter((part) => part !== "")) {
      if (found.node?.type !== "directory") return { path };
      const place = { directory: found.node, name };
      machine.disk.underlay?.beforeLookup(place);
      found = { path, place, node: nodeAt(place) };
    }
    return found;
  }

  /** Returns the descriptor, or a negative error number. */
  #open(found: Lookup, flags: number, fdFlags: number): number {
    const { disk } = this.#guest.machine;
    if (found.node === undefined && !(flags & openFlags.create)) return -errno.ENOENT;
    if (found.node !== undefined && flags & openFlags.create && flags & openFlags.exclusive) return -errno.EEXIST;
    const node = found.node ?? disk.tree.newFile(0o600);
    if (flags & openFlags.directory && node.type === "file") return -errno.ENOTDIR;
    let error = found.node === undefined ? this.#create(found, node) : 0;
    if (flags & openFlags.truncate && node.type === "file" && node.content.size > 0) {
      error = disk.changeAtOnce({ call: "resize", path: found.path, apply: () => disk.tree.resize(node, 0) });
      this.#mappings.noteResize(node);
    }
    if (error !== 0) return -error;
    const isAppending = (fdFlags & descriptorFlags.append) !== 0;
    const isSynchronous = (fdFlags & (descriptorFlags.sync | descriptorFlags.dataSync)) !== 0;
    return this.#guest.descriptors.add({ type: "file", node, isAppending, isSynchronous, position: 0 });
  }

  #create({ place, path }: Lookup, node: TreeNode): number {
    if (place === undefined) return errno.ENOENT;
    const { disk } = this.#guest.machine;
    this.#guest.beforeEffect();
    return disk.changeAtOnce({ call: "create", path, apply: () => disk.tree.add(place, node) });
  }

  #write(open: Descriptor, view: Uint8Array, countAt: number): number {
    const { memory, machine } = this.#guest;
    if (open.type === "socket") this.#guest.beforeEffect();
    if (open.type === "listener") return errno.EINVAL;
    if (open.type !== "file") return memory.setCount(countAt, open.write(view));
    const { node } = open;
    if (node.type !== "file") return errno.EISDIR;
    if (open.position < 0) return errno.EINVAL;
    const end = open.position + view.length;
    if (!isOffset(end) || !this.#mappings.fits(node, end)) return errno.EFBIG;
    let bytes = view;
    const apply = () => {
      const offset = open.isAppending ? node.content.size : open.position;
      machine.timeline.note(`at ${offset}`, bytes);
      const error = machine.disk.tree.write(node, offset, bytes);
      if (error !== undefined) return error;
      this.#mappings.noteWrite(node, offset, bytes);
      open.position = offset + bytes.length;
      return undefined;
    };
    const next = open.isSynchronous ? () => this.#beginSync(node) : undefined;
    const result = this.#change({ call: "write", path: pathOf(node), apply, next });
    // The guest goes on while the call waits, and may move the bytes.
    if (result >= firstTicket) bytes = Uint8Array.from(view);
    return result || memory.set32(countAt, view.length);
  }

  #resize(node: TreeNode, sizeBytes: number): number {
    if (node.type !== "file") return errno.EISDIR;
    if (sizeBytes < 0) return errno.EINVAL;
    if (!isOffset(sizeBytes) || !this.#mappings.fits(node, sizeBytes)) return errno.EFBIG;
    const apply = () => {
      const error = this.#guest.machine.disk.tree.resize(node, sizeBytes);
      this.#mappings.noteResize(node);
      return error;
    };
    return this.#change({ call: "resize", path: pathOf(node), apply });
  }

  #beginSync(node: TreeNode): Change {
    const end = this.#guest.machine.disk.tree.beginSync(node);
    const call = node.type === "file" ? "sync" : "directorySync";
    return { call, path: pathOf(node), apply: () => void end(), fail: () => end("failed") };
  }

  /** Returns 0, an error number or a ticket. */
  #change(change: Change): number {
    this.#guest.beforeEffect();
    const call = this.#guest.machine.disk.begin(change);
    if (call.result !== undefined) return call.result;
    this.#tickets.set(this.#nextTicket, call);
    return this.#nextTicket++;
  }

  #stat(at: number, type: number, node: TreeNode | undefined): number {
    const memory = this.#guest.memory;
    memory.bytes(at, 64).fill(0)[16] = type;
    if (node === undefined) return 0;
    memory.set64(at + 8, node.inode);
    memory.set64(at + 32, sizeOf(node));
    return memory.set64(at + 48, BigInt(node.modifiedMs) * BigInt(nsPerMs));
  }
}

/** A file system of Linux has a largest offset too. */
const isOffset = (position: number): boolean => position >= 0 && position <= Number.MAX_SAFE_INTEGER;

const sizeOf = (node: TreeNode): number => (node.type === "file" ? node.content.size : 0);

/** Returns the number of bytes, or a negative error number. */
function read(open: Descriptor, target: Uint8Array): number {
  if (open.type !== "file") return open.type === "listener" ? -errno.EINVAL : open.read(target);
  if (open.node.type !== "file") return -errno.EISDIR;
  if (open.position < 0) return -errno.EINVAL;
  const count = open.node.content.readInto(target, open.position);
  open.position += count;
  return count;
}

/** Writes the entries from position `first` on, as many bytes as fit. Returns their number, or a negative error number. */
function list(open: OpenFile, first: number, target: Buffer): number {
  if (open.node.type !== "directory") return -errno.ENOTDIR;
  if (first === 0 || open.listing === undefined) open.listing = [...open.node.entries];
  const records = open.listing.slice(first).flatMap(([name, node], position) => {
    const header = Buffer.alloc(24);
    header.writeBigUInt64LE(BigInt(first + position + 1), 0);
    header.writeBigUInt64LE(BigInt(node.inode), 8);
    header.writeUInt32LE(Buffer.byteLength(name), 16);
    header[20] = fileTypes[node.type];
    return [header, Buffer.from(name)];
  });
  return Buffer.concat(records).copy(target);
}

/** As flock(2). A machine has one process, so all rivals are among its files. */
function lock(open: OpenFile, how: number, files: readonly OpenFile[]): number {
  const wanted = how & lockFlags.unlock ? undefined : how & lockFlags.exclusive ? "exclusive" : "shared";
  const rivals = files.filter((other) => other !== open && other.node === open.node && other.lock !== undefined);
  if (wanted !== undefined && rivals.some((other) => wanted === "exclusive" || other.lock === "exclusive")) {
    return errno.EAGAIN;
  }
  open.lock = wanted;
  return 0;
}
