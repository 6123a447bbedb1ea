/*
 * Reads a bbolt file without trusting its content: each offset is checked before it is read, and each page is visited
 * at most once. `check` examines the whole file like bbolt's own check.
 */
import { compareBytes, utf8Decode } from "../../bytes/bytes.ts";
import {
  bucketElementFlag,
  bucketHeaderBytes,
  countAt,
  decodeMeta,
  elementBytes,
  type Meta,
  pageFlags,
  pageHeaderBytes,
  standardPageSize,
} from "./format.ts";

/** An invalid file. The message names the page. */
export class BboltError extends Error {
  override readonly name = "BboltError";
}

export interface FileSource {
  readonly sizeBytes: number;
  /** Returns exactly `length` bytes. The range lies within the file. */
  read(position: number, length: number): Uint8Array;
}

/** Called for each entry in ascending key order. Return false to stop. */
export type VisitEntry = (key: Uint8Array, value: Uint8Array) => boolean;

type BucketRoot = { readonly page: number } | { readonly inline: Page };

interface Page {
  readonly id: number;
  readonly flags: number;
  readonly count: number;
  readonly overflow: number;
  readonly bytes: Uint8Array;
  readonly view: DataView;
}
interface Element {
  readonly flags: number;
  readonly key: Uint8Array;
  /** Only for leaf pages. */
  readonly value: Uint8Array;
  /** Only for branch pages. */
  readonly child: number;
}

const depthMax = 64;

export class BboltFile {
  readonly meta: Meta;
  readonly #source: FileSource;
  readonly #roots = new Map<string, BucketRoot>();

  /** @throws BboltError if this is not a bbolt file, or its list of buckets is unreadable */
  constructor(source: FileSource) {
    this.#source = source;
    this.meta = newestMeta(source);
    this.#walk(this.meta.rootPage, (element) => {
      if ((element.flags & bucketElementFlag) === 0) return true;
      this.#roots.set(utf8Decode(element.key), this.#rootOf(element.value));
      return true;
    });
  }

  /** Names of the buckets, sorted by bytes. */
  get buckets(): readonly string[] {
    return [...this.#roots.keys()];
  }

  /** Size of the database. The file may contain more bytes, for example a hash. */
  get sizeBytes(): number {
    return this.meta.highWater * this.meta.pageSize;
  }

  /**
   * Visits the entries of a bucket. A missing bucket counts as empty.
   *
   * @throws BboltError
   */
  scan(bucket: string, visit: VisitEntry): void {
    const root = this.#roots.get(bucket);
    if (root === undefined) return;
    const visitPlain = (element: Element): boolean =>
      (element.flags & bucketElementFlag) !== 0 || visit(element.key, element.value);
    if ("page" in root) this.#walk(root.page, visitPlain);
    else everyElement(root.inline, visitPlain);
  }

  /** Returns all problems of the file, at most `problemsMax`. */
  check(): readonly string[] {
    const problems: string[] = [];
    const state = new Uint8Array(this.meta.highWater);
    const note = (problem: string): void => {
      if (problems.length < problemsMax) problems.push(problem);
    };
    const use = (page: Page): void => {
      for (let id = page.id; id <= page.id + page.overflow; id++) {
        if (id >= this.meta.highWater) note(`page ${id}: out of bounds: ${this.meta.highWater}`);
        else if (state[id] !== 0) note(`page ${id}: multiple references`);
        else state[id] = used;
      }
    };
    state.fill(used, 0, 2);
    try {
      if (this.#hasFreelist) {
        const freelist = this.#page(this.meta.freelistPage);
        use(freelist);
        for (const id of freePages(freelist)) {
          if (id >= this.meta.highWater) note(`free page ${id}: out of bounds`);
          else if (state[id] === used) note(`page ${id}: reachable freed`);
          else if (state[id] === free) note(`page ${id}: already freed`);
          else state[id] = free;
        }
      }
      this.#walk(this.meta.rootPage, () => true, use);
      for (const root of this.#roots.values()) if ("page" in root) this.#walk(root.page, () => true, use);
    } catch (error) {
      if (!(error instanceof BboltError)) throw error;
      note(error.message);
      return problems;
    }
    if (!this.#hasFreelist) return problems;
    for (let id = 0; id < state.length; id++) if (state[id] === 0) note(`page ${id}: unreachable unfreed`);
    return problems;
  }

  /** False for files that etcd writes without a free list. All unreachable pages are free then. */
  get #hasFreelist(): boolean {
    return this.meta.freelistPage <= Number.MAX_SAFE_INTEGER;
  }

  /** Visits the leaf entries of a tree in order. */
  #walk(root: number, visit: (element: Element) => boolean, use: (page: Page) => void = () => {}): void {
    let last: Uint8Array | undefined;
    const seen = new Set<number>();
    const below = (id: number, depth: number): boolean => {
      if (depth > depthMax || seen.has(id)) throw new BboltError(`page ${id}: multiple references`);
      seen.add(id);
      const page = this.#page(id);
      use(page);
      if (page.flags === pageFlags.branch) return everyElement(page, ({ child }) => below(child, depth + 1));
      return everyElement(page, (element) => {
        if (last !== undefined && compareBytes(last, element.key) >= 0) {
          throw new BboltError(`page ${id}: keys are not in order`);
        }
        last = element.key;
        return visit(element);
      });
    };
    below(root, 0);
  }

  #rootOf(value: Uint8Array): BucketRoot {
    if (value.length < bucketHeaderBytes) throw new BboltError("a bucket's entry is too short");
    const root = countAt(new DataView(value.buffer, value.byteOffset, value.length), 0);
    if (root !== 0) return { page: root };
    return { inline: pageOf(value.subarray(bucketHeaderBytes), 0) };
  }

  #page(id: number): Page {
    const { pageSize, highWater } = this.meta;
    if (id < 2 || id >= highWater) throw new BboltError(`page ${id}: out of bounds: ${highWater}`);
    const head = pageOf(this.#source.read(id * pageSize, pageSize), id);
    const found = countAt(head.view, 0);
    if (found !== id) throw new BboltError(`page ${id}: its header names page ${found}`);
    if (head.overflow === 0) return head;
    if (id + head.overflow >= highWater) throw new BboltError(`page ${id}: its overflow leaves the file`);
    return pageOf(this.#source.read(id * pageSize, (1 + head.overflow) * pageSize), id);
  }
}

const problemsMax = 100;
const used = 1;
const free = 2;

function newestMeta(source: FileSource): Meta {
  const metaAt = (position: number): Meta | undefined =>
    position + pageHeaderBytes + 64 <= source.sizeBytes
      ? decodeMeta(source.read(position + pageHeaderBytes, 64))
      : undefined;
  const first = metaAt(0);
  // The second meta page follows the first. If the first is damaged, the page size is unknown and the default is tried.
  const second = metaAt(first?.pageSize ?? standardPageSize);
  const newest =
    first !== undefined && (second === undefined || first.transaction > second.transaction) ? first : second;
  if (newest === undefined) throw new BboltError("invalid database");
  const { pageSize, highWater } = newest;
  if (pageSize < 512 || pageSize > 65_536 || (pageSize & (pageSize - 1)) !== 0)
    throw new BboltError("invalid page size");
  if (highWater < 3 || highWater * pageSize > source.sizeBytes) {
    throw new BboltError(`file size too small: ${source.sizeBytes} bytes for ${highWater} pages`);
  }
  return newest;
}

function pageOf(bytes: Uint8Array, id: number): Page {
  if (bytes.length < pageHeaderBytes) throw new BboltError(`page ${id}: too short`);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return {
    id,
    flags: view.getUint16(8, true),
    count: view.getUint16(10, true),
    overflow: view.getUint32(12, true),
    bytes,
    view,
  };
}

/**
 * Visits the elements of a page until the visitor returns false.
 *
 * @returns whether all were visited
 */
function everyElement(page: Page, visit: (element: Element) => boolean): boolean {
  const { id, flags, count, bytes, view } = page;
  const isLeaf = flags === pageFlags.leaf;
  if (!isLeaf && flags !== pageFlags.branch) throw new BboltError(`page ${id}: invalid type: ${flags}`);
  if (pageHeaderBytes + count * elementBytes > bytes.length) throw new BboltError(`page ${id}: too many elements`);
  for (let position = 0; position < count; position++) {
    const at = pageHeaderBytes + position * elementBytes;
    const keyAt = at + view.getUint32(isLeaf ? at + 4 : at, true);
    const keyLength = view.getUint32(isLeaf ? at + 8 : at + 4, true);
    const valueLength = isLeaf ? view.getUint32(at + 12, true) : 0;
    const valueAt = keyAt + keyLength;
    if (valueAt + valueLength > bytes.length) throw new BboltError(`page ${id}: an element leaves the page`);
    const element = {
      flags: isLeaf ? view.getUint32(at, true) : 0,
      key: bytes.subarray(keyAt, valueAt),
      value: bytes.subarray(valueAt, valueAt + valueLength),
      child: isLeaf ? 0 : countAt(view, at + 8),
    };
    if (!visit(element)) return false;
  }
  return true;
}

/** If the count does not fit into 16 bits, it precedes the ids. */
function* freePages(page: Page): Generator<number> {
  if (page.flags !== pageFlags.freelist) throw new BboltError(`page ${page.id}: invalid freelist`);
  const long = page.count === 0xffff;
  const count = long ? countAt(page.view, pageHeaderBytes) : page.count;
  const from = pageHeaderBytes + (long ? 8 : 0);
  if (from + count * 8 > page.bytes.length) throw new BboltError(`page ${page.id}: the freelist leaves its page`);
  for (let position = 0; position < count; position++) yield countAt(page.view, from + position * 8);
}
