/*
 * Writes an LMDB file from sorted entries in one pass, without the library. The library needs several microseconds for
 * each entry, and a sync for each transaction. The result is the file of a single transaction, with full pages and no
 * free ones. Memory use: one leaf page for each tree, and the keys of one branch page for each of its levels.
 */
import {
  entryFlags,
  entryHeaderBytes,
  flags,
  formatVersion,
  headerBytes,
  metaMagic,
  noRoot,
  numberKeys,
  treeBytes,
} from "./lmdb-format.ts";

/** Receives the file in order, except for its first pages, which come last. */
export interface LmdbSink {
  /** The bytes are valid only during the call. */
  write(bytes: Uint8Array, position: number): void;
}

const metaPages = 2;
const transaction = 1;
/** Longer keys are rare, and are left to LMDB. */
const keyBytesMax = 511;
const outputBytes = 1024 * 1024;

export class LmdbWriter<Name extends string> {
  readonly #pages: Pages;
  readonly #trees: ReadonlyMap<Name, Tree>;

  /** @param names of all trees, including those that stay empty */
  constructor(sink: LmdbSink, names: readonly Name[], pageBytes: number) {
    const pages = new Pages(sink, pageBytes);
    this.#pages = pages;
    this.#trees = new Map(names.toSorted().map((name) => [name, new Tree(pages)]));
  }

  /**
   * Copies an entry to the end of a tree.
   *
   * @returns false, without a change, unless the key has 1 to 511 bytes and is greater than all keys of that tree
   */
  append(name: Name, key: Uint8Array, value: Uint8Array): boolean {
    const tree = this.#trees.get(name);
    if (tree === undefined || key.length === 0 || key.length > keyBytesMax || !tree.endsBefore(key)) return false;
    tree.append(key, value, 0);
    return true;
  }

  /** @param plain an entry of the main tree, beside the named trees */
  finish(plain: { readonly key: Buffer; readonly value: Uint8Array }): void {
    const main = new Tree(this.#pages);
    const trees = [...this.#trees].map(([name, tree]) => ({
      key: Buffer.from(`${name}\0`),
      value: tree.finish(),
      kind: entryFlags.tree,
    }));
    const entries = [...trees, { ...plain, kind: 0 }].sort((a, b) => a.key.compare(b.key));
    for (const { key, value, kind } of entries) main.append(key, value, kind);
    this.#pages.finish(main.finish());
  }
}

/** A page and the smallest key below it. */
interface Child {
  readonly key: Uint8Array;
  readonly page: number;
}

/** The children that wait for a branch page on one level of a tree, and the space that they need there. */
interface Level {
  readonly children: Child[];
  bytes: number;
}

/** Space of an entry in its page, with its offset. Entries begin at even positions. */
const spaceOf = (keyBytes: number, valueBytes: number): number =>
  2 + ((entryHeaderBytes + keyBytes + valueBytes + 1) & ~1);

class Tree {
  readonly #pages: Pages;
  readonly #leaf: Page;
  /** The parents of the leaves come first. */
  readonly #levels: Level[] = [];
  readonly #counts = { branchPages: 0, leafPages: 0, overflowPages: 0, entries: 0 };

  constructor(pages: Pages) {
    this.#pages = pages;
    this.#leaf = new Page(pages.pageBytes);
  }

  /** A leaf is written only when the next entry arrives, so the greatest key is always in the current one. */
  endsBefore(key: Uint8Array): boolean {
    return this.#leaf.endsBefore(key);
  }

  append(key: Uint8Array, value: Uint8Array, kind: number): void {
    const isLarge = entryHeaderBytes + key.length + value.length > this.#pages.entryBytesMax;
    const stored = isLarge ? this.#writeOverflow(value) : value;
    if (spaceOf(key.length, stored.length) > this.#leaf.freeBytes) this.#writeLeaf();
    this.#leaf.add(key, stored, value.length, isLarge ? entryFlags.large : kind);
    this.#counts.entries += 1;
  }

  /** Writes the remaining pages, and returns the record of the tree. */
  finish(): Buffer {
    if (this.#counts.entries === 0) return emptyTree();
    this.#writeLeaf();
    for (let height = 0; ; height++) {
      const { children } = this.#levels[height] as Level;
      if (children.length > 1) {
        this.#writeBranch(height, children);
        continue;
      }
      const record = Buffer.alloc(treeBytes);
      record.writeUInt16LE(height + 1, 6);
      const { branchPages, leafPages, overflowPages, entries } = this.#counts;
      putNumbers(record, 8, [branchPages, leafPages, overflowPages, entries, (children[0] as Child).page]);
      return record;
    }
  }

  /** @returns the reference that the leaf stores in place of the value */
  #writeOverflow(value: Uint8Array): Buffer {
    const { first, count } = this.#pages.writeOverflow(value);
    this.#counts.overflowPages += count;
    const reference = Buffer.alloc(24);
    putNumbers(reference, 0, [first, transaction, count]);
    return reference;
  }

  #writeLeaf(): void {
    const key = this.#leaf.firstKey();
    this.#counts.leafPages += 1;
    this.#addChild(0, { key, page: this.#pages.write(this.#leaf, flags.leaf) });
  }

  #addChild(height: number, child: Child): void {
    const level = this.#levels[height] ?? { children: [], bytes: 0 };
    this.#levels[height] = level;
    level.children.push(child);
    level.bytes += spaceOf(child.key.length, 0);
    if (level.bytes <= this.#pages.pageBytes - headerBytes) return;
    // Two children stay, because a branch page must not have a single one.
    this.#writeBranch(height, level.children.splice(0, level.children.length - 2));
    level.bytes = level.children.reduce((sum, { key }) => sum + spaceOf(key.length, 0), 0);
  }

  #writeBranch(height: number, children: readonly Child[]): void {
    const page = new Page(this.#pages.pageBytes);
    for (const [position, child] of children.entries()) {
      // The first child holds everything below the second key, so its own key is left out.
      page.add(position === 0 ? nothing : child.key, nothing, child.page % 2 ** 32, Math.floor(child.page / 2 ** 32));
    }
    this.#counts.branchPages += 1;
    this.#addChild(height + 1, { key: (children[0] as Child).key, page: this.#pages.write(page, flags.branch) });
  }
}

const nothing = new Uint8Array(0);

/** A leaf or branch page that is being filled. */
class Page {
  readonly bytes: Uint8Array;
  readonly #view: DataView;
  /** The free space lies between these positions. */
  #lower = headerBytes;
  #upper: number;

  constructor(pageBytes: number) {
    this.bytes = new Uint8Array(pageBytes);
    this.#view = new DataView(this.bytes.buffer);
    this.#upper = pageBytes;
  }

  get freeBytes(): number {
    return this.#upper - this.#lower;
  }

  /** Whether the page is empty, or its last key is less than that one. */
  endsBefore(key: Uint8Array): boolean {
    if (this.#lower === headerBytes) return true;
    const from = this.#upper + entryHeaderBytes;
    const length = this.#view.getUint16(this.#upper + 6, true);
    for (let at = 0; at < length && at < key.length; at++) {
      const difference = (key[at] as number) - (this.bytes[from + at] as number);
      if (difference !== 0) return difference > 0;
    }
    return key.length > length;
  }

  /** Returns a copy. */
  firstKey(): Uint8Array {
    const at = headerBytes + this.#view.getUint16(headerBytes, true);
    return this.bytes.slice(at + entryHeaderBytes, at + entryHeaderBytes + this.#view.getUint16(at + 6, true));
  }

  add(key: Uint8Array, value: Uint8Array, size: number, kind: number): void {
    const view = this.#view;
    const at = this.#upper - (spaceOf(key.length, value.length) - 2);
    view.setUint16(this.#lower, at - headerBytes, true);
    view.setUint32(at, size, true);
    view.setUint16(at + 4, kind, true);
    view.setUint16(at + 6, key.length, true);
    this.bytes.set(key, at + entryHeaderBytes);
    this.bytes.set(value, at + entryHeaderBytes + key.length);
    this.#lower += 2;
    this.#upper = at;
  }

  /** Completes the header. */
  seal(number: number, kind: number): void {
    putHeader(this.#view, number, kind);
    this.#view.setUint16(20, this.#lower - headerBytes, true);
    this.#view.setUint16(22, this.#upper - headerBytes, true);
  }

  clear(): void {
    this.bytes.fill(0);
    this.#lower = headerBytes;
    this.#upper = this.bytes.length;
  }
}

/** Numbers the pages, and passes them to the sink in large pieces. */
class Pages {
  readonly pageBytes: number;
  /** A larger entry has its value on overflow pages, so that two entries fit on each page. */
  readonly entryBytesMax: number;
  readonly #sink: LmdbSink;
  readonly #output = new Uint8Array(outputBytes);
  readonly #zeros: Uint8Array;
  #outputUsed = 0;
  /** Position of the output in the file. */
  #position: number;

  constructor(sink: LmdbSink, pageBytes: number) {
    this.#sink = sink;
    this.pageBytes = pageBytes;
    this.entryBytesMax = (((pageBytes - headerBytes) / 2) & ~1) - 2;
    this.#zeros = new Uint8Array(pageBytes);
    this.#position = metaPages * pageBytes;
  }

  /** Writes the page and clears it. Returns its number. */
  write(page: Page, kind: number): number {
    const number = this.#nextPage();
    page.seal(number, kind);
    this.#append(page.bytes);
    page.clear();
    return number;
  }

  writeOverflow(value: Uint8Array): { readonly first: number; readonly count: number } {
    const first = this.#nextPage();
    const count = Math.ceil((headerBytes + value.length) / this.pageBytes);
    const header = new DataView(new ArrayBuffer(headerBytes));
    putHeader(header, first, flags.overflow);
    header.setUint32(20, count, true);
    this.#append(new Uint8Array(header.buffer));
    this.#append(value);
    this.#append(this.#zeros.subarray(0, count * this.pageBytes - headerBytes - value.length));
    return { first, count };
  }

  /** Writes the meta pages. Transaction N has page N % 2; the other one describes the empty file before it. */
  finish(main: Buffer): void {
    const lastPage = this.#nextPage() - 1;
    this.#flush();
    const pages = [this.#meta(0, emptyTree(), metaPages - 1), this.#meta(transaction, main, lastPage)];
    this.#sink.write(Buffer.concat(pages), 0);
  }

  #meta(number: number, main: Buffer, lastPage: number): Buffer {
    const page = Buffer.alloc(this.pageBytes);
    putHeader(new DataView(page.buffer, page.byteOffset), number, flags.meta);
    page.writeUInt32LE(metaMagic, 24);
    page.writeUInt32LE(formatVersion, 28);
    putNumbers(page, 40, [this.#position]);
    page.set(emptyTree(), 48);
    page.writeUInt32LE(this.pageBytes, 48);
    page.writeUInt16LE(numberKeys, 52);
    page.set(main, 96);
    putNumbers(page, 144, [lastPage, number]);
    return page;
  }

  #nextPage(): number {
    return (this.#position + this.#outputUsed) / this.pageBytes;
  }

  #append(bytes: Uint8Array): void {
    if (this.#outputUsed + bytes.length > outputBytes) this.#flush();
    if (bytes.length > outputBytes) this.#pass(bytes);
    else {
      this.#output.set(bytes, this.#outputUsed);
      this.#outputUsed += bytes.length;
    }
  }

  #flush(): void {
    this.#pass(this.#output.subarray(0, this.#outputUsed));
    this.#outputUsed = 0;
  }

  #pass(bytes: Uint8Array): void {
    this.#sink.write(bytes, this.#position);
    this.#position += bytes.length;
  }
}

function emptyTree(): Buffer {
  const record = Buffer.alloc(treeBytes);
  record.writeBigUInt64LE(noRoot, 40);
  return record;
}

function putHeader(view: DataView, number: number, kind: number): void {
  view.setBigUint64(0, BigInt(number), true);
  view.setUint32(8, transaction, true);
  view.setUint16(18, kind, true);
}

function putNumbers(bytes: Buffer, from: number, numbers: readonly number[]): void {
  for (const [position, number] of numbers.entries()) bytes.writeBigUInt64LE(BigInt(number), from + 8 * position);
}
