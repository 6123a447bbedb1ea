/*
 * The calls that read or set the attributes of files, and the working directory.
 * Source: stat(2), statx(2), access(2), chmod(2) and utimensat(2).
 */

import { assert } from "../../../../core/index.ts";
import type { TreeNode } from "../../../../scenarios/disk/file-tree.ts";
import { DiskEntry } from "../files/disk-files.ts";
import { type Entry, entryOfOpen, NamedFile, rights } from "../files/entry.ts";
import { fileType, guestUser } from "../files/open-file.ts";
import { type Caller, type Calls, here } from "../kernel/caller.ts";
import { nsPerSecond } from "../kernel/time.ts";
import { IN } from "../kernel/watches.ts";
import { cText, get64, ints, longs, padded, pageBytes, roundUp } from "../linux/bytes.ts";
import { E, Refusal } from "../linux/errors.ts";
import { type FileStatus, statusBytes } from "../linux/x86-64.ts";
import { atFlags } from "./names.ts";

/** 0x200 asks for the rights of the effective user, who is the real one here. */
const accessFlags = atFlags.noFollow | atFlags.emptyPath | 0x200;
const diskBytes = 2 ** 36;
const [ext4, nowNs, omittedNs] = [0xef53, 2 ** 30 - 1, 2 ** 30 - 2];

/** Also for a pipe or a socket. */
export function entryOfDescriptor(caller: Caller, descriptor: number): Entry {
  const file = caller.file(descriptor);
  return file instanceof NamedFile ? file.entry : entryOfOpen(file, "");
}

/** What a call with a directory, a path and flags means. */
function entryAt(caller: Caller, from: number, pathAt: number, flags = 0): Entry {
  const mayBeEmpty = flags & atFlags.emptyPath;
  const path = pathAt === 0 && mayBeEmpty ? "" : caller.path(pathAt);
  if (path !== "" || !mayBeEmpty) return caller.entry(from, path, !(flags & atFlags.noFollow));
  return (from | 0) === here ? caller.process.directory : entryOfDescriptor(caller, from);
}

function ownNode(entry: Entry): TreeNode {
  if (entry instanceof DiskEntry) return entry.node;
  throw new Refusal(E.PERM);
}

/** `struct statx`, with the basic fields. */
function extendedStatusBytes({
  device,
  inode,
  links,
  mode,
  owner,
  size,
  space,
  times: [accessed, modified, changed],
}: FileStatus): Buffer {
  const sizes = longs(inode, size, roundUp(space ?? size) / 512, 0);
  const times = [accessed, longs(0, 0), changed, modified];
  return padded(256, ints(0x7ff, pageBytes, 0, 0, links, owner, owner, mode), sizes, ...times, ints(0, 0, 0, device));
}

function fileSystemBytes(entry: Entry): Buffer {
  const freeBytes = Math.min(diskBytes / 2, entry instanceof DiskEntry ? entry.volume.disk.tree.freeBytes : diskBytes);
  const free = Math.floor(freeBytes / pageBytes);
  return padded(120, longs(ext4, pageBytes, diskBytes / pageBytes, free, free, 2 ** 22, 2 ** 21, 0, 255, pageBytes));
}

const access = (entry: Entry, wanted: number): number =>
  wanted & ~7 ? E.INVAL : entry.allows(wanted & 7) ? 0 : E.ACCES;

function readLink(caller: Caller, from: number, pathAt: number, at: number, room: number): number {
  const entry = entryAt(caller, from, pathAt, atFlags.noFollow | ((from | 0) === here ? 0 : atFlags.emptyPath));
  if (entry.type !== fileType.symlink || (room | 0) <= 0) return E.INVAL;
  assert(entry.target !== undefined, "a link has a target", entry.path);
  const bytes = Buffer.from(entry.target()).subarray(0, room | 0);
  return caller.write(at, bytes) || bytes.length;
}

/** As chmod(2). */
export function setMode({ kernel }: Caller, entry: Entry, mode: number): number {
  if (entry.type === fileType.symlink) return E.OPNOTSUPP;
  // A socket or a pipe without a name has a mode that nothing reads.
  if (entry.path === "") return 0;
  const node = ownNode(entry);
  const permissions = (node.permissions & fileType.mask) | (mode & 0o7777);
  if (entry instanceof DiskEntry && permissions !== node.permissions) entry.volume.disk.announce("chmod", entry.path);
  if (entry instanceof DiskEntry) entry.volume.disk.tree.changeAttributes(node, { permissions });
  kernel.watches.used(entry, IN.attributes);
  return 0;
}

function setOwner({ kernel }: Caller, entry: Entry, ...ids: readonly number[]): number {
  const given = ids.filter((id) => (id | 0) !== -1);
  if (entry.status().owner !== guestUser || given.some((id) => (id | 0) !== guestUser)) return E.PERM;
  if (entry instanceof DiskEntry) entry.volume.disk.tree.changeAttributes(entry.node, {});
  if (given.length > 0) kernel.watches.used(entry, IN.attributes);
  return 0;
}

/** @param unitNs 1,000 reads two of `timeval`, and a second reads a `struct utimbuf` */
function setTimes(caller: Caller, entry: Entry, at: number, unitNs: number): number {
  const node = ownNode(entry);
  const fieldBytes = unitNs === nsPerSecond ? 8 : 16;
  const fieldAt = (place: number): Buffer => (at === 0 ? longs(0, nowNs) : padded(16, caller.read(place, fieldBytes)));
  const given = Buffer.concat([fieldAt(at), fieldAt(at + fieldBytes)]);
  if (entry instanceof DiskEntry) {
    entry.volume.disk.announce("utime", entry.path);
    entry.volume.disk.tree.changeAttributes(node, {});
  }
  caller.kernel.watches.used(entry, IN.attributes);
  for (const [position, field] of (["givenAccessNs", "givenModifiedNs"] as const).entries()) {
    const rest = get64(given, 16 * position + 8);
    if (rest === nowNs) node[field] = BigInt(caller.machine.clock.wallUs) * 1_000n;
    else if (rest !== omittedNs)
      node[field] = given.readBigInt64LE(16 * position) * 1_000_000_000n + BigInt(rest * unitNs);
  }
  return 0;
}

function enter({ process }: Caller, entry: Entry): number {
  if (entry.type !== fileType.directory) return E.NOTDIR;
  if (!entry.allows(rights.execute)) return E.ACCES;
  process.directory = entry;
  return 0;
}

/** The handlers, by the names of their calls. */
export const attributeCalls: Calls = {
  newfstatat: (caller, from, pathAt, at, flags) =>
    caller.write(at, statusBytes(entryAt(caller, from, pathAt, flags).status())),
  stat: (caller, pathAt, at) => caller.write(at, statusBytes(entryAt(caller, here, pathAt).status())),
  lstat: (caller, pathAt, at) =>
    caller.write(at, statusBytes(entryAt(caller, here, pathAt, atFlags.noFollow).status())),
  fstat: (caller, descriptor, at) => caller.write(at, statusBytes(caller.file(descriptor).status())),
  statx: (caller, from, pathAt, flags, _fields, at) =>
    caller.write(at, extendedStatusBytes(entryAt(caller, from, pathAt, flags).status())),
  statfs: (caller, pathAt, at) => caller.write(at, fileSystemBytes(entryAt(caller, here, pathAt))),
  fstatfs: (caller, descriptor, at) => caller.write(at, fileSystemBytes(entryOfDescriptor(caller, descriptor))),
  access: (caller, pathAt, wanted) => access(entryAt(caller, here, pathAt), wanted),
  faccessat: (caller, from, pathAt, wanted) => access(entryAt(caller, from, pathAt), wanted),
  faccessat2: (caller, from, pathAt, wanted, flags) =>
    flags & ~accessFlags ? E.INVAL : access(entryAt(caller, from, pathAt, flags), wanted),
  readlinkat: readLink,
  readlink: (caller, pathAt, at, room) => readLink(caller, here, pathAt, at, room),
  chmod: (caller, pathAt, mode) => setMode(caller, entryAt(caller, here, pathAt), mode),
  fchmod: (caller, descriptor, mode) => setMode(caller, entryOfDescriptor(caller, descriptor), mode),
  fchmodat: (caller, from, pathAt, mode) => setMode(caller, entryAt(caller, from, pathAt), mode),
  fchmodat2: (caller, from, pathAt, mode, flags) => setMode(caller, entryAt(caller, from, pathAt, flags), mode),
  chown: (caller, pathAt, user, group) => setOwner(caller, entryAt(caller, here, pathAt), user, group),
  lchown: (caller, pathAt, user, group) =>
    setOwner(caller, entryAt(caller, here, pathAt, atFlags.noFollow), user, group),
  fchown: (caller, descriptor, user, group) => setOwner(caller, entryOfDescriptor(caller, descriptor), user, group),
  fchownat: (caller, from, pathAt, user, group, flags) =>
    setOwner(caller, entryAt(caller, from, pathAt, flags), user, group),
  utimensat: (caller, from, pathAt, at, flags) =>
    setTimes(caller, entryAt(caller, from, pathAt, pathAt === 0 ? atFlags.emptyPath : flags), at, 1),
  futimesat: (caller, from, pathAt, at) => setTimes(caller, entryAt(caller, from, pathAt), at, 1_000),
  utime: (caller, pathAt, at) => setTimes(caller, entryAt(caller, here, pathAt), at, nsPerSecond),
  utimes: (caller, pathAt, at) => setTimes(caller, entryAt(caller, here, pathAt), at, 1_000),
  chdir: (caller, pathAt) => enter(caller, entryAt(caller, here, pathAt)),
  fchdir: (caller, descriptor) => enter(caller, entryOfDescriptor(caller, descriptor)),
  getcwd(caller, at, room) {
    const { directory } = caller.process;
    const bytes = cText(directory.path);
    if (directory.status().links === 0) return E.NOENT;
    return bytes.length > room ? E.RANGE : caller.write(at, bytes) || bytes.length;
  },
  umask({ process }, mask) {
    const old = process.umask;
    process.umask = mask & 0o777;
    return old;
  },
};
