/*
 * Writes a bbolt file in one pass: leaf pages as entries arrive, branch pages when a bucket is complete, then the root.
 * The first pages, which refer to the rest, are written last. The file has no free pages. Memory use: one chunk, one
 * page, and one key for each leaf page of the current bucket.
 */
import { assert } from "../../../../core/index.ts";
import {
  bucketElementFlag,
  bucketHeaderBytes,
  elementBytes,
  encodeMeta,
  pageFlags,
  pageHeaderBytes,
  standardPageSize as pageSize,
  putCount,
  putPageHeader,
} from "../../../../core/wire/bbolt/format.ts";

/** Receives the file, mostly in order of position. The first pages come last. */
export interface FileSink {
  write(bytes: Uint8Array, position: number): void;
  /** Only the first pages and the size are wanted. Leaves are then counted, but not written. */
  readonly isMeasuring?: boolean;
}

/** Collects the elements of a leaf page: their bytes, one after the other, and the length of each part. */
class Elements {
  /** Alternating lengths of keys and values. */
  readonly lengths: number[] = [];
  #bytes = new Uint8Array(pageSize);
  #used = 0;

  get count(): number {
    return this.lengths.length >> 1;
  }

  /** Size of the page with these elements. */
  get pageBytes(): number {
    return pageHeaderBytes + this.count * elementBytes + this.#used;
  }

  /** Keys and values without element headers. */
  get data(): Uint8Array {
    return this.#bytes.subarray(0, this.#used);
  }

  /** A copy of the first key. */
  get firstKey(): Uint8Array {
    return this.#bytes.slice(0, this.lengths[0]);
  }

  /** Like {@link add}, but copies only the first key. */
  measure(key: Uint8Array, value: Uint8Array): void {
    if (this.#used === 0) this.#bytes.set(key);
    this.#used += key.length + value.length;
    this.lengths.push(key.length, value.length);
  }

  add(key: Uint8Array, value: Uint8Array): void {
    const end = this.#used + key.length + value.length;
    if (end > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(end, 2 * this.#bytes.length));
      larger.set(this.data);
      this.#bytes = larger;
    }
    this.#bytes.set(key, this.#used);
    this.#bytes.set(value, this.#used + key.length);
    this.#used = end;
    this.lengths.push(key.length, value.length);
  }

  clear(): void {
    this.lengths.length = 0;
    this.#used = 0;
    if (this.#bytes.length > 16 * pageSize) this.#bytes = new Uint8Array(pageSize);
  }
}

/** A page and the smallest key below it. */
interface Child {
  readonly key: Uint8Array;
  readonly page: number;
}

const chunkBytes = 256 * 1024;
/** Two meta pages and the free list. */
const firstPages = 3;

export class BboltWriter {
  readonly #sink: FileSink;
  readonly #chunk = new Uint8Array(chunkBytes);
  #chunkUsed = 0;
  #written = firstPages * pageSize;
  #nextPage = firstPages;
  readonly #buckets: { readonly name: Uint8Array; readonly value: Uint8Array }[] = [];
  #open = false;

  constructor(sink: FileSink) {
    this.#sink = sink;
  }

  /** Starts the next bucket. The previous one must have ended. Names must be in byte order. */
  bucket(name: string): BucketWriter {
    assert(!this.#open, "one bucket is written at a time");
    this.#open = true;
    const { isMeasuring = false } = this.#sink;
    return new BucketWriter({
      isMeasuring,
      leaf: (elements) => (isMeasuring ? this.#skip(elements.pageBytes) : this.#leaf(elements, 0)),
      end: (leaves) => {
        this.#open = false;
        this.#buckets.push({ name: new TextEncoder().encode(name), value: this.#bucketValue(leaves) });
      },
    });
  }

  /** @returns the length of the file in bytes */
  finish(): number {
    assert(!this.#open, "the last bucket was ended");
    const elements = new Elements();
    for (const { name, value } of this.#buckets) elements.add(name, value);
    const root = this.#leaf(elements, bucketElementFlag);
    this.#flush();
    const head = new Uint8Array(firstPages * pageSize);
    const view = new DataView(head.buffer);
    for (const page of [0, 1]) {
      putPageHeader(view, page * pageSize, { id: page, flags: pageFlags.meta, count: 0, overflow: 0 });
      // The newer meta page is at the position that bbolt uses for even transactions.
      const meta = { pageSize, rootPage: root, freelistPage: 2, highWater: this.#nextPage, transaction: 2 - page };
      head.set(encodeMeta(meta), page * pageSize + pageHeaderBytes);
    }
    putPageHeader(view, 2 * pageSize, { id: 2, flags: pageFlags.freelist, count: 0, overflow: 0 });
    this.#sink.write(head, 0);
    return this.#nextPage * pageSize;
  }

  /** An empty bucket is stored inline in its own entry. */
  #bucketValue(leaves: readonly Child[]): Uint8Array {
    const inline = leaves.length === 0;
    const value = new Uint8Array(bucketHeaderBytes + (inline ? pageHeaderBytes : 0));
    const view = new DataView(value.buffer);
    if (inline) putPageHeader(view, bucketHeaderBytes, { id: 0, flags: pageFlags.leaf, count: 0, overflow: 0 });
    else putCount(view, 0, this.#treeOver(leaves));
    return value;
  }

  /** Adds levels of branch pages until one page is the root. */
  #treeOver(leaves: readonly Child[]): number {
    let level = leaves;
    while (level.length > 1) {
      const above: Child[] = [];
      let from = 0;
      let bytes = pageHeaderBytes;
      for (let to = 0; to <= level.length; to++) {
        const child = level[to];
        const size = elementBytes + (child?.key.length ?? 0);
        if (child !== undefined && (bytes + size <= pageSize || to - from < 2)) {
          bytes += size;
          continue;
        }
        above.push(this.#branch(level.slice(from, to), bytes));
        from = to;
        bytes = pageHeaderBytes + size;
      }
      level = above;
    }
    return (level[0] as Child).page;
  }

  /** Allocates a page like {@link #take}, without its bytes. */
  #skip(bytes: number): number {
    const id = this.#nextPage;
    this.#nextPage += Math.ceil(bytes / pageSize);
    return id;
  }

  /** @param flags of every element */
  #leaf(elements: Elements, flags: number): number {
    const { count, lengths } = elements;
    const { id, page, view } = this.#take(elements.pageBytes, pageFlags.leaf, count);
    let at = pageHeaderBytes;
    let data = pageHeaderBytes + count * elementBytes;
    page.set(elements.data, data);
    for (let number = 0; number < lengths.length; number += 2) {
      const keyLength = lengths[number] as number;
      const valueLength = lengths[number + 1] as number;
      view.setUint32(at, flags, true);
      view.setUint32(at + 4, data - at, true);
      view.setUint32(at + 8, keyLength, true);
      view.setUint32(at + 12, valueLength, true);
      at += elementBytes;
      data += keyLength + valueLength;
    }
    return id;
  }

  #branch(children: readonly Child[], bytes: number): Child {
    const { id, page, view } = this.#take(bytes, pageFlags.branch, children.length);
    let at = pageHeaderBytes;
    let data = pageHeaderBytes + children.length * elementBytes;
    for (const child of children) {
      view.setUint32(at, data - at, true);
      view.setUint32(at + 4, child.key.length, true);
      putCount(view, at + 8, child.page);
      page.set(child.key, data);
      at += elementBytes;
      data += child.key.length;
    }
    return { key: (children[0] as Child).key, page: id };
  }

  /** Allocates a page with enough overflow pages for `bytes`. Everything after its header is zero. */
  #take(bytes: number, flags: number, count: number): { id: number; page: Uint8Array; view: DataView } {
    const pages = Math.ceil(bytes / pageSize);
    const size = pages * pageSize;
    if (this.#chunkUsed + size > chunkBytes) this.#flush();
    const id = this.#nextPage;
    this.#nextPage += pages;
    let page: Uint8Array;
    if (size > chunkBytes) {
      page = new Uint8Array(size);
      this.#large = page;
    } else {
      page = this.#chunk.subarray(this.#chunkUsed, this.#chunkUsed + size).fill(0);
      this.#chunkUsed += size;
    }
    const view = new DataView(page.buffer, page.byteOffset, size);
    putPageHeader(view, 0, { id, flags, count, overflow: pages - 1 });
    return { id, page, view };
  }

  /** A page larger than a chunk. The caller fills it after allocation; it is written before the next allocation. */
  #large: Uint8Array | undefined;

  #flush(): void {
    for (const piece of [this.#large, this.#chunk.subarray(0, this.#chunkUsed)]) {
      if (piece === undefined || piece.length === 0) continue;
      this.#sink.write(piece, this.#written);
      this.#written += piece.length;
    }
    this.#large = undefined;
    this.#chunkUsed = 0;
  }
}

interface BucketFile {
  readonly isMeasuring: boolean;
  /** @returns the id of the page */
  leaf(elements: Elements): number;
  end(leaves: readonly Child[]): void;
}

/** Writes the entries of one bucket. Keys must ascend in byte order. The bytes are copied immediately. */
export class BucketWriter {
  readonly #file: BucketFile;
  readonly #elements = new Elements();
  readonly #leaves: Child[] = [];

  constructor(file: BucketFile) {
    this.#file = file;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    const { count, pageBytes } = this.#elements;
    if (count > 0 && pageBytes + elementBytes + key.length + value.length > pageSize) this.#flush();
    if (this.#file.isMeasuring) this.#elements.measure(key, value);
    else this.#elements.add(key, value);
  }

  end(): void {
    if (this.#elements.count > 0) this.#flush();
    this.#file.end(this.#leaves);
  }

  #flush(): void {
    const page = this.#file.leaf(this.#elements);
    this.#leaves.push({ key: this.#elements.firstKey, page });
    this.#elements.clear();
  }
}
