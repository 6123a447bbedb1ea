/*
 * The user's files that one run has used. They can change under a search.
 */

import { lstatSync } from "node:fs";
import { counted } from "../../../../core/text.ts";
import type { LowerEntry } from "../../../../scenarios/disk/lower-node.ts";
import type { HashedFile } from "../../../../scenarios/plan/plan.ts";
import { hashOf } from "../../../go/compile/cache.ts";
import { BuildError } from "../../../go/compile/go/build-error.ts";
import { unlessRefused } from "../../../linux/files/host-files.ts";
import type { Scope } from "./scope.ts";

/** One for each thread. Clear it before each run. */
export class UsedFiles {
  readonly #scope: Scope;
  readonly #startMs: number;
  readonly #files = new Map<string, LowerEntry>();
  readonly #listings = new Map<string, readonly string[]>();

  constructor(scope: Scope, startMs: number) {
    this.#scope = scope;
    this.#startMs = startMs;
  }

  /** For the plan. A hash of the contents could reveal a short secret, so a file has only its size and its time. */
  get stamps(): HashedFile[] {
    const scope = this.#scope;
    return [
      ...Array.from(this.#files, ([path, { sizeBytes, modifiedMs }]) => ({
        name: scope.nameOf(path),
        hash: counted(sizeBytes, "byte"),
        modifiedMs,
      })),
      ...Array.from(this.#listings, ([path, names]) => ({
        name: `${scope.nameOf(path) || "."}/`,
        hash: hashOf(names.join("/")),
      })),
    ];
  }

  clear(): void {
    for (const each of [this.#files, this.#listings]) each.clear();
  }

  noteFile(file: LowerEntry): void {
    this.#files.set(file.path, file);
  }

  noteListing(path: string, names: readonly string[]): void {
    this.#listings.set(path, names);
  }

  /** A file that the user saves during a search would look damaged. @throws BuildError */
  requireUnchanged(): void {
    for (const path of this.#files.keys()) {
      const changedMs = unlessRefused(() => Math.floor(lstatSync(path).ctimeMs));
      if (changedMs === undefined || (changedMs > this.#startMs && changedMs <= Date.now()))
        throw new BuildError(
          `another program has changed ${path} during the test, and the command uses that file; leave it alone and run the test again, or give it to --ignore`,
        );
    }
  }
}
