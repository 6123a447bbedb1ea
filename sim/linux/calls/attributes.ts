/*
 * The calls that read or set the attributes of files, and the working directory.
 * Source: stat(2), statx(2), access(2), chmod(2) and utimensat(2).
 */

import { assert } from "../../../core/index.ts";
import type { TreeNode } from "../../../scenarios/disk/file-tree.ts";
import { cText, get64, ints, longs, padded, pageBytes, roundUp } from "../bytes.ts";
import { DiskEntry, requireWritableMount } from "../files/disk-files.ts";
import { type Entry, entryOfOpen, NamedFile, rights } from "../files/entry.ts";
import { fileType } from "../files/open-file.ts";
import { terminalsPath } from "../files/terminal.ts";
import { type Caller, type Calls, here } from "../kernel/caller.ts";
import { nsPerSecond } from "../kernel/time.ts";
import { IN } from "../kernel/watches.ts";
import { actsAsOwner, asRealUser, can, isInGroup, maySetGroupBit, modeBit } from "../ptrace/credentials.ts";
import { E, lack, Refusal } from "../ptrace/errors.ts";
import { type FileStatus, statusBytes } from "../ptrace/file-status.ts";
import { givenId } from "./identity.ts";
import { atFlags } from "./names.ts";

/** AT_EACCESS. */
const asEffectiveUser = 0x200;
const accessFlags = atFlags.noFollow | atFlags.emptyPath | asEffectiveUser;
const diskBytes = 2 ** 36;
const [ext4, devpts, nowNs, omittedNs] = [0xef53, 0x1cd1, 2 ** 30 - 1, 2 ** 30 - 2];

/** Also for a pipe or a socket. */
export function entryOfDescriptor(caller: Caller, descriptor: number): Entry {
  const file = caller.file(descriptor);
  return file instanceof NamedFile ? file.entry : entryOfOpen(file, "");
}

/** What a call with a directory, a path and flags means. */
function entryAt(caller: Caller, from: number, pathAt: number, flags = 0, who = caller.credentials): Entry {
  const mayBeEmpty = flags & atFlags.emptyPath;
  const path = pathAt === 0 && mayBeEmpty ? "" : caller.path(pathAt);
  if (path !== "" || !mayBeEmpty) return caller.entry(from, path, !(flags & atFlags.noFollow), who);
  return (from | 0) === here ? caller.process.directory : entryOfDescriptor(caller, from);
}

function ownNode(entry: Entry): TreeNode {
  requireWritableMount(entry);
  if (entry instanceof DiskEntry) return entry.node;
  throw new Refusal(E.PERM);
}

/** Without a recorded owner, a pipe belongs to the caller, and a file of the machine to root. */
function statusOf({ credentials }: Caller, file: Pick<Entry, "status">): FileStatus {
  const status = file.status();
  if (status.owner !== undefined) return status;
  const isOwn = credentials.isOnlyUser || (status.mode & fileType.mask) === fileType.pipe;
  return { ...status, owner: isOwn ? credentials.user.file : 0, group: isOwn ? credentials.group.file : 0 };
}

/** `struct statx`, with the basic fields. */
function extendedStatusBytes({
  device,
  deviceNumber = 0,
  inode,
  links,
  mode,
  owner = 0,
  group = owner,
  size,
  space,
  times: [accessed, modified, changed],
}: FileStatus): Buffer {
  const sizes = longs(inode, size, roundUp(space ?? size) / 512, 0);
  const times = [accessed, longs(0, 0), changed, modified];
  return padded(
    256,
    ints(0x7ff, pageBytes, 0, 0, links, owner, group, mode),
    sizes,
    ...times,
    ints(deviceNumber >> 8, deviceNumber & 0xff, 0, device),
  );
}

function fileSystemBytes(entry: Entry): Buffer {
  const freeBytes = Math.min(diskBytes / 2, entry instanceof DiskEntry ? entry.volume.disk.tree.freeBytes : diskBytes);
  const free = Math.floor(freeBytes / pageBytes);
  // An older glibc opens no terminal without this type.
  const type = !(entry instanceof DiskEntry) && entry.path === terminalsPath ? devpts : ext4;
  return padded(120, longs(type, pageBytes, diskBytes / pageBytes, free, free, 2 ** 22, 2 ** 21, 0, 255, pageBytes));
}

function access(caller: Caller, from: number, pathAt: number, wanted: number, flags = 0): number {
  const who = flags & asEffectiveUser ? caller.credentials : asRealUser(caller.credentials);
  const entry = entryAt(caller, from, pathAt, flags, who);
  if (wanted & rights.write) requireWritableMount(entry);
  return wanted & ~7 ? E.INVAL : entry.allows(wanted & 7, who) ? 0 : E.ACCES;
}

function readLink(caller: Caller, from: number, pathAt: number, at: number, room: number): number {
  const entry = entryAt(caller, from, pathAt, atFlags.noFollow | ((from | 0) === here ? 0 : atFlags.emptyPath));
  if (entry.type !== fileType.symlink || (room | 0) <= 0) return E.INVAL;
  assert(entry.target !== undefined, "a link has a target", entry.path);
  const bytes = Buffer.from(entry.target()).subarray(0, room | 0);
  return caller.write(at, bytes) || bytes.length;
}

/** An entry point may prepare a log that is a link to /dev/stdout or /dev/null. Nothing reads those attributes. */
const ignoresChanges = ({ isContainer }: Caller["kernel"], { type, path }: Entry): boolean =>
  (isContainer || path.startsWith(terminalsPath)) && type === fileType.device;

/** As chmod(2). */
export function setMode({ kernel, credentials }: Caller, entry: Entry, mode: number): number {
  if (entry.type === fileType.symlink) return E.OPNOTSUPP;
  // A socket or a pipe without a name has a mode that nothing reads.
  if (entry.path === "" || ignoresChanges(kernel, entry)) return 0;
  const node = ownNode(entry);
  if (!actsAsOwner(credentials, node)) return E.PERM;
  const refused = maySetGroupBit(credentials, node.group) ? 0 : modeBit.setGroup;
  const permissions = (node.permissions & fileType.mask) | (mode & 0o7777 & ~refused);
  if (entry instanceof DiskEntry && permissions !== node.permissions) entry.volume.disk.announce("chmod", entry.path);
  if (entry instanceof DiskEntry) entry.volume.disk.tree.changeAttributes(node, { permissions });
  kernel.watches.used(entry, IN.attributes);
  return 0;
}

function setOwner(caller: Caller, entry: Entry, ...ids: readonly number[]): number {
  const [{ kernel, credentials }, old, given] = [caller, statusOf(caller, entry), ids.map(givenId)];
  const [owner = old.owner, group = old.group] = given;
  const staysOwn = old.owner === credentials.user.file && owner === old.owner;
  if (!(staysOwn && (group === old.group || isInGroup(credentials, group))) && !can(credentials, "chown"))
    return E.PERM;
  if (entry instanceof DiskEntry) {
    const [{ disk }, node] = [entry.volume, ownNode(entry)];
    // No program may begin to run as another user or group.
    const cleared = modeBit.setUser | (node.permissions & modeBit.groupExecutes ? modeBit.setGroup : 0);
    const permissions = node.type === "directory" ? node.permissions : node.permissions & ~cleared;
    if (owner !== old.owner || group !== old.group) disk.announce("chown", entry.path);
    disk.tree.changeAttributes(node, credentials.isOnlyUser ? {} : { owner, group, permissions });
  }
  if (given.some((id) => id !== undefined)) kernel.watches.used(entry, IN.attributes);
  return 0;
}

/** @param unitNs 1,000 reads two of `timeval`, and a second reads a `struct utimbuf` */
function setTimes(caller: Caller, entry: Entry, at: number, unitNs: number): number {
  if (ignoresChanges(caller.kernel, entry)) return 0;
  const node = ownNode(entry);
  const fieldBytes = unitNs === nsPerSecond ? 8 : 16;
  const fieldAt = (place: number): Buffer => (at === 0 ? longs(0, nowNs) : padded(16, caller.read(place, fieldBytes)));
  const given = Buffer.concat([fieldAt(at), fieldAt(at + fieldBytes)]);
  if (!actsAsOwner(caller.credentials, node)) {
    if (get64(given, 8) !== nowNs || get64(given, 24) !== nowNs) return E.PERM;
    if (!entry.allows(rights.write, caller.credentials)) return E.ACCES;
  }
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

function enter({ process, credentials }: Caller, entry: Entry): number {
  if (entry.type !== fileType.directory) return E.NOTDIR;
  if (!entry.allows(rights.execute, credentials)) return E.ACCES;
  process.directory = entry;
  return 0;
}

/** The handlers, by the names of their calls. */
export const attributeCalls: Calls = {
  newfstatat: (caller, from, pathAt, at, flags) =>
    caller.write(at, statusBytes(statusOf(caller, entryAt(caller, from, pathAt, flags)))),
  stat: (caller, pathAt, at) => caller.write(at, statusBytes(statusOf(caller, entryAt(caller, here, pathAt)))),
  lstat: (caller, pathAt, at) =>
    caller.write(at, statusBytes(statusOf(caller, entryAt(caller, here, pathAt, atFlags.noFollow)))),
  fstat: (caller, descriptor, at) => caller.write(at, statusBytes(statusOf(caller, caller.file(descriptor)))),
  statx: (caller, from, pathAt, flags, _fields, at) =>
    caller.write(at, extendedStatusBytes(statusOf(caller, entryAt(caller, from, pathAt, flags)))),
  statfs: (caller, pathAt, at) => caller.write(at, fileSystemBytes(entryAt(caller, here, pathAt))),
  fstatfs: (caller, descriptor, at) => caller.write(at, fileSystemBytes(entryOfDescriptor(caller, descriptor))),
  access: (caller, pathAt, wanted) => access(caller, here, pathAt, wanted),
  faccessat: (caller, from, pathAt, wanted) => access(caller, from, pathAt, wanted),
  faccessat2: (caller, from, pathAt, wanted, flags) =>
    flags & ~accessFlags ? E.INVAL : access(caller, from, pathAt, wanted, flags),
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
  // Entry points change their user with `chroot --userspec=USER /`.
  chroot(caller, pathAt) {
    if (!can(caller.credentials, "sysChroot")) return E.PERM;
    const { type, path } = entryAt(caller, here, pathAt);
    return type !== fileType.directory ? E.NOTDIR : path === "/" ? 0 : lack(`chroot to ${path}`);
  },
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
