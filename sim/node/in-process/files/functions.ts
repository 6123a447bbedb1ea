/*
 * The functions of Node's native module for files, made of system calls. Source: how lib/fs.js and
 * lib/internal/fs/promises.js of Node call them.
 */

import { constants } from "node:fs";
import { posix } from "node:path";
import type { TreeNode } from "../../../../scenarios/disk/file-tree.ts";
import { sizeOf } from "../../../machine/descriptors.ts";
import { errno } from "../../../machine/errno.ts";
import { may } from "../../../machine/lookup.ts";
import { nativeFiles } from "../../internals/files.ts";
import type { ScriptProcess } from "../loop/process.ts";
import { check, Failure, type FileCalls, type Steps } from "./file-calls.ts";

/** One native function. */
export interface FileFunction {
  /** The name in its errors. */
  readonly syscall: string;
  /** So many of its first arguments are paths. It gets them as strings. */
  readonly paths: number;
  /** Returns its result, or the steps that lead to it. */
  readonly run: (...given: never[]) => unknown;
}

/** Returns the native half of a `FileHandle`. */
type HandleOf = (fd: number) => object;
type Encoding = BufferEncoding | "buffer" | null | undefined;
type Position = number | bigint | null | undefined;

const { O_RDONLY, O_RDWR, O_WRONLY, O_CREAT, O_EXCL, O_TRUNC } = constants;
/** The bits of `st_mode`, and the numbers of libuv for the entries of a directory. */
const kinds = {
  file: { mode: constants.S_IFREG, entry: 1 },
  directory: { mode: constants.S_IFDIR, entry: 2 },
  symlink: { mode: constants.S_IFLNK, entry: 3 },
} as const;
/** The owner of all files, and the user of all processes. */
export const userId = 1_000;

const row = (syscall: string, paths: number, run: FileFunction["run"]): FileFunction => ({ syscall, paths, run });
const offsetOf = (position: Position): number | undefined =>
  Number(position ?? -1) >= 0 ? Number(position) : undefined;
const bytesOf = (view: ArrayBufferView): Uint8Array => new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
const encoded = (name: string, encoding: Encoding): string | Buffer =>
  encoding === "buffer" ? Buffer.from(name) : Buffer.from(name).toString(encoding ?? "utf8");

/** By the names that Node calls. */
export const fileFunctionsOf = (
  calls: FileCalls,
  owner: ScriptProcess,
  handleOf: HandleOf,
): Record<string, FileFunction> => ({
  openFileHandle: row("open", 1, function* (path: string, flags: number, mode: number) {
    return handleOf(yield* calls.open(path, flags, mode));
  }),
  ...contentFunctionsOf(calls),
  ...nameFunctionsOf(calls, owner, handleOf),
  ...attributeFunctionsOf(calls, owner),
});

function contentFunctionsOf(calls: FileCalls): Record<string, FileFunction> {
  function* readAll(file: string | number, flags: number): Steps<Buffer> {
    const fd = typeof file === "number" ? file : yield* calls.open(file, flags, 0o666);
    try {
      const open = calls.opened(fd);
      const bytes = Buffer.alloc(open.type === "file" ? sizeOf(open.node) : 0);
      return bytes.subarray(0, calls.read(fd, bytes));
    } catch (thrown) {
      throw inCall("read", thrown);
    } finally {
      if (fd !== file) calls.close(fd);
    }
  }
  function* writeAll(file: string | number, data: string | Uint8Array, flags: number, mode: number): Steps {
    const fd = typeof file === "number" ? file : yield* calls.open(file, flags, mode);
    try {
      for (let rest = Buffer.from(data); rest.length > 0;) rest = rest.subarray(yield* calls.write(fd, rest));
    } catch (thrown) {
      throw inCall("write", thrown);
    } finally {
      if (fd !== file) calls.close(fd);
    }
  }
  return {
    open: row("open", 1, (path: string, flags: number, mode: number) => calls.open(path, flags, mode)),
    close: row("close", 0, (fd: number) => calls.close(fd)),
    read: row("read", 0, (fd: number, target: ArrayBufferView, at: number, length: number, position: Position) =>
      calls.read(fd, bytesOf(target).subarray(at, at + length), offsetOf(position)),
    ),
    readBuffers: row("read", 0, (fd: number, targets: ArrayBufferView[], position: Position) => {
      const start = offsetOf(position);
      return targets.reduce(
        (sum, it) => sum + calls.read(fd, bytesOf(it), start === undefined ? start : start + sum),
        0,
      );
    }),
    readFileUtf8: row("open", 1, function* (file: string | number, flags: number) {
      return (yield* readAll(file, flags)).toString();
    }),
    writeBuffer: row(
      "write",
      0,
      (fd: number, data: ArrayBufferView, at?: number, length?: number, position?: Position) =>
        calls.write(
          fd,
          bytesOf(data)
            .subarray(at)
            .subarray(0, length ?? undefined),
          offsetOf(position),
        ),
    ),
    writeBuffers: row("write", 0, (fd: number, parts: ArrayBufferView[], position: Position) =>
      calls.write(fd, Buffer.concat(parts.map(bytesOf)), offsetOf(position)),
    ),
    writeString: row("write", 0, (fd: number, text: string, position: Position, encoding: string) =>
      calls.write(fd, Buffer.from(text, Buffer.isEncoding(encoding) ? encoding : "utf8"), offsetOf(position)),
    ),
    writeFileUtf8: row("open", 1, writeAll),
    // The descriptor -1 says that the job has read all of the file.
    ReadFileJob: row("open", 1, function* (path: string, flags: number) {
      const bytes = yield* readAll(path, flags);
      return [bytes, -1, bytes.length];
    }),
    WriteFileJob: row("open", 1, (path: string, flags: number, mode: number, data: ArrayBufferView) =>
      writeAll(path, bytesOf(data), flags, mode),
    ),
    copyFile: row("copyfile", 2, function* (from: string, to: string, mode: number) {
      const flags = O_WRONLY | O_CREAT | O_TRUNC | (mode & constants.COPYFILE_EXCL ? O_EXCL : 0);
      yield* writeAll(to, yield* readAll(from, O_RDONLY), flags, calls.nodeAt(from).permissions | 0o200);
    }),
    ftruncate: row("ftruncate", 0, (fd: number, sizeBytes: number) => calls.truncate(fd, sizeBytes)),
    fsync: row("fsync", 0, (fd: number) => calls.sync(fd, false)),
    fdatasync: row("fdatasync", 0, (fd: number) => calls.sync(fd, true)),
  };
}

/** The failure of a later system call of a function. Its error names that call, and no path. */
export class LaterFailure extends Failure {
  syscall = "";
}

const inCall = (syscall: string, thrown: unknown): unknown =>
  thrown instanceof Failure ? Object.assign(new LaterFailure(thrown.error), { syscall }) : thrown;

/** Returns undefined if the call fails. */
function unlessFailing<Result>(call: () => Result): Result | undefined {
  try {
    return call();
  } catch (thrown) {
    if (thrown instanceof Failure) return undefined;
    throw thrown;
  }
}

function nameFunctionsOf(
  calls: FileCalls,
  { machine, launch }: ScriptProcess,
  handleOf: HandleOf,
): Record<string, FileFunction> {
  const random = launch.random.fork("mkdtemp");
  const temporaryName = (prefix: string): string =>
    prefix.replace(/X{6}$/, "") + Array.from({ length: 6 }, () => random.below(36).toString(36)).join("");
  const typeAt = (path: string) => unlessFailing(() => calls.nodeAt(path).type);
  /** Returns the first directory that it has created. */
  function* makeAll(path: string, mode: number): Steps<string | undefined> {
    calls.checkNewFolders(path);
    const first = typeAt(posix.dirname(path)) ? undefined : yield* makeAll(posix.dirname(path), mode);
    try {
      yield* calls.makeDirectory(path, mode);
      return first ?? path;
    } catch (thrown) {
      if (thrown instanceof Failure && typeAt(path) === "directory") return first;
      throw thrown;
    }
  }
  function* removeAll(path: string): Steps {
    if (unlessFailing(() => calls.nodeAt(path, { follows: false })) === undefined) return;
    const node = calls.nodeAt(path, { follows: false, changes: true });
    if (node.type === "directory") for (const name of [...node.entries.keys()]) yield* removeAll(`${path}/${name}`);
    yield* calls.remove(path, node.type === "directory");
  }
  // libuv sorts the names.
  function list(path: string): readonly (readonly [string, TreeNode])[] {
    const node = calls.nodeAt(path);
    if (node.type !== "directory") throw new Failure(errno.ENOTDIR);
    check(may("read", node) ? 0 : errno.EACCES);
    return [...node.entries].sort(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
  }
  /** Lists one level after the other, and follows symbolic links. */
  function listAll(root: string, encoding: Encoding, withTypes: boolean): unknown {
    const folders = [""];
    const lists: ReturnType<typeof list>[] = [];
    const paths: string[] = [];
    // The loop also visits the folders that it adds.
    for (const folder of folders) {
      const entries = list(folder === "" ? root : `${root}/${folder}`);
      lists.push(entries);
      for (const [name] of entries) {
        const path = posix.join(folder, name);
        paths.push(path);
        if (typeAt(`${root}/${path}`) === "directory") folders.push(path);
      }
    }
    const all = (names: readonly string[]) => names.map((name) => encoded(name, encoding));
    if (!withTypes) return all(paths);
    const entries = lists.flat();
    const types = entries.map(([, { type }]) => kinds[type].entry);
    return [all(entries.map(([name]) => name)), types, lists.map(({ length }) => length), all(folders)];
  }
  return {
    mkdir: row("mkdir", 1, (path: string, mode: number, isRecursive: boolean) =>
      isRecursive ? makeAll(path, mode) : calls.makeDirectory(path, mode),
    ),
    mkdtemp: row("mkdtemp", 1, function* (prefix: string, encoding: Encoding) {
      const path = temporaryName(prefix);
      yield* calls.makeDirectory(path, 0o700);
      return encoded(path, encoding);
    }),
    mkstemp: row("mkstemp", 1, function* (prefix: string, encoding: Encoding, request: unknown) {
      const path = temporaryName(prefix);
      const fd = yield* calls.open(path, O_RDWR | O_CREAT | O_EXCL, 0o600);
      return [encoded(path, encoding), request === nativeFiles().kUsePromises ? handleOf(fd) : fd];
    }),
    rename: row("rename", 2, (from: string, to: string) => calls.rename(from, to)),
    unlink: row("unlink", 1, (path: string) => calls.remove(path, false)),
    rmdir: row("rmdir", 1, (path: string) => calls.remove(path, true)),
    rmSync: row("rm", 1, removeAll),
    link: row("link", 2, (from: string, to: string) => {
      const node = calls.nodeAt(from, { follows: false, changes: true });
      check(node.type === "directory" ? errno.EPERM : 0);
      return calls.link(to, node);
    }),
    symlink: row("symlink", 2, (target: string, path: string) =>
      calls.link(path, machine.disk.tree.newSymlink(target)),
    ),
    readlink: row("readlink", 1, (path: string, encoding: Encoding) => {
      const node = calls.nodeAt(path, { follows: false });
      if (node.type !== "symlink") throw new Failure(errno.EINVAL);
      return encoded(node.target, encoding);
    }),
    realpath: row("realpath", 1, (path: string, encoding: Encoding) => encoded(calls.realPathOf(path), encoding)),
    readdirRecursive: row("scandir", 1, listAll),
    readdir: row("scandir", 1, (path: string, encoding: Encoding, withTypes: boolean) => {
      const entries = list(path);
      const names = entries.map(([name]) => encoded(name, encoding));
      return withTypes ? [names, entries.map(([, { type }]) => kinds[type].entry)] : names;
    }),
    existsSync: row("access", 1, (path: string) => unlessFailing(() => calls.realPathOf(path)) !== undefined),
    internalModuleStat: row("stat", 1, (path: string) => {
      const type = typeAt(path);
      return type === undefined ? -1 : Number(type === "directory");
    }),
  };
}

function attributeFunctionsOf(calls: FileCalls, { machine }: ScriptProcess): Record<string, FileFunction> {
  const statusAt = (follows: boolean) => (path: string, isBig: boolean, _request: unknown, throws?: boolean) => {
    const find = () =>
      statusOf(calls.find(path, { follows }).device ? undefined : calls.nodeAt(path, { follows }), isBig);
    return throws === false ? unlessFailing(find) : find();
  };
  const changed = (file: string | number, follows = true): TreeNode => {
    const node = typeof file === "number" ? calls.nodeOf(file) : calls.nodeAt(file, { follows, changes: true });
    calls.watches.changed(node, "attributes");
    return node;
  };
  const chmod = (file: string | number, mode: number): void =>
    machine.disk.tree.changeAttributes(changed(file), { permissions: mode & 0o7777 });
  const chown = (file: string | number, user: number, group: number): void => {
    changed(file);
    check([user, group].every((id) => id === userId || id === -1) ? 0 : errno.EPERM);
  };
  const utimes = (follows: boolean) => (file: string | number, accessS: number, modifiedS: number) => {
    const node = changed(file, follows);
    node.givenAccessNs = BigInt(Math.round(accessS * 1e6)) * 1_000n;
    node.givenModifiedNs = BigInt(Math.round(modifiedS * 1e6)) * 1_000n;
  };
  return {
    stat: row("stat", 1, statusAt(true)),
    lstat: row("lstat", 1, statusAt(false)),
    fstat: row("fstat", 0, (fd: number, isBig: boolean) =>
      statusOf(calls.opened(fd).type === "stream" ? undefined : calls.nodeOf(fd), isBig),
    ),
    statfs: row("statfs", 1, (path: string, isBig: boolean) => {
      calls.realPathOf(path);
      return spaceOf(machine.disk.tree.freeBytes).map((field) => (isBig ? BigInt(field) : field));
    }),
    access: row("access", 1, (path: string, mode?: number) => {
      const permissions = calls.find(path).device ? 0o666 : calls.nodeAt(path).permissions;
      check((mode ?? 0) & ~(permissions >> 6) ? errno.EACCES : 0);
    }),
    chmod: row("chmod", 1, chmod),
    fchmod: row("fchmod", 0, chmod),
    chown: row("chown", 1, chown),
    fchown: row("fchown", 0, chown),
    utimes: row("utime", 1, utimes(true)),
    futimes: row("futime", 0, utimes(true)),
    lutimes: row("lutime", 1, utimes(false)),
  };
}

/** The fields of `fs.statfs` for an ext4 of 64 GiB, as native guests get them. */
function spaceOf(freeBytes: number): readonly number[] {
  const free = Math.floor(Math.min(2 ** 35, freeBytes) / 4_096);
  return [0xef53, 4_096, 4_096, 2 ** 24, free, free, 2 ** 22, 2 ** 21];
}

/** The fields in the order of the constructor of `fs.Stats`. @param node undefined for a device */
function statusOf(node: TreeNode | undefined, isBig: boolean): Float64Array | BigInt64Array {
  const timeOf = (ms = 0, ns = BigInt(ms) * 1_000_000n) => [Number(ns / 10n ** 9n), Number(ns % 10n ** 9n)];
  const mode = node === undefined ? constants.S_IFCHR | 0o666 : kinds[node.type].mode | node.permissions;
  const size = node === undefined ? 0 : node.type === "directory" ? 4_096 : sizeOf(node);
  const fields = [1, mode, node?.links ?? 1, userId, userId, 0, 4_096, node?.inode ?? 0, size].concat(
    8 * Math.ceil(size / 4_096),
    timeOf(node?.modifiedMs, node?.givenAccessNs),
    timeOf(node?.modifiedMs, node?.givenModifiedNs),
    timeOf(node?.modifiedMs),
    timeOf(node?.bornMs),
  );
  return isBig ? BigInt64Array.from(fields, BigInt) : Float64Array.from(fields);
}
