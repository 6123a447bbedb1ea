/*
 * The one way from a source to a cached program. A recipe says what is compiled: etcd, or a command of a store file.
 */
import { join } from "node:path";
import { BuildError } from "./build-error.ts";
import { type CachedProgram, type CacheRequest, cachedOrBuilt, hintOnFirstBuild } from "./cache.ts";
import { findToolchain, readWholeProgram, type Toolchain } from "./toolchain.ts";

export interface BuildObserver {
  readonly signal: AbortSignal;
  /** A line that stays. */
  readonly onNote: (text: string) => void;
  /** A line that the next one replaces. */
  readonly onProgress: (text: string) => void;
}

export interface Workshop {
  readonly go: Toolchain;
  /** An empty folder. */
  readonly work: string;
  /** The path of the program. */
  readonly output: string;
}

export interface Recipe extends Pick<CacheRequest, "key" | "series" | "isNative" | "hasFacts"> {
  /** Printed if the cache lacks the program. */
  readonly note: string;
  /** Writes the program. @throws BuildError */
  compile(workshop: Workshop): Promise<void>;
}

/** @throws BuildError */
export function build(recipe: Recipe, observer: BuildObserver): Promise<CachedProgram> {
  return cachedOrBuilt({
    ...observer,
    ...recipe,
    async build(work) {
      observer.onNote(recipe.note + hintOnFirstBuild(recipe.series ?? recipe.key, recipe.isNative ? "bin" : "wasm"));
      const workshop = await workshopIn(work, observer);
      await recipe.compile(workshop);
      // The cache would keep a part of a program for ever.
      if (!recipe.isNative) readWholeProgram(workshop.output);
      return workshop.output;
    },
  });
}

/** @throws BuildError */
export async function workshopIn(work: string, { signal, onProgress }: BuildObserver): Promise<Workshop> {
  return { go: await findToolchain({ work, signal, onLine: onProgress }), work, output: join(work, "_program") };
}

/** Otherwise the cache would keep the edited code under the key of the earlier code. @throws BuildError */
export function requireUnchanged(name: string, fingerprints: { readonly before: string; readonly now: string }): void {
  if (fingerprints.before === fingerprints.now) return;
  throw new BuildError(`${name} was edited while Go read it: start the command again`);
}
