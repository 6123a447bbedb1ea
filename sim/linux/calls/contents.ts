/*
 * The calls for the size, the position and the durability of an open file, and for listing a directory.
 * Source: lseek(2), truncate(2), fallocate(2), fsync(2) and getdents(2).
 */

import { allocationOf } from "../../../scenarios/disk/allocation.ts";
import type { Range } from "../../../scenarios/disk/extents.ts";
import { pathOf } from "../../../scenarios/disk/file-tree.ts";
import { cText, longs, padded, roundUp, shorts } from "../bytes.ts";
import { DiskEntry, DiskFile, diskEntryOf, requireWritableMount } from "../files/disk-files.ts";
import { Device, NamedFile, rights } from "../files/entry.ts";
import { seekData, seekHole } from "../files/mapped-copies.ts";
import { fileType, O, type OpenFile } from "../files/open-file.ts";
import { type Caller, type Calls, here, type Waiting } from "../kernel/caller.ts";
import { E } from "../ptrace/errors.ts";
import { fileBytesMax } from "./disk-transfers.ts";

const advice = { dontNeed: 4, last: 5 } as const;
const rangeFlags = { waits: 1 | 4, all: 7 } as const;
/** All flags of memfd_create(2) but those for huge pages, of which the machine has none. */
const memoryFileFlags = 0x1b;

function truncate(caller: Caller, entry: DiskEntry | undefined, size: number): number | Waiting {
  if (entry?.node.type !== "file" || size < 0) return E.INVAL;
  if (size > fileBytesMax) return E.FBIG;
  requireWritableMount(entry);
  entry.loadLowerBytes();
  const [node, { disk }] = [entry.node, entry.volume];
  return caller.change(disk, {
    call: "resize",
    path: pathOf(node),
    sizeBytes: size,
    newBlocks: () => 0,
    apply: () => disk.resize(node, size),
  });
}

function allocate(caller: Caller, descriptor: number, mode: number, offset: number, length: number): number | Waiting {
  const [file, end] = [caller.file(descriptor), offset + length];
  if (offset < 0 || length <= 0) return E.INVAL;
  if (!file.isWritable) return E.BADF;
  if (!(file instanceof DiskFile)) return file instanceof NamedFile ? E.NODEV : E.SPIPE;
  const [{ node }, { disk }] = [file, file.volume];
  const allocation = allocationOf(mode | 0, { start: offset, end });
  if (allocation === undefined) return E.OPNOTSUPP;
  if (end > fileBytesMax) return E.FBIG;
  return caller.change(disk, {
    call: "resize",
    path: pathOf(node),
    range: allocation,
    apply: () => disk.allocate(node, allocation),
  });
}

/** Makes the file or directory durable. */
export function sync(caller: Caller, file: OpenFile, isDataOnly = false, range?: Range): number | Waiting {
  const entry = diskEntryOf(file);
  if (entry === undefined) return file instanceof NamedFile && !(file instanceof Device) ? 0 : E.INVAL;
  const [{ disk }, handle] = [entry.volume, file instanceof DiskFile ? file.handle : undefined];
  if (file.flags & O.path) return E.BADF;
  return caller.change(disk, disk.syncOf(entry.node, { handle, isDataOnly, range }));
}

/** It makes nothing durable. A call that waits reports a failed sync, which the next fsync(2) then does not. */
function syncRange(caller: Caller, descriptor: number, offset: number, length: number, flags: number): number {
  const file = caller.file(descriptor);
  if (offset < 0 || length < 0 || flags & ~rangeFlags.all) return E.INVAL;
  if (!(file instanceof NamedFile) || file instanceof Device) return E.SPIPE;
  return file instanceof DiskFile && flags & rangeFlags.waits && file.handle.takeError() ? E.IO : 0;
}

function advise(caller: Caller, descriptor: number, offset: number, length: number, given: number): number {
  const file = caller.file(descriptor);
  if (!(file instanceof NamedFile)) return E.SPIPE;
  if (length < 0 || given >>> 0 > advice.last) return E.INVAL;
  if (file instanceof DiskFile && given >>> 0 === advice.dontNeed) {
    const reachesEnd = length === 0 || offset + length === file.node.content.size;
    file.evict({ start: offset, end: reachesEnd ? fileBytesMax : offset + length });
  }
  return 0;
}

function* syncFileSystem(caller: Caller, descriptor: number): Waiting {
  const { disk } = caller.machine;
  const file = caller.file(descriptor);
  const volume = diskEntryOf(file)?.volume;
  if (volume?.disk !== disk) return 0;
  const error = yield* syncAll(caller);
  const earlierError = volume.takeError(file);
  return error || earlierError;
}

/** Syncs each file in turn, so each can meet a fault. */
function* syncAll(caller: Caller): Waiting {
  const { disk } = caller.machine;
  const { root } = disk.tree;
  const nodes = root.lower === undefined ? [...root.entries.values()] : [root];
  let error = 0;
  for (const node of nodes) {
    if (node.type === "directory") for (const entry of node.entries.values()) nodes.push(entry);
    if (node.type !== "symlink") error = (yield* caller.change(disk, disk.syncOf(node))) || error;
  }
  return error;
}

function seek(caller: Caller, descriptor: number, offset: number, whence: number): number {
  const file = caller.file(descriptor);
  if (!(file instanceof NamedFile)) return E.SPIPE;
  if (file instanceof Device) return 0;
  const hasHoles = file instanceof DiskFile && !file.node.hasLowerBytes;
  if ((whence === seekData || whence === seekHole) && hasHoles) {
    file.volume.disk.looks.note({ at: "status", node: file.node });
    file.volume.copies.beforeUse(file.node, Math.max(0, offset), fileBytesMax);
    const found = file.node.content.seek(whence === seekData ? "data" : "hole", offset);
    file.position = found ?? file.position;
    return found ?? E.NXIO;
  }
  const size = whence === 0 ? 0 : file.status().size;
  if ((whence === seekData || whence === seekHole) && (offset < 0 || offset >= size)) return E.NXIO;
  const position = [offset, file.position + offset, size + offset, offset, size][whence];
  if (position === undefined || position < 0 || position > fileBytesMax) return E.INVAL;
  file.position = position;
  return position;
}

function list(caller: Caller, descriptor: number, at: number, room: number): number {
  const [file, { files }] = [caller.file(descriptor), caller.kernel];
  if (!(file instanceof NamedFile) || file.entry.type !== fileType.directory) return E.NOTDIR;
  if (file.flags & O.path) return E.BADF;
  if (file.status().links === 0) return E.NOENT;
  if (file.position === 0) file.listing = [".", "..", ...files.namesOf(file.entry)];
  const records: Buffer[] = [];
  let usedBytes = 0;
  for (const name of file.listing.slice(file.position)) {
    const entry = name === "." || name === ".." ? file.entry : files.childOf(file.entry, name);
    // A listing is no look at the sizes of the files.
    const status = entry instanceof DiskEntry ? { inode: entry.node.inode, mode: entry.type } : entry?.status();
    const text = cText(name);
    const length = status === undefined ? 0 : roundUp(19 + text.length, 8);
    if (usedBytes + length > room >>> 0)
      return usedBytes === 0 ? E.INVAL : caller.write(at, Buffer.concat(records)) || usedBytes;
    usedBytes += length;
    file.position += 1;
    if (status)
      records.push(
        padded(length, longs(status.inode, file.position), shorts(length), Buffer.of(status.mode >> 12), text),
      );
  }
  return caller.write(at, Buffer.concat(records)) || usedBytes;
}

/** The handlers, by the names of their calls. */
export const contentCalls: Calls = {
  lseek: (caller, descriptor, offset, whence) => seek(caller, descriptor, offset, whence | 0),
  getdents64: list,
  /** Its records have the type in their last byte, and not before the name. */
  getdents(caller, descriptor, at, room) {
    const count = list(caller, descriptor, at, room);
    const records = caller.read(at, Math.max(0, count));
    for (let rest = records; rest.length > 0; rest = rest.subarray(rest.readUInt16LE(16))) {
      const tail = rest.subarray(18, rest.readUInt16LE(16));
      Buffer.concat([tail.subarray(1), tail.subarray(0, 1)]).copy(tail);
    }
    return caller.write(at, records) || count;
  },
  ftruncate(caller, descriptor, size) {
    const file = caller.file(descriptor);
    return file.isWritable ? truncate(caller, diskEntryOf(file), size) : E.INVAL;
  },
  truncate(caller, pathAt, size) {
    const entry = caller.entry(here, caller.path(pathAt));
    if (entry.type !== fileType.file) return entry.type === fileType.directory ? E.ISDIR : E.INVAL;
    return entry.allows(rights.write, caller.credentials)
      ? truncate(caller, entry instanceof DiskEntry ? entry : undefined, size)
      : E.ACCES;
  },
  fallocate: allocate,
  fsync: (caller, descriptor) => sync(caller, caller.file(descriptor)),
  fdatasync: (caller, descriptor) => sync(caller, caller.file(descriptor), true),
  syncfs: syncFileSystem,
  *sync(caller) {
    yield* syncAll(caller);
    return 0;
  },
  sync_file_range: syncRange,
  fadvise64: advise,
  readahead(caller, descriptor) {
    const file = caller.file(descriptor);
    if (!file.isReadable) return E.BADF;
    return (file.status().mode & fileType.mask) === fileType.file ? 0 : E.INVAL;
  },
  memfd_create({ kernel, process }, _nameAt, flags) {
    const { memory } = kernel.files;
    if (flags & ~memoryFileFlags) return E.INVAL;
    const node = memory.disk.tree.newFile(0o777);
    return process.add(new DiskFile(new DiskEntry(memory, node), node, O.readWrite), flags & 1 ? O.closeOnExec : 0);
  },
};
