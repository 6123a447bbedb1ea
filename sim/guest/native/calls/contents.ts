/*
 * The calls for the size, the position and the durability of an open file, and for listing a directory.
 * Source: lseek(2), truncate(2), fallocate(2), fsync(2) and getdents(2).
 */
import type { PageRange } from "../../../../scenarios/disk/file-content.ts";
import { pathOf } from "../../../../scenarios/disk/file-tree.ts";
import { DiskEntry, DiskFile, diskEntryOf } from "../files/disk-files.ts";
import { Device, NamedFile, rights } from "../files/entry.ts";
import { fileType, O, type OpenFile } from "../files/open-file.ts";
import { type Caller, type Calls, each, here, type Waiting } from "../kernel/caller.ts";
import { cText, longs, padded, roundUp, shorts } from "../linux/bytes.ts";
import { E, lack } from "../linux/errors.ts";
import { fileBytesMax } from "./transfers.ts";

const [seekData, seekHole] = [3, 4];
const keepsSize = 1;

/** @param sizeThen the size when the call takes effect */
function resize(caller: Caller, { node, volume: { disk } }: DiskFile, sizeThen: () => number): number | Waiting {
  if (sizeThen() > fileBytesMax) return E.FBIG;
  return caller.change(disk, { call: "resize", path: pathOf(node), apply: () => disk.resize(node, sizeThen()) });
}

const truncate = (caller: Caller, file: OpenFile | number, size: number): number | Waiting =>
  file instanceof DiskFile && file.isWritable && size >= 0 ? resize(caller, file, () => size) : E.INVAL;

/** Space after the end of a file is only checked. The disk does not reserve it. */
function allocate(caller: Caller, descriptor: number, mode: number, offset: number, length: number): number | Waiting {
  const [file, end] = [caller.file(descriptor), offset + length];
  if (offset < 0 || length <= 0) return E.INVAL;
  if (!file.isWritable) return E.BADF;
  if (!(file instanceof DiskFile)) return file instanceof NamedFile ? E.NODEV : E.SPIPE;
  // Some file systems of Linux cannot punch holes either.
  if (mode & ~keepsSize) return E.OPNOTSUPP;
  const { content } = file.node;
  if (end <= content.size) return 0;
  if (mode & keepsSize) return end - content.size > file.volume.disk.tree.freeBytes ? E.NOSPC : 0;
  return resize(caller, file, () => Math.max(end, content.size));
}

/** Makes the file or directory durable. */
export function sync(caller: Caller, file: OpenFile, isDataOnly = false, range?: PageRange): number | Waiting {
  const entry = diskEntryOf(file);
  if (entry !== undefined)
    return caller.change(entry.volume.disk, entry.volume.disk.syncOf(entry.node, isDataOnly, range));
  return file instanceof NamedFile && !(file instanceof Device) ? 0 : E.INVAL;
}

/** Syncs each file in turn, so each can meet a fault. */
function* syncAll(caller: Caller): Waiting {
  const { disk } = caller.machine;
  const nodes = [...disk.tree.root.entries.values()];
  let error = 0;
  for (const node of nodes) {
    if (node.type === "directory") nodes.push(...node.entries.values());
    if (node.type !== "symlink") error = (yield* caller.change(disk, disk.syncOf(node))) || error;
  }
  return error;
}

function seek(caller: Caller, descriptor: number, offset: number, whence: number): number {
  const file = caller.file(descriptor);
  if (!(file instanceof NamedFile)) return E.SPIPE;
  if (file instanceof Device) return 0;
  const { size } = file.status();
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
    const status = (name === "." || name === ".." ? file.entry : files.childOf(file.entry, name))?.status();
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
  ftruncate: (caller, descriptor, size) => truncate(caller, caller.file(descriptor), size),
  truncate(caller, pathAt, size) {
    const entry = caller.entry(here, caller.path(pathAt));
    if (entry.type !== fileType.file) return entry.type === fileType.directory ? E.ISDIR : E.INVAL;
    return entry.allows(rights.write) ? truncate(caller, entry.open(O.writeOnly), size) : E.ACCES;
  },
  fallocate: allocate,
  fsync: (caller, descriptor) => sync(caller, caller.file(descriptor)),
  fdatasync: (caller, descriptor) => sync(caller, caller.file(descriptor), true),
  syncfs: syncAll,
  *sync(caller) {
    yield* syncAll(caller);
    return 0;
  },
  // These promise nothing about a power loss.
  ...each("fadvise64 readahead sync_file_range", (caller, descriptor) =>
    caller.file(descriptor) instanceof NamedFile ? 0 : E.SPIPE,
  ),
  memfd_create({ kernel, process }, _nameAt, flags) {
    const { memory } = kernel.files;
    if (flags & ~3) lack("memfd_create with huge pages");
    const node = memory.disk.tree.newFile(0o777);
    return process.add(new DiskFile(new DiskEntry(memory, node), node, O.readWrite), flags & 1 ? O.closeOnExec : 0);
  },
};
