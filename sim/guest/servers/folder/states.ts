/*
 * Recognizes equal states of a machine, so that each is checked once.
 */

import { createHash } from "node:crypto";
import type { ContentImage, TreeImage } from "../../../../scenarios/disk/tree-image.ts";
import type { MachineState } from "../../../../scenarios/folder/search/points.ts";

const hashOf = (data: string | Uint8Array): string => createHash("sha256").update(data).digest("base64");

/** The states of one run. They share their equal files, so many states of a large disk fit into memory. */
export class States {
  /** A page never changes. */
  readonly #pageHashes = new WeakMap<Uint8Array, string>();
  readonly #contents = new Map<string, ContentImage>();

  /** The notes count too: the same files can be right before an acknowledgement, and wrong after it. */
  add(state: Omit<MachineState, "hash">): MachineState {
    const [disk, notes, memory] = [this.#shared(state.disk), this.#shared(state.notes), this.#shared(state.memory)];
    const hash = hashOf(JSON.stringify([disk.lines, notes.lines, memory.lines]));
    return { hash, wallMs: state.wallMs, disk: disk.image, notes: notes.image, memory: memory.image };
  }

  #shared(given: TreeImage): { readonly image: TreeImage; readonly lines: readonly string[] } {
    const lastNames = new Map(given.map(({ inode, path }) => [inode, path]));
    const lines: string[] = [];
    const image = given.map((node) => {
      const { path, inode, permissions, givenModifiedNs, target, content } = node;
      const hash = content && this.#hashOfContent(content);
      lines.push([path, lastNames.get(inode), permissions, givenModifiedNs, target, hash].join("\0"));
      if (content === undefined || hash === undefined) return node;
      const known = this.#contents.get(hash) ?? content;
      this.#contents.set(hash, known);
      return { ...node, content: known };
    });
    return { image, lines: lines.sort() };
  }

  #hashOfContent({ size, pages }: ContentImage): string {
    const parts = pages.map(([offset, page]) => {
      const hash = this.#pageHashes.get(page) ?? hashOf(page);
      this.#pageHashes.set(page, hash);
      return `${offset} ${hash}`;
    });
    return hashOf(`${size} ${parts.join()}`);
  }
}
