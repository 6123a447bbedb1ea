/*
 * The instances of inotify, and the events that the uses of files give them. Source: inotify(7).
 */
import { posix } from "node:path";
import type { Place, TreeNode } from "../../../scenarios/disk/file-tree.ts";
import { cText, ints, noBytes, padded, roundUp } from "../bytes.ts";
import { DiskEntry } from "../files/disk-files.ts";
import type { Entry } from "../files/entry.ts";
import { fileType, O, OpenFile, ready } from "../files/open-file.ts";
import { E } from "../ptrace/errors.ts";

/** The events, and the flags of a watch. */
export const IN = {
  access: 1,
  modify: 2,
  attributes: 4,
  closeWritable: 8,
  closeOther: 0x10,
  open: 0x20,
  movedFrom: 0x40,
  movedTo: 0x80,
  create: 0x100,
  delete: 0x200,
  deleteSelf: 0x400,
  moveSelf: 0x800,
  allEvents: 0xfff,
  overflow: 0x4000,
  ignored: 0x8000,
  onlyDirectory: 0x100_0000,
  noFollow: 0x200_0000,
  mustBeNew: 0x1000_0000,
  adds: 0x2000_0000,
  isDirectory: 0x4000_0000,
  once: 1 << 31,
} as const;
/** The default of Linux. */
export const queuedEventsMax = 16_384;

/** A watch follows its file through renames. Files outside the disks never move, so their paths stand for them. */
type Subject = TreeNode | string;

const subjectOf = (entry: Entry): Subject => (entry instanceof DiskEntry ? entry.node : entry.path);
const kindOf = ({ type }: TreeNode): number => (type === "directory" ? IN.isDirectory : 0);

/** One descriptor of inotify_init(2). */
export class Inotify extends OpenFile {
  readonly #watches = new Map<Subject, { readonly id: number; readonly mask: number }>();
  readonly #events: Buffer[] = [];
  #lastId = 0;

  constructor(flags: number) {
    super(O.readOnly | (flags & O.nonBlocking));
  }

  override get unreadBytes(): number {
    return this.#events.reduce((sum, { length }) => sum + length, 0);
  }

  override poll(): number {
    return this.#events.length > 0 ? ready.in : 0;
  }

  override read(length: number): Uint8Array | number {
    if (this.#events.length === 0) return E.AGAIN;
    let [count, room] = [0, length];
    for (const event of this.#events) {
      room -= event.length;
      if (room < 0) break;
      count += 1;
    }
    return count === 0 ? E.INVAL : Buffer.concat(this.#events.splice(0, count));
  }

  /** Returns the id of the watch, or an error. */
  add(entry: Entry, mask: number): number {
    const old = this.#watches.get(subjectOf(entry));
    if (old !== undefined && mask & IN.mustBeNew) return E.EXIST;
    const id = old?.id ?? ++this.#lastId;
    this.#watches.set(subjectOf(entry), { id, mask: old !== undefined && mask & IN.adds ? old.mask | mask : mask });
    return id;
  }

  remove(id: number): number {
    const [subject] = [...this.#watches].find(([, watch]) => watch.id === id) ?? [];
    if (subject === undefined) return E.INVAL;
    this.#watches.delete(subject);
    this.#queue(id, IN.ignored);
    return 0;
  }

  /** Queues the event if a watch asks for it. */
  offer(subject: Subject, event: number, name?: string, cookie?: number): void {
    const watch = this.#watches.get(subject);
    if (watch === undefined) return;
    const isWanted = (watch.mask & event & IN.allEvents) !== 0;
    if (isWanted) this.#queue(watch.id, event, name, cookie);
    if (event === IN.deleteSelf || (isWanted && watch.mask & IN.once)) this.remove(watch.id);
  }

  #queue(id: number, event: number, name?: string, cookie = 0): void {
    const text = name === undefined ? noBytes : cText(name);
    const nameBytes = roundUp(text.length, 16);
    const isFull = this.#events.length >= queuedEventsMax;
    const record = isFull
      ? ints(-1, IN.overflow, 0, 0)
      : padded(16 + nameBytes, ints(id, event, cookie, nameBytes), text);
    if (this.#events.at(-1)?.equals(record)) return;
    this.#events.push(record);
    this.notify();
  }
}

/** The calls report to it after they have succeeded. */
export class Watches {
  readonly instances = new Set<Inotify>();
  #lastCookie = 0;

  /** An event that both the file and its directory get. */
  used(entry: Entry, event: number): void {
    if (this.instances.size === 0) return;
    const mask = event | (entry.type === fileType.directory ? IN.isDirectory : 0);
    const directory = entry instanceof DiskEntry ? entry.node.place?.directory : posix.dirname(entry.path);
    if (directory !== undefined) this.#offer(directory, mask, posix.basename(entry.path));
    this.#offer(subjectOf(entry), mask);
  }

  created({ directory, name }: Place, node: TreeNode): void {
    this.#offer(node, IN.attributes);
    this.#offer(directory, IN.create | kindOf(node), name);
  }

  removed({ directory, name }: Place, node: TreeNode): void {
    this.#unlinked(node);
    this.#offer(directory, IN.delete | kindOf(node), name);
  }

  moved({ from, to }: { readonly from: Place; readonly to: Place }, node: TreeNode, replaced?: TreeNode): void {
    const cookie = ++this.#lastCookie;
    this.#offer(from.directory, IN.movedFrom | kindOf(node), from.name, cookie);
    this.#offer(to.directory, IN.movedTo | kindOf(node), to.name, cookie);
    this.#offer(node, IN.moveSelf);
    if (replaced !== undefined) this.#unlinked(replaced);
  }

  #unlinked(node: TreeNode): void {
    if (node.type !== "directory") this.#offer(node, IN.attributes);
    if (node.links === 0) this.#offer(node, IN.deleteSelf);
  }

  #offer(subject: Subject, event: number, name?: string, cookie?: number): void {
    for (const instance of this.instances) instance.offer(subject, event, name, cookie);
  }
}
