/*
 * The user's files that one run has used. They can change under a search, and the command can print their secrets.
 */

import { lstatSync } from "node:fs";
import { basename } from "node:path";
import { counted } from "../../../../../core/text.ts";
import { isBelow } from "../../../../../reports/paths.ts";
import type { LowerEntry } from "../../../../../scenarios/disk/lower-node.ts";
import { lowerBytesOf } from "../../../../../scenarios/disk/overlay.ts";
import { maskOfContents } from "../../../../../scenarios/folder/copy/contents-mask.ts";
import type { HashedFile } from "../../../../../scenarios/plan/plan.ts";
import { hashOf } from "../../../compile/cache.ts";
import { BuildError } from "../../../compile/go/build-error.ts";
import { unlessRefused } from "../../../native/files/host-files.ts";
import type { Scope } from "./scope.ts";

const maskedBytesMax = 2 ** 20;
const privateName = /^\.env|\.(?:env|pem|key)$|^\.\w+rc(?:\.yml)?$/;

/** One for each thread. Clear it before each run. */
export class UsedFiles {
  readonly #scope: Scope;
  readonly #startMs: number;
  readonly #files = new Map<string, LowerEntry>();
  readonly #listings = new Map<string, readonly string[]>();
  readonly #private = new Set<LowerEntry>();
  readonly #masks = new Map<string, (text: string) => string>();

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
    for (const each of [this.#files, this.#listings, this.#private]) each.clear();
  }

  noteFile(file: LowerEntry): void {
    const [{ path, sizeBytes }, scope] = [file, this.#scope];
    if (this.#files.has(path)) return;
    this.#files.set(path, file);
    const isOutside = !isBelow(path, scope.project) || scope.isSetting(path);
    if ((isOutside || privateName.test(basename(path))) && file.type === "file" && sizeBytes <= maskedBytesMax)
      this.#private.add(file);
  }

  noteListing(path: string, names: readonly string[]): void {
    this.#listings.set(path, names);
  }

  /** Hides what a text quotes from the files outside the project, and from files such as .env. */
  readonly mask = (text: string): string =>
    [...this.#private].reduce((masked, file) => {
      const contents = () => Buffer.concat(Array.from(lowerBytesOf(file), ([, bytes]) => bytes)).toString();
      const mask = this.#masks.get(file.path) ?? maskOfContents(contents());
      this.#masks.set(file.path, mask);
      return mask(masked);
    }, text);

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
