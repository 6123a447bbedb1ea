/*
 * The system calls of one process on its files. A call that changes the disk is a generator: it yields each change, and
 * its caller decides whether the process waits for it. Source: the manual pages of Linux, section 2.
 */

import { constants } from "node:fs";
import { posix } from "node:path";
import { type FileNode, nodeAt, pathOf, type TreeNode } from "../../../../scenarios/disk/file-tree.ts";
import { bytesPerEvent } from "../../../../scenarios/run/budget/meter.ts";
import type { OpenFile, Stream } from "../../../machine/descriptors.ts";
import { streamOf } from "../../../machine/devices.ts";
import type { Change, Disk } from "../../../machine/disk.ts";
import { errno } from "../../../machine/errno.ts";
import { type Found, lookUp, refusalOfChange, refusalOfOpen } from "../../../machine/lookup.ts";
import type { ScriptProcess } from "../loop/process.ts";
import type { ProjectFiles } from "./project-files.ts";
import { leadsToSdkFile, SdkFile } from "./sdk-file.ts";
import { Watches } from "./watches.ts";

/** A change that fails throws its `Failure` into the generator. */
export type Steps<Result = void> = Generator<Change, Result, void>;

/** Ends a call with a value of `errno`. */
export class Failure {
  readonly error: number;

  constructor(error: number) {
    this.error = error;
  }
}

/** @throws Failure unless the value of `errno` is 0 */
export function check(error: number): void {
  if (error !== 0) throw new Failure(error);
}

const { O_WRONLY, O_RDWR, O_CREAT, O_EXCL, O_TRUNC, O_APPEND, O_DIRECTORY, O_NOFOLLOW, O_SYNC, O_DSYNC } = constants;
const simulatedPath = /^\/(?:(?:data|tmp)(?:\/|$)|(?:dev)?$)/;

/** Each method throws a `Failure` where Linux returns an error. */
export class FileCalls {
  directory = "/data";
  umask = 0o022;
  readonly watches: Watches;
  readonly #owner: ScriptProcess;
  readonly #disk: Disk;
  readonly #project: ProjectFiles;
  readonly #ofProject = new WeakSet<TreeNode>();
  #devices = 0;
  #sdk: SdkFile | undefined;

  constructor(owner: ScriptProcess, project: ProjectFiles) {
    this.watches = new Watches(owner);
    this.#owner = owner;
    this.#disk = owner.machine.disk;
    this.#project = project;
  }

  /**
   * Outside its disk, the machine has only the files of the project, which the node cannot change. A real one has more,
   * so each miss there is noted.
   *
   * @param how.creates the call may add the name
   */
  find(path: string, { follows = true, changes = false, creates = false, mustBeNew = false } = {}): Found {
    const whole = path.startsWith("/") || path === "" ? path : `${this.directory}/${path}`;
    const found = lookUp(this.#disk, this.#disk.tree.root, whole, follows);
    if (typeof found !== "number" && (found.node ?? found.device) !== undefined) return found;
    const plain = posix.resolve("/", whole);
    if (leadsToSdkFile(plain)) return { node: this.#sdkNodeAt(plain) };
    const isSimulated = simulatedPath.test(plain);
    // A project may itself lie in /tmp or /data.
    const mayBeNew = isSimulated && typeof found !== "number";
    const isReal = this.#project.covers(plain) || this.#project.liesBelow(plain);
    if (changes && !mayBeNew && (isReal || !isSimulated)) {
      if (mustBeNew && this.#existsOutside(plain)) throw new Failure(errno.EEXIST);
      this.#lack(plain, true);
      throw new Failure(this.#existsOutside(creates ? posix.dirname(plain) : plain) ? errno.EACCES : errno.ENOENT);
    }
    if (!changes && (isSimulated ? this.#project.hasVariables(plain) : !isReal)) this.#lack(plain, false);
    const node = isReal && !changes ? this.#project.nodeAt(plain) : undefined;
    if (node !== undefined) {
      this.#ofProject.add(node);
      return { node };
    }
    if (typeof found === "number") throw new Failure(found);
    return found;
  }

  /** As `find`, for a file that must exist. */
  nodeAt(path: string, how?: Parameters<FileCalls["find"]>[1]): TreeNode {
    const { node, device } = this.find(path, how);
    if (node === undefined) throw new Failure(device === undefined ? errno.ENOENT : errno.EPERM);
    return node;
  }

  realPathOf(path: string): string {
    const { node, place, device } = this.find(path);
    if (node === undefined && device === undefined) throw new Failure(errno.ENOENT);
    if (node === undefined || this.#ofProject.has(node)) return posix.resolve(this.directory, path);
    return pathOf(place ? { place } : node) || "/";
  }

  opened(fd: number): OpenFile | Stream {
    if (typeof fd !== "number")
      throw Object.assign(new TypeError('The "fd" argument must be of type number'), { code: "ERR_INVALID_ARG_TYPE" });
    const open = this.#owner.open.get(fd);
    if (open?.type !== "file" && open?.type !== "stream") throw new Failure(errno.EBADF);
    return open;
  }

  nodeOf(fd: number): TreeNode {
    const open = this.opened(fd);
    if (open.type === "stream") throw new Failure(errno.EINVAL);
    return open.node;
  }

  *open(path: string, flags: number, mode: number): Steps<number> {
    const { open: descriptors, launch } = this.#owner;
    const has = (bits: number): boolean => (flags & bits) !== 0;
    const isReadable = !has(O_WRONLY);
    const isWritable = has(O_WRONLY | O_RDWR);
    const mustCreate = has(O_CREAT) && has(O_EXCL);
    const changes = isWritable || has(O_TRUNC);
    const found = this.find(path, {
      follows: !mustCreate && !has(O_NOFOLLOW),
      changes: changes || has(O_CREAT),
      creates: has(O_CREAT),
    });
    if (mustCreate && (found.node ?? found.device) !== undefined) throw new Failure(errno.EEXIST);
    const stream = found.device && streamOf(found.device, descriptors, launch.random.fork(`device/${++this.#devices}`));
    if (stream !== undefined) return descriptors.add(stream);
    if (this.#sdk !== undefined && found.node === this.#sdk.file) return descriptors.add(this.#sdk);
    if (found.node === undefined && !has(O_CREAT)) throw new Failure(errno.ENOENT);
    if (has(O_CREAT) && path.endsWith("/")) throw new Failure(errno.EISDIR);
    let node = found.node ?? this.#disk.tree.newFile(mode & ~this.umask);
    if (found.node === undefined) node = yield* this.#create(found, node, mustCreate);
    else check(refusalOfOpen(node, { isReadable, changes, creates: has(O_CREAT), wantsDirectory: has(O_DIRECTORY) }));
    if (has(O_TRUNC) && node.type === "file" && node.content.size > 0) yield this.#resizeOf(node, 0);
    if (has(O_TRUNC) && found.node !== undefined) this.watches.changed(node, "content");
    return descriptors.add({
      type: "file",
      node,
      handle: node.type === "file" && !this.#ofProject.has(node) ? this.#disk.tree.open(node) : undefined,
      isReadable,
      isWritable,
      isAppending: has(O_APPEND),
      isSynchronous: has(O_SYNC | O_DSYNC),
      position: 0,
    });
  }

  close(fd: number): void {
    this.opened(fd);
    this.#owner.open.close(fd);
  }

  /** @param position undefined: that of the descriptor */
  read(fd: number, target: Uint8Array, position?: number): number {
    const open = this.opened(fd);
    if (open.type === "stream") return open.read(target);
    if (!open.isReadable || open.node.type !== "file") throw new Failure(open.isReadable ? errno.EISDIR : errno.EBADF);
    const count = this.#disk.read(open.node, position ?? open.position, target);
    if (position === undefined) open.position += count;
    return count;
  }

  /** Returns the number of bytes, which is smaller on a disk that becomes full. */
  *write(fd: number, bytes: Uint8Array, position?: number): Steps<number> {
    const open = this.opened(fd);
    if (open.type === "stream") return open.write(bytes);
    const { node, handle } = open;
    if (!open.isWritable || node.type !== "file") throw new Failure(errno.EBADF);
    if (bytes.length === 0) return 0;
    const { disk, timeline, meter } = this.#owner.machine;
    const range = { start: 0, end: 0 };
    // Another write may come first while this one waits.
    const apply = () => {
      range.start = open.isAppending ? node.content.size : (position ?? open.position);
      const part = bytes.subarray(0, disk.fittingBytes(node, range.start, bytes.length) || bytes.length);
      range.end = range.start + part.length;
      timeline.note(`at ${range.start}`, part);
      const error = disk.write(node, range.start, part);
      if (error === undefined && position === undefined) open.position = range.end;
      if (part.length < bytes.length) disk.noteShortWrite();
      return error;
    };
    meter?.noteWork(bytes.length / bytesPerEvent);
    yield { call: "write", path: pathOf(node), apply };
    this.watches.changed(node, "content");
    if (open.isSynchronous) yield disk.syncOf(node, { range, handle });
    return range.end - range.start;
  }

  *truncate(fd: number, sizeBytes: number): Steps {
    const open = this.opened(fd);
    if (open.type === "stream" || open.node.type !== "file" || !open.isWritable) throw new Failure(errno.EINVAL);
    yield this.#resizeOf(open.node, sizeBytes);
    this.watches.changed(open.node, "content");
  }

  *sync(fd: number, isDataOnly: boolean): Steps {
    const open = this.opened(fd);
    if (open === this.#sdk) return;
    if (open.type === "stream") throw new Failure(errno.EINVAL);
    if (!this.#ofProject.has(open.node)) yield this.#disk.syncOf(open.node, { isDataOnly, handle: open.handle });
  }

  /** Gives a node a name that must be new. */
  *link(path: string, node: TreeNode): Steps {
    yield* this.#create(this.find(path, { follows: false, changes: true, creates: true, mustBeNew: true }), node, true);
  }

  *makeDirectory(path: string, mode: number): Steps {
    yield* this.link(path, this.#disk.tree.newDirectory(mode & ~this.umask));
  }

  /** Fails for a new folder outside the disk, before a recursive `mkdir` asks for each folder above it. */
  checkNewFolders(path: string): void {
    const plain = posix.resolve(this.directory, path);
    if (simulatedPath.test(plain) || leadsToSdkFile(plain) || this.#existsOutside(plain)) return;
    this.#lack(plain, true);
    throw new Failure(errno.EACCES);
  }

  *remove(path: string, isDirectory: boolean): Steps {
    const { place, node } = this.find(path, { follows: false, changes: true });
    if (node === undefined) throw new Failure(errno.ENOENT);
    if ((node.type === "directory") !== isDirectory) throw new Failure(isDirectory ? errno.ENOTDIR : errno.EISDIR);
    if (place === undefined) throw new Failure(errno.EINVAL);
    check(refusalOfChange(place));
    yield { call: "remove", path: pathOf({ place }), apply: () => this.#disk.tree.remove(place) };
    this.watches.removed(place, node);
  }

  *rename(oldPath: string, newPath: string): Steps {
    const from = this.find(oldPath, { follows: false, changes: true }).place;
    const to = this.find(newPath, { follows: false, changes: true, creates: true }).place;
    if (from === undefined || to === undefined) throw new Failure(errno.EBUSY);
    check(refusalOfChange(from) || refusalOfChange(to));
    const apply = () => {
      const [node, replaced] = [nodeAt(from), nodeAt(to)];
      const error = this.#disk.tree.rename({ from, to });
      if (error === undefined && node !== undefined && node !== replaced)
        this.watches.moved({ from, to }, node, replaced);
      return error;
    };
    yield { call: "rename", path: pathOf({ place: to }), from: pathOf({ place: from }), apply };
  }

  /** Returns the node with that name. Another call may have created it while this one has waited. */
  *#create({ place, node: present }: Found, node: TreeNode, mustCreate: boolean): Steps<TreeNode> {
    if (place === undefined || present !== undefined) throw new Failure(errno.EEXIST);
    check(refusalOfChange(place));
    let other: TreeNode | undefined;
    const apply = () => {
      other = mustCreate ? undefined : nodeAt(place);
      return other === undefined ? this.#disk.tree.add(place, node) : undefined;
    };
    yield { call: "create", path: pathOf({ place }), apply };
    if (other === undefined) this.watches.created(place, node);
    return other ?? node;
  }

  #existsOutside(plain: string): boolean {
    const isReal = this.#project.covers(plain) || this.#project.liesBelow(plain);
    return plain === "/" || (isReal && this.#project.nodeAt(plain) !== undefined);
  }

  #lack(plain: string, hasEffect: boolean): void {
    // Each process has another id.
    const subject = plain.replace(/^\/proc\/\d+(?=\/|$)/, "/proc/self");
    const action = `${hasEffect ? "changes" : "reads"} ${subject}`;
    this.#owner.lack({ kind: "file", subject, action, mark: plain, hasEffect });
  }

  #sdkNodeAt(path: string): TreeNode {
    this.#sdk ??= new SdkFile(this.#owner.launch);
    const node = this.#sdk.nodeAt(path);
    this.#ofProject.add(node);
    return node;
  }

  #resizeOf(file: FileNode, sizeBytes: number): Change {
    return { call: "resize", path: pathOf(file), sizeBytes, apply: () => this.#disk.resize(file, sizeBytes) };
  }
}
