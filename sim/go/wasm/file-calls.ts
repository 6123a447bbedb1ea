/*
 * The calls of a guest for its open files, and for reading and writing any descriptor.
 * Source: WASI preview 1, and the overlays of `syscall` for the calls of the module "sim".
 */

import type { Random } from "../../../core/index.ts";
import { type FileNode, pathOf } from "../../../scenarios/disk/file-tree.ts";
import { readBytesPerEvent } from "../../../scenarios/run/budget/meter.ts";
import { type Descriptor, type OpenFile, rootDescriptor, sizeOf } from "../../machine/descriptors.ts";
import type { Disk } from "../../machine/disk.ts";
import { errno } from "../../machine/errno.ts";
import { DiskCalls, firstTicket } from "./disk-calls.ts";
import { fileTypeOf, fileTypes, writeStatus } from "./file-status.ts";
import type { Guest } from "./guest.ts";
import { lockCalls } from "./lock-calls.ts";
import { lackOfRoom, mappingCalls } from "./mapping-calls.ts";
import { mappingsOf } from "./mappings.ts";
import { PathCalls } from "./path-calls.ts";
import type { HostCalls } from "./wasm.ts";

export class FileCalls {
  readonly #guest: Guest;
  readonly #disk: Disk;
  readonly #calls: DiskCalls;
  readonly #paths: PathCalls;

  /** @param random for /dev/urandom */
  constructor(guest: Guest, random: Random) {
    this.#guest = guest;
    this.#disk = guest.machine.disk;
    this.#calls = new DiskCalls(guest);
    this.#paths = new PathCalls(guest, this.#calls, random);
  }

  get wasi(): HostCalls {
    const { descriptors, memory } = this.#guest;
    const withPosition = (fd: number, use: (open: OpenFile) => number): number => this.#withFile(fd, use, errno.ESPIPE);
    return {
      fd_prestat_get: (fd: number, at: number) => (fd === rootDescriptor ? memory.set64(at, 2 ** 32) : errno.EBADF),
      fd_prestat_dir_name: (_fd: number, at: number) => void memory.all.write("/", at),
      fd_fdstat_get: (fd: number, at: number) =>
        this.#withOpen(fd, (open) => {
          memory.bytes(at, 24).fill(0)[0] = fileTypes[open.type === "file" ? open.node.type : open.type].number;
          return 0;
        }),
      // Files cannot be polled, as on Linux.
      fd_fdstat_set_flags: (fd: number) => this.#withOpen(fd, (open) => ("onReady" in open ? 0 : errno.EINVAL)),
      fd_filestat_get: (fd: number, at: number) =>
        this.#withOpen(fd, (open) => writeStatus(memory, at, open.type === "file" ? open.node : open.type)),
      fd_close: (fd: number) => (descriptors.get(fd) === undefined ? errno.EBADF : descriptors.close(fd)),
      fd_read: (fd: number, vector: number, _count: number, countAt: number) =>
        this.#withOpen(fd, (open) => memory.setCount(countAt, this.#read(open, memory.vector(vector)))),
      fd_pread: (fd: number, vector: number, _count: number, offset: bigint, countAt: number) =>
        withPosition(fd, (open) => {
          const count = this.#read({ ...open, position: Number(offset) }, memory.vector(vector));
          return memory.setCount(countAt, count);
        }),
      fd_write: (fd: number, vector: number, _count: number, countAt: number) =>
        this.#withOpen(fd, (open) => this.#write(fd, open, memory.vector(vector), countAt)),
      fd_pwrite: (fd: number, vector: number, _count: number, offset: bigint, countAt: number) =>
        withPosition(fd, (open) =>
          this.#write(fd, { ...open, position: Number(offset) }, memory.vector(vector), countAt),
        ),
      fd_seek: (fd: number, offset: bigint, whence: number, at: number) =>
        withPosition(fd, (open) => {
          const position = ([0, open.position, sizeOf(open.node)][whence] ?? Number.NaN) + Number(offset);
          if (!isOffset(position)) return errno.EINVAL;
          open.position = position;
          return memory.set64(at, position);
        }),
      fd_sync: (fd: number) =>
        this.#withFile(fd, ({ node, handle }) => this.#calls.begin(this.#disk.syncOf(node, { handle }))),
      fd_datasync: (fd: number) =>
        this.#withFile(fd, ({ node, handle }) =>
          this.#calls.begin(this.#disk.syncOf(node, { handle, isDataOnly: true })),
        ),
      fd_filestat_set_size: (fd: number, size: bigint) =>
        this.#withFile(fd, ({ node, isWritable }) =>
          node.type === "file" && isWritable ? this.#resize(node, Number(size)) : errno.EINVAL,
        ),
      fd_readdir: (fd: number, at: number, length: number, cookie: bigint, countAt: number) =>
        this.#withFile(fd, (open) => {
          if (open.node.type === "directory") this.#disk.underlay?.beforeListing(open.node);
          return memory.setCount(countAt, list(this.#disk, open, Number(cookie), memory.bytes(at, length)));
        }),
      ...this.#paths.wasi,
    };
  }

  get sim(): HostCalls {
    return {
      ticket: (ticket: number) => this.#calls.ask(ticket),
      fchmod: (mode: number, fd: number) =>
        this.#withFile(fd, ({ node }) => {
          this.#disk.tree.changeAttributes(node, { permissions: mode });
          return 0;
        }),
      allocate: (fd: number, end: bigint, keepsSize: number) =>
        this.#withFile(fd, (open) => this.#allocate(open, Number(end), keepsSize !== 0), errno.ESPIPE),
      free_bytes: () => this.#disk.tree.freeBytes,
      ...this.#paths.sim,
      ...lockCalls(this.#guest),
      ...mappingCalls(this.#guest, this.#calls),
    };
  }

  #withOpen(fd: number, use: (open: Descriptor) => number): number {
    const open = this.#guest.descriptors.get(fd);
    return open === undefined ? errno.EBADF : use(open);
  }

  /** @param refusal for a socket or a device */
  #withFile(fd: number, use: (open: OpenFile) => number, refusal: number = errno.EINVAL): number {
    return this.#withOpen(fd, (open) => (open.type === "file" ? use(open) : refusal));
  }

  /** Returns the number of bytes, or a negative error number. */
  #read(open: Descriptor, target: Uint8Array): number {
    const count = this.#readFrom(open, target);
    this.#guest.descriptors.readBytes += Math.max(0, count);
    const { descriptors, machine } = this.#guest;
    const { atMs } = descriptors.marks;
    if (open.type === "file" && count === 0) atMs.fileEnd = machine.timeline.nowMs;
    if (open.type === "socket" && count >= 0) atMs[count > 0 ? "answer" : "socketEnd"] = machine.timeline.nowMs;
    return this.#marked(open, count);
  }

  /** Keeps the evidence of a broken connection, and returns the result of the transfer. */
  #marked(open: Descriptor, result: number): number {
    const { descriptors, machine } = this.#guest;
    if (open.type !== "socket") return result;
    descriptors.marks.usesSockets = true;
    if (result < 0 && result !== -errno.EAGAIN) descriptors.marks.atMs.failure = machine.timeline.nowMs;
    return result;
  }

  #readFrom(open: Descriptor, target: Uint8Array): number {
    if (open.type !== "file") return open.type === "listener" ? -errno.EINVAL : open.read(target);
    if (open.node.type !== "file") return -errno.EISDIR;
    if (open.position < 0) return -errno.EINVAL;
    if (!open.isReadable) return -errno.EBADF;
    const count = this.#disk.read(open.node, open.position, target);
    this.#guest.machine.meter?.noteWork(count / readBytesPerEvent);
    open.position += count;
    return count;
  }

  #write(fd: number, open: Descriptor, view: Uint8Array, countAt: number): number {
    const { memory, machine } = this.#guest;
    if (open.type === "socket") this.#guest.beforeEffect();
    if (open.type === "listener") return errno.EINVAL;
    if (open.type !== "file") return memory.setCount(countAt, this.#marked(open, open.write(view)));
    const { node, handle } = open;
    if (node.type !== "file" || !open.isWritable) return errno.EBADF;
    if (open.position < 0) return errno.EINVAL;
    const startOf = (): number => (open.isAppending ? node.content.size : open.position);
    const refusal = this.#refusalOfEnd(node, startOf() + view.length);
    if (refusal !== 0) return refusal;
    let bytes = view.subarray(0, this.#disk.fittingBytes(node, startOf(), view.length));
    this.#guest.onFileWrite(fd, pathOf(node), bytes);
    let offset = 0;
    const apply = () => {
      offset = startOf();
      machine.timeline.note(`at ${offset}`, bytes);
      const error = this.#disk.write(node, offset, bytes);
      if (error === undefined) open.position = offset + bytes.length;
      return error;
    };
    if (bytes.length < view.length) {
      // A ticket cannot carry a count, so a short write takes no time.
      this.#guest.beforeEffect();
      this.#disk.noteShortWrite();
      return (
        this.#disk.changeAtOnce({ call: "write", path: pathOf(node), apply }) || memory.set32(countAt, bytes.length)
      );
    }
    const sync = () => this.#disk.syncOf(node, { handle, range: { start: offset, end: offset + bytes.length } });
    const next = open.isSynchronous ? sync : undefined;
    const result = this.#calls.begin({ call: "write", path: pathOf(node), apply, next });
    // The guest goes on while the call waits, and may move the bytes.
    if (result >= firstTicket) bytes = Uint8Array.from(view);
    return result || memory.set32(countAt, view.length);
  }

  /** The guest names only the end of the range, so all holes before it get blocks. */
  #allocate({ node, isWritable }: OpenFile, end: number, keepsSize: boolean): number {
    if (node.type !== "file" || !isWritable) return errno.EBADF;
    const apply = () => this.#disk.allocate(node, { type: "reserve", start: 0, end, keepsSize });
    return (
      (keepsSize ? 0 : this.#refusalOfEnd(node, end)) ||
      this.#calls.begin({ call: "resize", path: pathOf(node), apply })
    );
  }

  #resize(file: FileNode, sizeBytes: number): number {
    if (sizeBytes < 0) return errno.EINVAL;
    const apply = () => this.#disk.resize(file, sizeBytes);
    return this.#refusalOfEnd(file, sizeBytes) || this.#calls.begin({ call: "resize", path: pathOf(file), apply });
  }

  #refusalOfEnd(file: FileNode, end: number): number {
    if (!isOffset(end)) return errno.EFBIG;
    return mappingsOf(this.#disk).fits(file, end) ? 0 : lackOfRoom(this.#guest);
  }
}

/** A file system of Linux has a largest offset too. */
const isOffset = (position: number): boolean => position >= 0 && position <= Number.MAX_SAFE_INTEGER;

/** Writes the entries from position `first` on, as many bytes as fit. Returns their number, or a negative error number. */
function list(disk: Disk, open: OpenFile, first: number, target: Buffer): number {
  if (open.node.type !== "directory") return -errno.ENOTDIR;
  if (first === 0 || open.listing === undefined) open.listing = disk.entriesOf(open.node);
  const records = open.listing.slice(first).flatMap(([name, node], position) => {
    const header = Buffer.alloc(24);
    header.writeBigUInt64LE(BigInt(first + position + 1), 0);
    header.writeBigUInt64LE(BigInt(node.inode), 8);
    header.writeUInt32LE(Buffer.byteLength(name), 16);
    header[20] = fileTypeOf(node).number;
    return [header, Buffer.from(name)];
  });
  return Buffer.concat(records).copy(target);
}
