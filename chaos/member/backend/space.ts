/*
 * Adds up the space that keys use, by prefix, in one pass over the bucket `key`. Sizes are those of the stored entries,
 * without the unused parts of pages.
 */
import { isTombstone, StoredFields } from "../../../core/index.ts";
import { SizeTable } from "./size-table.ts";

export interface SpaceQuery {
  /** Only keys with this prefix count. */
  readonly prefix: Uint8Array;
  /** Number of path segments after that prefix by which keys are grouped. */
  readonly depth: number;
}

export interface Usage {
  /** Keys that exist now, and the size of their newest revisions. */
  objects: number;
  bytes: number;
  /** Older revisions and tombstones, which a compaction at the current revision would free. */
  oldRevisions: number;
  oldBytes: number;
}

export interface Space {
  /** The largest first. A key counts only for the longest of these prefixes that it has. */
  readonly prefixes: readonly (Usage & { readonly prefix: Buffer })[];
  /** The keys of all further prefixes. */
  readonly other: Usage;
  readonly total: Usage;
}

/** Beyond this number, a new prefix counts for its first segment. Beyond twice this number it counts as `other`. */
const prefixesMax = 5_000;
const prefixBytesMax = 512;
const slash = 0x2f;

export const sizeOfUsage = ({ bytes, oldBytes }: Usage): number => bytes + oldBytes;

export class SpaceCounter {
  readonly #query: SpaceQuery;
  readonly #fields = new StoredFields();
  readonly #sizes = new SizeTable();
  /** By the prefix as Latin-1 text. */
  readonly #usages = new Map<string, Usage>();
  readonly #other = sum([]);

  constructor(query: SpaceQuery) {
    this.#query = query;
  }

  /** Counts one entry. Entries must come in the order of their revisions. */
  add(revision: Uint8Array, stored: Uint8Array): void {
    this.#fields.read(stored);
    const { keyFrom, keyTo } = this.#fields;
    const key = Buffer.from(stored.buffer, stored.byteOffset + keyFrom, keyTo - keyFrom);
    if (!this.#query.prefix.every((byte, position) => key[position] === byte)) return;
    const usage =
      this.#usageOf(key, this.#query.depth, prefixesMax) ?? this.#usageOf(key, 1, 2 * prefixesMax) ?? this.#other;
    const size = revision.length + stored.length;
    const current = isTombstone(revision) ? 0 : size;
    const previous = this.#sizes.exchange(key, current);
    const moreObjects = Math.sign(current) - Math.sign(previous);
    usage.objects += moreObjects;
    usage.bytes += current - previous;
    usage.oldRevisions += 1 - moreObjects;
    usage.oldBytes += size - (current - previous);
  }

  /** @param limit number of prefixes to list */
  result(limit: number): Space {
    const sorted = [...this.#usages].sort(
      ([a, one], [b, two]) => sizeOfUsage(two) - sizeOfUsage(one) || (a < b ? -1 : 1),
    );
    const prefixes = sorted.slice(0, limit).map(([text, usage]) => ({ prefix: Buffer.from(text, "latin1"), ...usage }));
    const other = sum([this.#other, ...sorted.slice(limit).map(([, usage]) => usage)]);
    return { prefixes, other, total: sum([...prefixes, other]) };
  }

  /** @returns undefined for a new prefix if there are `countMax` already */
  #usageOf(key: Buffer, depth: number, countMax: number): Usage | undefined {
    let end = this.#query.prefix.length;
    for (let level = 0; level < depth; level++) {
      const next = key.indexOf(slash, end + 1);
      // A key without a further slash is listed by itself only directly below the requested prefix.
      if (next >= 0) end = next + 1;
      else if (level === 0) end = key.length;
    }
    const prefix = key.toString("latin1", 0, Math.min(end, this.#query.prefix.length + prefixBytesMax));
    if (!this.#usages.has(prefix) && this.#usages.size < countMax) this.#usages.set(prefix, sum([]));
    return this.#usages.get(prefix);
  }
}

function sum(usages: readonly Usage[]): Usage {
  const of = (field: keyof Usage): number => usages.reduce((total, usage) => total + usage[field], 0);
  return { objects: of("objects"), bytes: of("bytes"), oldRevisions: of("oldRevisions"), oldBytes: of("oldBytes") };
}
