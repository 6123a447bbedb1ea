/*
 * Takes the pages that an image shares with an older one out of it, and puts them back. Each thread has the files of the
 * set-up, so only the pages that have changed since then travel between threads.
 */

import { assert } from "../../core/index.ts";
import type { PageChunk } from "./page-table.ts";
import type { ContentImage, TreeImage } from "./tree-image.ts";

/** These gaps stand for what the base has at the same inode and position. No real page or chunk is empty. */
const pageOfBase: Uint8Array = new Uint8Array();
const chunkOfBase: PageChunk = new Map();

/** The image from which the trees of the other images were restored. */
export class ImageBase {
  readonly #contents: ReadonlyMap<number, ContentImage | undefined>;
  /** Images that share a chunk also share its reduced form. */
  readonly #reduced = new WeakMap<PageChunk, PageChunk>();

  constructor(base: TreeImage) {
    this.#contents = new Map(base.map(({ inode, content }) => [inode, content]));
  }

  /** The result must be completed before it is restored. */
  reduce(image: TreeImage): TreeImage {
    return this.#mapChunks(image, (chunk, old) => {
      if (chunk === old) return chunkOfBase;
      const reduced =
        this.#reduced.get(chunk) ?? mapValues(chunk, (page, index) => (page === old.get(index) ? pageOfBase : page));
      this.#reduced.set(chunk, reduced);
      return reduced;
    });
  }

  complete(image: TreeImage): TreeImage {
    return this.#mapChunks(image, (chunk, old) => {
      if (chunk.size === 0) return old;
      return mapValues(chunk, (page, index) => {
        const whole = page.length > 0 ? page : old.get(index);
        assert(whole !== undefined, "an image is completed from the base that has reduced it", index);
        return whole;
      });
    });
  }

  #mapChunks(image: TreeImage, change: (chunk: PageChunk, old: PageChunk) => PageChunk): TreeImage {
    return image.map((node) => {
      const [{ content }, base] = [node, this.#contents.get(node.inode)];
      if (content === undefined || base === undefined) return node;
      const chunks = mapValues(content.chunks, (chunk, number) => {
        const old = base.chunks.get(number);
        return old === undefined ? chunk : change(chunk, old);
      });
      return { ...node, content: { ...content, chunks } };
    });
  }
}

function mapValues<Value>(map: ReadonlyMap<number, Value>, change: (value: Value, key: number) => Value) {
  const changed = new Map<number, Value>();
  for (const [key, value] of map) changed.set(key, change(value, key));
  return changed;
}
