/*
 * Recognizes the power losses of one disk that leave the same files. It visits only what has unsynced changes.
 */

import type { Fates } from "./fates.ts";
import type { DirectoryNode, FileNode, NodeAttributes, TreeNode } from "./nodes.ts";
import { emptyPage, type Pages } from "./pages.ts";
import { type Piece, type Pieces, possibleNodesOf } from "./pieces.ts";

/** Two words. */
type Hash = readonly [number, number];

/** Equal keys stand for equal names, attributes and bytes. The bytes enter a key as a hash of 64 bits. */
export class Outcomes {
  readonly #pieces: Pieces;
  /** A number for each node that a piece concerns, and for the directories above them. */
  readonly #ids = new Map<TreeNode, number>();
  /** The durable entries among these nodes. */
  readonly #entries = new Map<TreeNode, Map<string, TreeNode>>();
  readonly #hashes = new WeakMap<Uint8Array, Hash>();

  constructor(pieces: Pieces) {
    this.#pieces = pieces;
    const concerned = new Set<TreeNode>(pieces.files.keys());
    for (const { names, attributes, replaced = [] } of pieces.disk.entries) {
      const nodes = [attributes?.node, ...replaced, ...names.flatMap(({ directory, node }) => [directory, node])];
      for (const node of nodes) if (node !== undefined) concerned.add(node);
    }
    const places = new Map<TreeNode, (readonly [DirectoryNode, string])[]>();
    for (const directory of possibleNodesOf(pieces.disk)) {
      if (directory.type !== "directory") continue;
      for (const [name, node] of directory.durableEntries)
        if (node.type === "directory" || concerned.has(node))
          places.set(node, [...(places.get(node) ?? []), [directory, name]]);
    }
    for (const node of concerned) {
      this.#ids.set(node, this.#ids.size);
      for (const [directory, name] of places.get(node) ?? []) {
        concerned.add(directory);
        this.#entries.set(directory, (this.#entries.get(directory) ?? new Map()).set(name, node));
      }
    }
  }

  /** @param contentOf replaces the bytes that the fates leave */
  keyOf(fates: Fates, contentOf = (file: FileNode) => fates.contentOf(file)): string {
    const { entries, attributes } = this.#namesAfter(fates.keeps);
    const keyOf = (node: TreeNode): unknown => {
      const { permissions, owner, group, extendedAttributes = [] } = attributes.get(node) ?? node;
      return [
        this.#ids.get(node),
        [permissions, owner, group],
        Array.from(extendedAttributes, String).sort((a, b) => Number(a > b) - Number(a < b)),
        node.type === "file" && this.#pieces.files.has(node) && this.#keyOfContent(node, contentOf(node)),
        [...(entries.get(node) ?? this.#entries.get(node) ?? [])]
          .sort(([a], [b]) => (a < b ? -1 : 1))
          .map(([name, child]) => [name, keyOf(child)]),
      ];
    };
    return JSON.stringify(keyOf(this.#pieces.disk.root));
  }

  #namesAfter(keeps: (piece: Piece) => boolean) {
    const entries = new Map<TreeNode, Map<string, TreeNode>>();
    const attributes = new Map<TreeNode, NodeAttributes>();
    for (const piece of this.#pieces.entries) {
      const { names, attributes: changed } = piece.change;
      if (changed && !keeps(piece) && !attributes.has(changed.node)) attributes.set(changed.node, changed.before);
      for (const { directory, name, node } of keeps(piece) ? names : []) {
        const own = entries.get(directory) ?? new Map(this.#entries.get(directory));
        entries.set(directory, own);
        if (node === undefined) own.delete(name);
        else own.set(name, node);
      }
    }
    return { entries, attributes };
  }

  /** A page that has its durable bytes again cancels out. */
  #keyOfContent(file: FileNode, pages: Pages): readonly number[] {
    const { durable } = file.content.pending;
    let [low, high] = [0, 0];
    for (const offset of pages.offsetsDifferingFrom(durable)) {
      for (const version of [pages, durable]) {
        const [first, second] = this.#hashOf(version.pageAt(offset) ?? emptyPage);
        low ^= mix(first ^ mix(offset / emptyPage.length));
        high ^= mix(second + mix(offset / emptyPage.length));
      }
    }
    return [pages.size, low, high];
  }

  #hashOf(page: Uint8Array): Hash {
    const known = this.#hashes.get(page);
    if (known !== undefined) return known;
    const words = new DataView(page.buffer, page.byteOffset, page.length);
    let [low, high] = [1, 2];
    for (let at = 0; at < page.length; at += 4) {
      const word = words.getInt32(at, true);
      low = mix(low ^ word);
      high = mix(high + word + at);
    }
    this.#hashes.set(page, [low, high]);
    return [low, high];
  }
}

/** Spreads each bit of a word over all bits. */
export function mix(word: number): number {
  const once = Math.imul(word ^ (word >>> 16), 0x85ebca6b);
  const twice = Math.imul(once ^ (once >>> 13), 0xc2b2ae35);
  return twice ^ (twice >>> 16);
}
