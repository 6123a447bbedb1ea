/*
 * Checks an LMDB file before LMDB opens it. LMDB trusts its files: a missing page or a wrong page number crashes the
 * process without a message. This check walks the trees of the newest commit. Each page must exist, contain its own
 * number, belong to one tree only, and hold entries in order. Each key of a branch page must separate the keys of its
 * children, or a search would take the wrong one. records.ts detects changes inside of a record.
 *
 * An intact file may end before the last page that its meta page names: LMDB does not write pages that one transaction
 * allocates and frees again, as in a large deletion.
 */
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { join } from "node:path";
import { type Bucket, buckets } from "../../../core/index.ts";
import {
  entryFlags,
  entryHeaderBytes,
  flags,
  formatKey,
  formatVersion,
  headerBytes,
  metaMagic,
  noRoot,
  numberKeys,
  treeBytes,
} from "./lmdb-format.ts";

const deepest = 32;

/** Names the offset and the problem. */
class BackendDamage extends Error {
  constructor(offset: number, text: string) {
    super(`offset ${offset}: ${text}`);
  }
}

/**
 * Returns the problem, with file and offset; undefined if LMDB can open the backend in that directory.
 *
 * @param only checks no more than a reader of these buckets needs
 */
export function problemOfBackend(directory: string, only?: readonly Bucket[]): string | undefined {
  const path = join(directory, "data.mdb");
  const handle = openSync(path, "r");
  try {
    // An interrupted first start leaves an empty file.
    if (fstatSync(handle).size > 0) new Walk(handle, only).all();
    return undefined;
  } catch (error) {
    if (error instanceof BackendDamage) return `${path}, ${error.message}`;
    throw error;
  } finally {
    closeSync(handle);
  }
}

interface Tree {
  readonly flags: number;
  readonly depth: number;
  readonly pages: number;
  readonly entries: number;
  /** undefined: the tree is empty. */
  readonly root: number | undefined;
}

interface Meta {
  readonly offset: number;
  readonly pageBytes: number;
  readonly mapBytes: number;
  readonly free: Tree;
  readonly main: Tree;
  readonly lastPage: number;
  readonly transaction: bigint;
}

/** What the walk of one tree has passed. */
interface Passed {
  pages: number;
  entries: number;
  /** A copy of the last key of the previous leaf, which must be below the next separator. */
  leafKey?: Buffer;
  /** The last key of a branch page, which must not be above the first key of the next leaf. */
  separator?: Buffer;
}

class Walk {
  readonly #handle: number;
  readonly #only: readonly Bucket[] | undefined;
  readonly #sizeBytes: number;
  #pageBytes = 0;
  #lastPage = 0;
  /** One bit for each page that a tree uses. */
  #seen = new Uint8Array(0);
  /** One reused buffer for each level from the root to the current page. */
  readonly #buffers: Buffer[] = [];
  #level = 0;
  readonly #header = Buffer.allocUnsafe(headerBytes);

  constructor(handle: number, only: readonly Bucket[] | undefined) {
    this.#only = only;
    this.#handle = handle;
    this.#sizeBytes = fstatSync(handle).size;
  }

  /** @throws BackendDamage */
  all(): void {
    const first = this.#meta(0);
    const second = this.#meta(first.pageBytes);
    const meta = second.transaction > first.transaction ? second : first;
    this.#pageBytes = meta.pageBytes;
    this.#lastPage = meta.lastPage;
    const filePages = Math.floor(this.#sizeBytes / meta.pageBytes);
    // LMDB enlarges its map before it allocates a page. It would trust a damaged number, and map or write that far.
    if (meta.lastPage >= Math.max(filePages, meta.mapBytes / meta.pageBytes)) {
      const end = (meta.lastPage + 1) * meta.pageBytes;
      throw new BackendDamage(this.#sizeBytes, `the file ends here, but its newest commit goes up to offset ${end}`);
    }
    this.#seen = new Uint8Array((filePages >> 3) + 1);
    if (this.#only === undefined) this.#tree(meta.free, { inMain: false, kind: numberKeys, offset: meta.offset + 48 });
    this.#tree(meta.main, { inMain: true, kind: 0, offset: meta.offset + 96 });
  }

  #meta(offset: number): Meta {
    const bytes = this.#read(offset, Buffer.allocUnsafe(168));
    const [version, pageBytes] = [bytes.readUInt32LE(28), bytes.readUInt32LE(48)];
    if ((bytes.readUInt16LE(18) & flags.meta) === 0 || bytes.readUInt32LE(24) !== metaMagic) {
      throw new BackendDamage(offset, "this is not the start of an LMDB file");
    }
    if (version !== formatVersion) {
      throw new BackendDamage(offset + 28, `format version ${version}; this program reads version ${formatVersion}`);
    }
    if (pageBytes < 512 || pageBytes > 65_536 || (pageBytes & (pageBytes - 1)) !== 0) {
      throw new BackendDamage(offset + 48, `pages of ${pageBytes} bytes`);
    }
    const lastPage = bytes.readBigUInt64LE(144);
    if (lastPage >= BigInt(Number.MAX_SAFE_INTEGER) / BigInt(pageBytes)) {
      throw new BackendDamage(offset + 144, `a file of ${lastPage} pages`);
    }
    return {
      offset,
      pageBytes,
      mapBytes: numberAt(bytes, 40),
      free: treeAt(bytes, 48),
      main: treeAt(bytes, 96),
      lastPage: Number(lastPage),
      transaction: bytes.readBigUInt64LE(152),
    };
  }

  #tree(tree: Tree, place: { readonly inMain: boolean; readonly kind: number; readonly offset: number }): void {
    const counts: Passed = { pages: 0, entries: 0 };
    if (tree.flags !== place.kind) throw new BackendDamage(place.offset + 4, `a tree of kind ${tree.flags}`);
    if (tree.root !== undefined) {
      if (tree.depth < 1 || tree.depth > deepest)
        throw new BackendDamage(place.offset, `a tree of depth ${tree.depth}`);
      this.#page(tree.root, tree.depth, place, counts);
    }
    if (counts.pages !== tree.pages || counts.entries !== tree.entries) {
      const found = `${counts.entries} entries on ${counts.pages} pages`;
      throw new BackendDamage(place.offset, `a tree of ${tree.entries} entries on ${tree.pages} pages has ${found}`);
    }
  }

  #page(page: number, depth: number, place: { readonly inMain: boolean; readonly kind: number }, counts: Passed): void {
    const offset = this.#take(page, 1);
    this.#buffers[this.#level] ??= Buffer.allocUnsafe(this.#pageBytes);
    const bytes = this.#read(offset, this.#buffers[this.#level] as Buffer);
    this.#level += 1;
    counts.pages += 1;
    this.#checkHeader(bytes, page, depth > 1 ? flags.branch : flags.leaf);
    const lower = bytes.readUInt16LE(20);
    const upper = bytes.readUInt16LE(22);
    const entryBytes = this.#pageBytes - headerBytes;
    if ((lower & 1) !== 0 || lower > upper || upper > entryBytes)
      throw new BackendDamage(offset + 20, "a page with wrong bounds");
    const length = lower >> 1;
    if (depth > 1 && length < 2) throw new BackendDamage(offset + 20, "a branch page with a single child");
    let before: number | undefined;
    for (let position = 0; position < length; position++) {
      const at = headerBytes + bytes.readUInt16LE(headerBytes + 2 * position);
      const whole = at >= headerBytes + upper && at + entryHeaderBytes <= bytes.length;
      const keyBytes = whole ? bytes.readUInt16LE(at + 6) : 0;
      const keyEnd = at + entryHeaderBytes + keyBytes;
      if (!whole || keyEnd > bytes.length) {
        throw new BackendDamage(offset + headerBytes + 2 * position, "an entry that lies outside of its page");
      }
      if (place.kind === numberKeys && depth === 1 && keyBytes !== 8)
        throw new BackendDamage(offset + at + 6, `a number of ${keyBytes} bytes in the tree of free pages`);
      // The first key of a branch page is unused: the first child holds everything below the second key.
      if (place.kind !== numberKeys && (depth === 1 || position > 0)) {
        if (before !== undefined && !keysAscend(bytes, before, at))
          throw new BackendDamage(offset + at, "a key out of order");
        before = at;
        const isEdge = depth > 1 || position === 0 || position === length - 1;
        if (isEdge && !passKey(counts, bytes.subarray(at + entryHeaderBytes, keyEnd), depth > 1))
          throw new BackendDamage(offset + at, "a branch page and its children have keys out of order");
      }
      if (depth > 1) this.#page(childAt(bytes, at), depth - 1, place, counts);
      else {
        counts.entries += 1;
        this.#value(bytes, { page: offset, at, from: keyEnd }, place.inMain, counts);
      }
    }
    this.#level -= 1;
  }

  /** Checks the value of one entry: in the page, on overflow pages, or a tree. */
  #value(
    bytes: Buffer,
    { page, at, from }: { readonly page: number; readonly at: number; readonly from: number },
    inMain: boolean,
    counts: { pages: number },
  ): void {
    const kind = bytes.readUInt16LE(at + 4);
    const valueBytes = bytes.readUInt32LE(at);
    if (kind === entryFlags.large) {
      if (from + headerBytes > bytes.length)
        throw new BackendDamage(page + at, "an entry that lies outside of its page");
      const first = numberAt(bytes, from);
      const length = numberAt(bytes, from + 16);
      const offset = this.#take(first, length);
      const header = this.#read(offset, this.#header);
      this.#checkHeader(header, first, flags.overflow);
      if (header.readUInt32LE(20) !== length || length * this.#pageBytes < headerBytes + valueBytes) {
        throw new BackendDamage(offset + 20, `a value of ${valueBytes} bytes on ${length} pages`);
      }
      counts.pages += length;
      return;
    }
    if (from + valueBytes > bytes.length) throw new BackendDamage(page + at, "a value that lies outside of its page");
    if (kind === 0 && (!inMain || formatKey.equals(bytes.subarray(at + entryHeaderBytes, from)))) return;
    if (kind !== entryFlags.tree || !inMain || valueBytes !== treeBytes) {
      throw new BackendDamage(page + at + 4, `an entry of kind ${kind}`);
    }
    // LMDB would create an empty tree in the place of one whose name is damaged.
    const name = bytes.toString("latin1", at + entryHeaderBytes, from);
    const bucket = buckets.find((each) => name === `${each}\0`);
    if (bucket === undefined) throw new BackendDamage(page + at, "a tree with an unknown name");
    const tree = treeAt(bytes, from);
    // A reader opens all buckets, which needs only their kinds.
    if (this.#only?.includes(bucket) === false && tree.flags === 0) return;
    this.#tree(tree, { inMain: false, kind: 0, offset: page + from });
  }

  #checkHeader(bytes: Buffer, page: number, kind: number): void {
    const offset = page * this.#pageBytes;
    const named = bytes.readBigUInt64LE(0);
    if (named !== BigInt(page)) throw new BackendDamage(offset, `page ${named} in the place of page ${page}`);
    const found = bytes.readUInt16LE(18);
    if (found !== kind)
      throw new BackendDamage(offset + 18, `a page of kind ${found} in the place of one of kind ${kind}`);
  }

  /** Marks pages as used by a tree. Returns their offset. */
  #take(first: number, length: number): number {
    const fits = first >= 2 && length >= 1 && first + length - 1 <= this.#lastPage;
    if (!fits) throw new BackendDamage(first * this.#pageBytes, "a page beyond the end is needed");
    const end = (first + length) * this.#pageBytes;
    if (end > this.#sizeBytes)
      throw new BackendDamage(this.#sizeBytes, `the file ends here, but a tree uses a page that ends at offset ${end}`);
    for (let page = first; page < first + length; page++) {
      const bit = 1 << (page & 7);
      if (((this.#seen[page >> 3] as number) & bit) !== 0) {
        throw new BackendDamage(page * this.#pageBytes, `page ${page} is used twice`);
      }
      this.#seen[page >> 3] = (this.#seen[page >> 3] as number) | bit;
    }
    return first * this.#pageBytes;
  }

  /** Fills the buffer. */
  #read(offset: number, bytes: Buffer): Buffer {
    const { length } = bytes;
    if (readSync(this.#handle, bytes, 0, length, offset) < length)
      throw new BackendDamage(offset, "the file ends too soon");
    return bytes;
  }
}

/** Notes a separator, or a key at the edge of a leaf. Returns false if it contradicts the last key of the other kind. */
function passKey(passed: Passed, key: Buffer, isSeparator: boolean): boolean {
  if (isSeparator) {
    passed.separator = Buffer.from(key);
    return passed.leafKey === undefined || passed.leafKey.compare(key) < 0;
  }
  passed.leafKey = Buffer.from(key);
  return passed.separator === undefined || passed.separator.compare(key) <= 0;
}

/** Compares the keys of the entries at two offsets of a page. A Buffer for each key would take half of the check's time. */
function keysAscend(page: Buffer, first: number, second: number): boolean {
  const firstBytes = page.readUInt16LE(first + 6);
  const secondBytes = page.readUInt16LE(second + 6);
  const end = entryHeaderBytes + Math.min(firstBytes, secondBytes);
  for (let at = entryHeaderBytes; at < end; at++) {
    const difference = (page[second + at] as number) - (page[first + at] as number);
    if (difference !== 0) return difference > 0;
  }
  return firstBytes < secondBytes;
}

function treeAt(bytes: Buffer, at: number): Tree {
  const root = bytes.readBigUInt64LE(at + 40);
  return {
    flags: bytes.readUInt16LE(at + 4),
    depth: bytes.readUInt16LE(at + 6),
    pages: numberAt(bytes, at + 8) + numberAt(bytes, at + 16) + numberAt(bytes, at + 24),
    entries: numberAt(bytes, at + 32),
    root: root === noRoot ? undefined : numberAt(bytes, at + 40),
  };
}

const childAt = (bytes: Buffer, at: number): number =>
  bytes.readUInt32LE(at) + bytes.readUInt16LE(at + 4) * 0x1_0000_0000;

/** File sizes are far below 2^53. Larger values are damage, and their exact value does not matter. */
const numberAt = (bytes: Buffer, at: number): number =>
  bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * 0x1_0000_0000;
