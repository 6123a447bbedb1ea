/*
 * The one way from a source to a cached program. It chooses the release of Go, and a recipe says what is compiled.
 */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { type CachedProgram, type CacheRequest, cachedOrBuilt, hintOnFirstBuild } from "./cache.ts";
import { BuildError, NoWebAssembly } from "./go/build-error.ts";
import { GoTooOld } from "./go/go-failure.ts";
import { exactReleaseFor, newestGo, releaseFor } from "./go/go-releases.ts";
import { findToolchain, readWholeProgram, type Toolchain } from "./go/toolchain.ts";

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

/** What decides the release of Go. */
export interface GoChoice {
  /** The versions that the user's own modules ask for. Those of other modules appear only during the build. */
  readonly asked: readonly string[];
  readonly isNative?: true;
  /** Returns what a user can do with code that needs a later Go than the simulator has. */
  readonly advice?: () => string;
}

export interface Recipe extends GoChoice, Pick<CacheRequest, "key" | "series" | "hasFacts"> {
  /** Begins the keys of similar builds, after which Go compiles less. The default is the series. */
  readonly family?: string;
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
    build(work) {
      const family = recipe.family ?? recipe.series ?? recipe.key;
      observer.onNote(recipe.note + hintOnFirstBuild(family, recipe.isNative ? "bin" : "wasm"));
      return inWorkshop(work, recipe, observer, async (workshop) => {
        await recipe.compile(workshop);
        // The cache would keep a part of a program for ever.
        if (!recipe.isNative) readWholeProgram(workshop.output);
        return workshop.output;
      });
    },
  });
}

/**
 * Runs the job below the folder, with the oldest release of Go that its modules allow. If Go refuses a dependency for its
 * go line, the job begins again with a later release.
 *
 * @throws BuildError
 */
export async function inWorkshop<Result>(
  folder: string,
  choice: GoChoice,
  observer: BuildObserver,
  job: (workshop: Workshop) => Promise<Result>,
): Promise<Result> {
  const { asked, isNative, advice } = choice;
  const releaseOf = (versions: readonly string[]): string =>
    releaseFor(versions) ?? (isNative ? exactReleaseFor(versions) : newestGo);
  const work = mkdtempSync(join(folder, "go-"));
  const go = await findToolchain(releaseOf(asked), { work, signal: observer.signal, onLine: observer.onProgress });
  try {
    return await job({ go, work, output: join(work, "_program") });
  } catch (error) {
    if (!(error instanceof GoTooOld)) throw error;
    const all = [...asked, error.needed];
    if (releaseOf(all) !== go.release && (isNative || releaseFor(all) !== undefined))
      return inWorkshop(folder, { ...choice, asked: all }, observer, job);
    const reason = `${error.message}, and virtual time has at most Go ${newestGo}`;
    throw new NoWebAssembly(reason, [`${reason}; use an earlier version of it`, advice?.() ?? []].flat().join("\n"));
  }
}

/** Otherwise the cache would keep the edited code under the key of the earlier code. @throws BuildError */
export function requireUnchanged(name: string, fingerprints: { readonly before: string; readonly now: string }): void {
  if (fingerprints.before === fingerprints.now) return;
  throw new BuildError(`${name} was edited while Go read it: start the command again`);
}
