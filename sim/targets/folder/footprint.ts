/*
 * Records what the checks learn about the files that a fault has left.
 */

import { Extents, wholeFile } from "../../../scenarios/disk/extents.ts";
import { pagesAround } from "../../../scenarios/disk/pages.ts";
import { pathsBelow } from "../../../scenarios/disk/tree-image.ts";
import type { Footprint } from "../../../scenarios/targets/folder/search/points.ts";
import type { Disk } from "../../machine/disk.ts";
import type { Look } from "../../machine/disk-looks.ts";

interface Seen {
  readonly names: Set<string>;
  readonly pages: Extents;
  hasListing: boolean;
  hasStatus: boolean;
}

/** `Extents` cannot count an infinite range. */
const offsetMax = 2 ** 52;

/** Observes the disk from its creation on. Nodes that the checks create themselves do not count. */
export class FootprintRecorder {
  /** By their inodes, because the checks may rename them. */
  readonly #paths: ReadonlyMap<number, string>;
  readonly #present: ReadonlySet<string>;
  readonly #seen = new Map<string, Seen>();
  readonly #isRestored: boolean;

  /** @param isRestored no process has used the files since they were restored, so each truncation is one of the checks */
  constructor({ tree, looks }: Disk, { isRestored }: { readonly isRestored: boolean }) {
    this.#isRestored = isRestored;
    const nodes = [["", tree.root] as const, ...pathsBelow(tree.root)];
    this.#paths = new Map(nodes.map(([path, { inode }]) => [inode, path]));
    this.#present = new Set(nodes.map(([path]) => path));
    looks.observer = (look) => this.#note(look);
  }

  /** Undefined if no process has looked at the disk, so that something else has judged it. */
  get footprint(): Footprint | undefined {
    if (this.#seen.size === 0) return undefined;
    return Array.from(this.#seen, ([path, { names, pages, ...rest }]) => {
      const gaps = pages.gapsIn(wholeFile);
      return {
        path,
        ...rest,
        found: [...names].filter((name) => this.#present.has(`${path}/${name}`)),
        missing: [...names].filter((name) => !this.#present.has(`${path}/${name}`)),
        ranges: gaps.map((gap, at) => ({ start: gaps[at - 1]?.end ?? 0, end: gap.start })).filter(({ end }) => end > 0),
      };
    });
  }

  #note(look: Look): void {
    const path = this.#paths.get(look.node.inode);
    if (path === undefined) return;
    const seen = this.#seen.get(path) ?? {
      names: new Set(),
      pages: new Extents(),
      hasListing: false,
      hasStatus: false,
    };
    this.#seen.set(path, seen);
    if (look.at === "name") seen.names.add(look.name);
    if (look.at === "bytes") {
      const { start, end } = pagesAround(look);
      seen.pages.add({ start, end: Math.min(end, offsetMax, this.#isRestored ? look.node.content.truncatedTo : end) });
    }
    seen.hasListing ||= look.at === "listing";
    seen.hasStatus ||= look.at === "status";
  }
}
