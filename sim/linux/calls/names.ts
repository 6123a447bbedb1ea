/*
 * The calls that open, create, move and remove the names of files. Only the guest's own disk and memory can change.
 * Source: open(2), mkdir(2), link(2), rename(2) and unlink(2).
 */

import { type FileTree, type Place, pathOf, type TreeNode } from "../../../scenarios/disk/file-tree.ts";
import { DiskEntry, DiskFile, requireWritableMount, type Volume } from "../files/disk-files.ts";
import { type Entry, NamedFile, rights } from "../files/entry.ts";
import type { Found } from "../files/file-system.ts";
import { fileType, O, type OpenFile } from "../files/open-file.ts";
import { PipeEnd } from "../files/pipes.ts";
import { type Caller, type Calls, here, type Waiting } from "../kernel/caller.ts";
import { IN } from "../kernel/watches.ts";
import { actsAsOwner, type Credentials, maySetGroupBit, modeBit } from "../ptrace/credentials.ts";
import { E, Refusal, resultOf } from "../ptrace/errors.ts";

/** The flags of the calls whose names end with "at". */
export const atFlags = { noFollow: 0x100, removeDirectory: 0x200, follow: 0x400, emptyPath: 0x1000 } as const;
const [noReplace, exchanges] = [1, 2];

/** The place of a name that the guest may add or remove. @throws Refusal */
function placeOf({ credentials, kernel }: Caller, found: Found): Place & { readonly volume: Volume } {
  const { directory, name, entry } = found;
  const isOwn = entry === undefined || entry instanceof DiskEntry;
  if (!(directory instanceof DiskEntry) || directory.node.type !== "directory" || !isOwn) throw new Refusal(E.ROFS);
  if (directory.node.links === 0) throw new Refusal(E.NOENT);
  requireWritableMount(directory);
  if (!directory.allows(rights.write, credentials)) throw new Refusal(E.ACCES);
  const isGuarded = entry instanceof DiskEntry && directory.node.permissions & modeBit.sticky;
  if (isGuarded && ![entry.node, directory.node].some((it) => actsAsOwner(credentials, it))) throw new Refusal(E.PERM);
  if (kernel.files.isBusy(found)) throw new Refusal(E.BUSY);
  return { volume: directory.volume, directory: directory.node, name };
}

/** A directory with the setgid bit passes its group to a new node, and that bit to a new directory. */
function setFirstOwner(who: Credentials, node: TreeNode, { directory }: Place): void {
  if (who.isOnlyUser) return;
  const inherited = directory.permissions & modeBit.setGroup;
  node.owner = who.user.file;
  node.group = inherited ? directory.group : who.group.file;
  if (node.type === "directory") node.permissions |= inherited;
  else if (!maySetGroupBit(who, node.group)) node.permissions &= ~modeBit.setGroup;
}

/** Gives a node the name that was not found. @throws Refusal */
export function create(caller: Caller, found: Found, nodeOf: (tree: FileTree) => TreeNode): DiskEntry {
  if (found.entry !== undefined) throw new Refusal(E.EXIST);
  const { volume, ...place } = placeOf(caller, found);
  const { disk } = volume;
  const node = nodeOf(disk.tree);
  if (node.links === 0 && !volume.linkable.has(node)) setFirstOwner(caller.credentials, node, place);
  if (found.wantsDirectory && node.type !== "directory") throw new Refusal(E.NOENT);
  caller.kernel.beforeEffect();
  const error = disk.changeAtOnce({ call: "create", path: pathOf({ place }), apply: () => disk.tree.add(place, node) });
  if (error !== 0) throw new Refusal(resultOf(error));
  caller.kernel.watches.created(place, node);
  return new DiskEntry(volume, node);
}

const permissionsOf = ({ process }: Caller, mode: number): number => mode & 0o7777 & ~process.umask;

function* openAt(caller: Caller, from: number, pathAt: number, flags: number, mode: number): Waiting {
  const path = caller.path(pathAt);
  const mustCreate = flags & O.create && flags & O.exclusive;
  const follows = path.endsWith("/") || !(mustCreate || flags & O.noFollow);
  const found = caller.kernel.files.lookUp(caller.startOf(from, path), path, follows, caller.credentials);
  const { entry } = found;
  if (flags & O.temporary) return openUnnamed(caller, found, flags, mode);
  if (entry === undefined && !(flags & O.create)) return E.NOENT;
  if (flags & O.create && found.wantsDirectory) return E.ISDIR;
  const refusal = entry === undefined ? 0 : mustCreate ? E.EXIST : refusalOf(entry, flags, caller.credentials);
  if (refusal !== 0) return refusal;
  const opened = entry ?? create(caller, found, (tree) => tree.newFile(permissionsOf(caller, mode)));
  const file = opened.open(flags);
  if (typeof file === "number") return file;
  const error = flags & O.truncate ? truncate(caller, file) : 0;
  if (error !== 0) {
    file.drop();
    return error;
  }
  const descriptor = caller.process.add(file, flags);
  if (!(flags & O.path) && file.references === 1) {
    const { watches } = caller.kernel;
    watches.used(opened, IN.open);
    if (flags & O.truncate && entry?.type === fileType.file) watches.used(opened, IN.modify);
    file.afterClose(() => watches.used(opened, file.isWritable ? IN.closeWritable : IN.closeOther));
  }
  if (!(file instanceof PipeEnd) || !(entry instanceof DiskEntry) || flags & O.nonBlocking) return descriptor;
  const result = yield* awaitOtherEnd(caller, file);
  if (result !== 0) caller.process.descriptors.close(descriptor);
  return result || descriptor;
}

/** As O_TMPFILE. Reports call the file "#unnamed" until it gets a name. */
function openUnnamed(caller: Caller, { entry }: Found, flags: number, mode: number): number {
  if ((flags & (O.directory | O.create)) !== O.directory || (flags & O.access) === O.readOnly) return E.INVAL;
  if (entry?.type !== fileType.directory) return entry === undefined ? E.NOENT : E.NOTDIR;
  const { volume, ...place } = placeOf(caller, {
    directory: entry,
    name: "#unnamed",
    entry: undefined,
    wantsDirectory: false,
  });
  caller.kernel.beforeEffect();
  const error = volume.disk.changeAtOnce({ call: "create", path: pathOf({ place }), apply: () => undefined });
  if (error !== 0) return resultOf(error);
  const node = volume.disk.tree.newUnnamedFile(permissionsOf(caller, mode));
  node.place = place;
  setFirstOwner(caller.credentials, node, place);
  if (!(flags & O.exclusive)) volume.linkable.add(node);
  return caller.process.add(volume.opened(new DiskFile(new DiskEntry(volume, node), node, flags)), flags);
}

/** Returns 0 if an existing entry may be opened like that. */
function refusalOf(entry: Entry, flags: number, who: Credentials): number {
  const { type } = entry;
  const changes = (flags & O.access) !== O.readOnly || (flags & O.truncate) !== 0;
  if (flags & O.directory && type !== fileType.directory) return E.NOTDIR;
  if (flags & O.path) return 0;
  if (type === fileType.symlink) return E.LOOP;
  if (type === fileType.directory && (changes || flags & O.create)) return E.ISDIR;
  if (changes && type === fileType.file) requireWritableMount(entry);
  const wanted = (changes ? rights.write : 0) | ((flags & O.access) === O.writeOnly ? 0 : rights.read);
  return entry.allows(wanted, who) ? 0 : E.ACCES;
}

function truncate(caller: Caller, file: OpenFile): number {
  if (!(file instanceof DiskFile) || file.node.content.size === 0) return 0;
  const { node, volume } = file;
  caller.kernel.beforeEffect();
  return resultOf(
    volume.disk.changeAtOnce({
      call: "resize",
      path: pathOf(node),
      sizeBytes: 0,
      newBlocks: () => 0,
      apply: () => volume.disk.resize(node, 0),
    }),
  );
}

/** The other end of a FIFO may be closed again before this thread runs. */
function awaitOtherEnd(caller: Caller, { pipe, isReadable }: PipeEnd): Waiting {
  const other = isReadable ? "writing" : "reading";
  const before = pipe.opened[other];
  const hasCome = (): boolean => (isReadable ? pipe.hasWriter : pipe.hasReader) || pipe.opened[other] > before;
  return caller.until<number>(() => (hasCome() ? 0 : E.AGAIN), { on: [pipe], onSignal: E.RESTART });
}

const created = (caller: Caller, from: number, pathAt: number, nodeOf: (tree: FileTree) => TreeNode): number => {
  create(caller, caller.lookUp(from, pathAt), nodeOf);
  return 0;
};

const makeDirectory = (caller: Caller, from: number, pathAt: number, mode: number): number =>
  created(caller, from, pathAt, (tree) => tree.newDirectory(permissionsOf(caller, mode)));

function makeNode(caller: Caller, from: number, pathAt: number, mode: number): number {
  const type = mode & fileType.mask;
  if (![0, fileType.file, fileType.pipe, fileType.socket].includes(type)) return E.PERM;
  return created(caller, from, pathAt, (tree) =>
    tree.newFile((type === fileType.file ? 0 : type) | permissionsOf(caller, mode)),
  );
}

function makeSymlink(caller: Caller, targetAt: number, from: number, pathAt: number): number {
  const target = caller.path(targetAt);
  return target === "" ? E.NOENT : created(caller, from, pathAt, (tree) => tree.newSymlink(target));
}

const crossesMounts = (from: Entry, to: Entry): boolean =>
  from instanceof DiskEntry &&
  to instanceof DiskEntry &&
  from.volume === to.volume &&
  from.mountPoint !== to.mountPoint;

function link(caller: Caller, from: number, pathAt: number, to: number, newPathAt: number, flags: number): number {
  const path = caller.path(pathAt);
  const file = path === "" && flags & atFlags.emptyPath ? caller.file(from) : undefined;
  const entry = file instanceof NamedFile ? file.entry : caller.entry(from, path, (flags & atFlags.follow) !== 0);
  const found = caller.lookUp(to, newPathAt);
  if (found.entry !== undefined) return E.EXIST;
  if (!(entry instanceof DiskEntry) || entry.volume !== placeOf(caller, found).volume) return E.XDEV;
  if (crossesMounts(entry, found.directory)) return E.XDEV;
  if (entry.type === fileType.directory) return E.PERM;
  const { node, volume } = entry;
  if (node.links === 0 && !volume.linkable.has(node)) return E.NOENT;
  if (volume.disk.refusesMove?.({ call: "create", from: entry.path, path: pathOf({ place: placeOf(caller, found) }) }))
    return E.XDEV;
  create(caller, found, () => node);
  volume.linkable.delete(node);
  return 0;
}

/** Only an empty directory can be removed or replaced, so the result of the call shows whether it has entries. */
function noteEmptiness({ entry }: Found): void {
  if (entry instanceof DiskEntry && entry.node.type === "directory")
    entry.volume.disk.looks.note({ at: "listing", node: entry.node });
}

function remove(caller: Caller, from: number, pathAt: number, flags: number): number | Waiting {
  const found = caller.lookUp(from, pathAt);
  const wantsDirectory = (flags & atFlags.removeDirectory) !== 0;
  if (found.entry === undefined) return E.NOENT;
  if (wantsDirectory !== (found.entry.type === fileType.directory)) return wantsDirectory ? E.NOTDIR : E.ISDIR;
  if (found.name === "") return caller.lastPath?.endsWith("..") ? E.NOTEMPTY : E.INVAL;
  const { volume, ...place } = placeOf(caller, found);
  noteEmptiness(found);
  return caller.change(volume.disk, {
    call: "remove",
    path: pathOf({ place }),
    apply() {
      const [node, error] = [volume.disk.tree.childOf(place), volume.disk.tree.remove(place)];
      if (node !== undefined && error === undefined) caller.kernel.watches.removed(place, node);
      return error;
    },
  });
}

function rename(
  caller: Caller,
  fromDirectory: number,
  fromAt: number,
  toDirectory: number,
  toAt: number,
  flags: number,
): number | Waiting {
  const [source, target] = [caller.lookUp(fromDirectory, fromAt), caller.lookUp(toDirectory, toAt)];
  if (![0, noReplace, exchanges].includes(flags | 0))
    return caller.kernel.refusals.refuseForFile(`renameat2 with the flags ${flags | 0}`, E.INVAL);
  if (source.entry === undefined) return E.NOENT;
  if (source.name === "" || target.name === "") return E.BUSY;
  if (target.wantsDirectory && source.entry.type !== fileType.directory) return E.NOTDIR;
  if (flags & noReplace && target.entry !== undefined) return E.EXIST;
  if (crossesMounts(source.directory, target.directory)) return E.XDEV;
  const [{ volume, ...from }, { volume: other, ...to }] = [placeOf(caller, source), placeOf(caller, target)];
  const move = { call: "rename", path: pathOf({ place: to }), from: pathOf({ place: from }) } as const;
  if (volume !== other || volume.disk.refusesMove?.(move)) return E.XDEV;
  noteEmptiness(target);
  return caller.change(volume.disk, {
    ...move,
    apply() {
      const [{ tree }, { watches }] = [volume.disk, caller.kernel];
      const [node, replaced] = [tree.childOf(from), tree.childOf(to)];
      const error = flags & exchanges ? tree.exchange({ from, to }) : tree.rename({ from, to });
      if (error !== undefined || node === undefined || node === replaced) return error;
      watches.moved({ from, to }, node, flags & exchanges ? undefined : replaced);
      if (flags & exchanges && replaced !== undefined) watches.moved({ from: to, to: from }, replaced);
      return undefined;
    },
  });
}

/** The handlers, by the names of their calls. */
export const nameCalls: Calls = {
  openat: openAt,
  open: (caller, pathAt, flags, mode) => openAt(caller, here, pathAt, flags, mode),
  creat: (caller, pathAt, mode) => openAt(caller, here, pathAt, O.create | O.writeOnly | O.truncate, mode),
  mkdirat: makeDirectory,
  mkdir: (caller, pathAt, mode) => makeDirectory(caller, here, pathAt, mode),
  mknodat: makeNode,
  mknod: (caller, pathAt, mode) => makeNode(caller, here, pathAt, mode),
  symlinkat: makeSymlink,
  symlink: (caller, targetAt, pathAt) => makeSymlink(caller, targetAt, here, pathAt),
  linkat: link,
  link: (caller, pathAt, newPathAt) => link(caller, here, pathAt, here, newPathAt, 0),
  unlinkat: remove,
  unlink: (caller, pathAt) => remove(caller, here, pathAt, 0),
  rmdir: (caller, pathAt) => remove(caller, here, pathAt, atFlags.removeDirectory),
  renameat2: rename,
  renameat: (caller, from, fromAt, to, toAt) => rename(caller, from, fromAt, to, toAt, 0),
  rename: (caller, fromAt, toAt) => rename(caller, here, fromAt, here, toAt, 0),
};
