/*
 * Answers the kernel's requests from the file trees. The root of the mount has one directory for each member. Writes,
 * syncs and changes of names pass through `CallFaults`, which may delay them or make them fail.
 */

import { constants } from "node:os";
import { allocationOf } from "../../../../scenarios/disk/allocation.ts";
import { type CallFaults, type FileCall, fileKindOf } from "../../../../scenarios/disk/call-faults.ts";
import type { Range } from "../../../../scenarios/disk/extents.ts";
import {
  type DirectoryNode,
  type FileHandle,
  type FileNode,
  FileTree,
  type Place,
  pathOf,
  type TreeError,
  type TreeNode,
} from "../../../../scenarios/disk/file-tree.ts";
import { pagesAround } from "../../../../scenarios/disk/pages.ts";
import type { FileSystemKind } from "../../../../scenarios/plan/hazards.ts";
import * as protocol from "./protocol.ts";

type ErrorCode = keyof typeof constants.errno;
type OnUnsupported = (member: string, what: string) => void;

/** A file or directory that the kernel knows by an id. */
interface Known {
  readonly member: string;
  readonly tree: FileTree;
  readonly node: TreeNode;
  /** The kernel counts the replies that named the id, and forgets it with that count. */
  lookups: number;
}

/** One open(2) of a regular file. */
interface Opened {
  readonly member: string;
  readonly handle: FileHandle;
  /**
   * What each thread has just written with O_SYNC or O_DSYNC. The kernel ends such a call with an ordinary request for a
   * sync, which has no range.
   */
  readonly written: Map<number, Range>;
}

type OperationOf<Type> = Extract<protocol.Operation, { type: Type }>;

/** Ends a request with an errno. */
class Refusal extends Error {
  readonly code: ErrorCode;

  constructor(code: ErrorCode) {
    super(code);
    this.code = code;
  }
}

function refuse(code: ErrorCode): never {
  throw new Refusal(code);
}

const nothing = Buffer.alloc(0);
const totalBytes = 64 * 2 ** 30;
const permissionBits = 0o7777;

export class FileSystem {
  readonly #trees: ReadonlyMap<string, FileTree>;
  readonly #faults: CallFaults;
  readonly #onUnsupported: OnUnsupported;
  readonly #known = new Map<number, Known>();
  readonly #ids = new Map<TreeNode, number>();
  /** The entries of each open directory as they were when it was opened, so that removals do not shift them. */
  readonly #listings = new Map<number, readonly (readonly [string, TreeNode])[]>();
  readonly #opened = new Map<number, Opened>();
  #lastNumber = protocol.rootId;

  /** @param onUnsupported called before the refusal of a link, a socket or a pipe */
  constructor(members: readonly string[], kind: FileSystemKind, faults: CallFaults, onUnsupported: OnUnsupported) {
    this.#onUnsupported = onUnsupported;
    this.#faults = faults;
    const newTree = (): FileTree => new FileTree({ kind, nowMs: Date.now, nextInode: () => ++this.#lastNumber });
    this.#trees = new Map(members.map((member) => [member, newTree()]));
    const tree = newTree();
    for (const [member, { root }] of this.#trees) tree.root.entries.set(member, root);
    this.#known.set(protocol.rootId, { member: "", tree, node: tree.root, lookups: Number.POSITIVE_INFINITY });
  }

  treeOf(member: string): FileTree {
    return this.#trees.get(member) ?? refuse("ENOENT");
  }

  /** Makes the kernel drop its cached names and pages of the member's disk: all its files get new ids. */
  dropCaches(member: string): void {
    for (const [id, known] of this.#known) if (known.member === member) this.#drop(id, known);
    for (const [number, opened] of this.#opened) if (opened.member === member) this.#close(number, true);
  }

  /** Returns the parts of the reply; none if the request needs no reply. */
  async answer({ unique, id, thread, operation }: protocol.Request): Promise<readonly Uint8Array[]> {
    if (operation?.type === "forget") {
      for (const each of operation.counts) this.#forget(each);
      return [];
    }
    try {
      const body = await this.#carryOut(operation ?? refuse("ENOSYS"), { id, thread });
      return [protocol.encodeHeader(unique, 0, body.length), body];
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      return [protocol.encodeHeader(unique, constants.errno[error.code], 0)];
    }
  }

  async #carryOut(
    operation: Exclude<protocol.Operation, { type: "forget" }>,
    { id, thread }: Pick<protocol.Request, "id" | "thread">,
  ): Promise<Uint8Array> {
    if (operation.type === "init") return protocol.encodeInit();
    const known = this.#knownAs(id);
    const { tree, node } = known;
    switch (operation.type) {
      case "lookup": {
        const child = directoryOf(node).entries.get(operation.name) ?? refuse("ENOENT");
        if (id !== protocol.rootId) return protocol.encodeEntry(this.#idOf(child, known), child);
        const disk = { member: operation.name, tree: this.treeOf(operation.name) };
        return protocol.encodeEntry(this.#idOf(child, disk), child, false);
      }
      case "getAttributes":
        return protocol.encodeAttributes(node);
      case "getBirth":
        return protocol.encodeBirth(node);
      case "setAttributes":
        if (operation.size !== undefined) await this.#resize(known, operation.size);
        if (operation.mode !== undefined) tree.changeAttributes(node, { permissions: operation.mode & permissionBits });
        else tree.changeAttributes(node, {});
        return protocol.encodeAttributes(node);
      case "allocate": {
        const [file, allocation] = [fileOf(node), allocationOf(operation.mode, operation) ?? refuse("EOPNOTSUPP")];
        await this.#call(known, "resize", file, () => tree.allocate(file, allocation));
        return nothing;
      }
      case "seek":
        return protocol.encodeOffset(fileOf(node).content.seek(operation.what, operation.offset) ?? refuse("ENXIO"));
      case "statistics":
        return protocol.encodeStatistics({ totalBytes, freeBytes: Math.min(totalBytes, tree.freeBytes) });
      case "open":
        if (node.type !== "directory") return this.#open(known, fileOf(node));
        this.#listings.set(++this.#lastNumber, [...node.entries]);
        return protocol.encodeOpened(this.#lastNumber);
      case "list":
        return protocol.encodeListing(this.#listings.get(operation.handle) ?? [], operation);
      case "release":
        this.#listings.delete(operation.handle);
        this.#close(operation.handle, false);
        return nothing;
      case "read": {
        const [{ content }, { offset, length, isDirect }] = [fileOf(node), operation];
        const bytes = new Uint8Array(length);
        return bytes.subarray(0, isDirect ? content.readDirectlyInto(bytes, offset) : content.readInto(bytes, offset));
      }
      case "write":
        return protocol.encodeWritten(await this.#write(known, operation, thread));
      case "sync":
        await this.#sync(known, operation, thread);
        return nothing;
      case "makeDirectory":
        return this.#add(known, operation.name, tree.newDirectory(operation.mode & permissionBits));
      case "create": {
        const file = tree.newFile(operation.mode & permissionBits);
        const entry = await this.#add(known, operation.name, file);
        return Buffer.concat([entry, this.#open(known, file)]);
      }
      case "link":
        return this.#add(known, operation.name, this.#onSameDisk(known, operation.fileId));
      case "remove": {
        const place = { directory: directoryOf(node), name: operation.name };
        await this.#call(known, "remove", { place }, () => tree.remove(place));
        return nothing;
      }
      case "rename": {
        const from = { directory: directoryOf(node), name: operation.name };
        const to = { directory: directoryOf(this.#onSameDisk(known, operation.toId)), name: operation.toName };
        // The name of a temporary file may not show its kind.
        const place = fileKindOf(pathOf({ place: from })) === "other" ? to : from;
        await this.#call(known, "rename", { place }, () => tree.rename({ from, to }));
        return nothing;
      }
      case "unsupported":
        this.#onUnsupported(known.member, operation.what);
        return refuse("ENOSYS");
      default:
        return operation satisfies never;
    }
  }

  async #add(known: Known, name: string, node: TreeNode): Promise<Buffer> {
    const place = { directory: directoryOf(known.node), name };
    await this.#call(known, "create", { place }, () => known.tree.add(place, node));
    return protocol.encodeEntry(this.#idOf(node, known), node);
  }

  #open({ member, tree }: Known, file: FileNode): Buffer {
    this.#opened.set(++this.#lastNumber, { member, handle: tree.open(file), written: new Map() });
    return protocol.encodeOpened(this.#lastNumber);
  }

  #close(number: number, isSilent: boolean): void {
    this.#opened.get(number)?.handle.close(isSilent);
    this.#opened.delete(number);
  }

  /** @returns the number of bytes written */
  async #write(
    known: Known,
    { handle, offset, bytes, isDirect, syncs }: OperationOf<"write">,
    thread: number,
  ): Promise<number> {
    const file = fileOf(known.node);
    let length = 0;
    await this.#call(known, "write", file, () => {
      length = known.tree.fittingBytes(file, offset, bytes.length);
      if (length < bytes.length) this.#faults.noteShortWrite(known.member);
      if (isDirect) file.content.evict(pagesAround({ start: offset, end: offset + length }));
      return known.tree.write(file, offset, bytes.subarray(0, length));
    });
    const written = syncs && thread !== 0 ? this.#opened.get(handle)?.written : undefined;
    // A large write arrives in several requests.
    const { start, end } = written?.get(thread) ?? { start: offset, end: offset };
    written?.set(thread, { start: Math.min(start, offset), end: Math.max(end, offset + length) });
    return length;
  }

  #resize(known: Known, size: number): Promise<void> {
    const file = fileOf(known.node);
    return this.#call(known, "resize", file, () => known.tree.resize(file, size));
  }

  #sync(known: Known, { handle, isDataOnly }: OperationOf<"sync">, thread: number): Promise<void> {
    const { tree, node } = known;
    const opened = this.#opened.get(handle);
    const endSync = tree.beginSync(node, { isDataOnly, range: opened?.written.get(thread) });
    opened?.written.delete(thread);
    const end = (outcome?: "failed") => {
      endSync(outcome);
      return opened?.handle.takeError();
    };
    return this.#call(known, node.type === "file" ? "sync" : "directorySync", node, end, () => end("failed"));
  }

  /** Makes a change, unless a fault makes the call fail. */
  async #call(
    { member }: Known,
    call: FileCall["call"],
    at: { place?: Place },
    change: () => TreeError | undefined,
    fail = (): void => undefined,
  ): Promise<void> {
    const error = await new Promise<ErrorCode | undefined>((end) => {
      this.#faults.pass({ member, call, file: fileKindOf(pathOf(at)) }, { change, fail, end });
    });
    if (error !== undefined) refuse(error);
  }

  #knownAs(id: number): Known {
    return this.#known.get(id) ?? refuse("ESTALE");
  }

  #onSameDisk({ tree }: Known, id: number): TreeNode {
    const other = this.#knownAs(id);
    return other.tree === tree ? other.node : refuse("EXDEV");
  }

  /** Counts one more reply that names the node. */
  #idOf(node: TreeNode, { member, tree }: Pick<Known, "member" | "tree">): number {
    const id = this.#ids.get(node) ?? ++this.#lastNumber;
    this.#ids.set(node, id);
    this.#known.set(id, { member, tree, node, lookups: (this.#known.get(id)?.lookups ?? 0) + 1 });
    return id;
  }

  #forget({ id, count }: { readonly id: number; readonly count: number }): void {
    const known = this.#known.get(id);
    if (known === undefined) return;
    known.lookups -= count;
    if (known.lookups <= 0) this.#drop(id, known);
  }

  #drop(id: number, { node }: Known): void {
    this.#known.delete(id);
    this.#ids.delete(node);
  }
}

const fileOf = (node: TreeNode): FileNode => (node.type === "file" ? node : refuse("EISDIR"));
const directoryOf = (node: TreeNode): DirectoryNode => (node.type === "directory" ? node : refuse("ENOTDIR"));
