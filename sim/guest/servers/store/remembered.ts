/*
 * Remembers the result of costly work in the cache until its inputs change, as a build tool does. The inputs are values
 * that the caller knows before, and the files that the work turns out to depend on.
 */
import { existsSync, readdirSync, statSync } from "node:fs";
import { basename, dirname } from "node:path";
import { cacheFolder, hashOf } from "../../compile/cache.ts";
import { unlessRefused } from "../../native/files/host-files.ts";
import { keep, kept } from "./kept.ts";

/** A result, and the real paths on which it depends. They have the form of `HostFiles.sources`. */
export interface Derived<Value> {
  readonly value: Value;
  readonly sources: readonly string[];
}

interface Stamped<Value> extends Derived<Value> {
  readonly stamp: string;
}

/** The place of one result. */
export class Remembered<Value> {
  readonly #name: string;

  /** @param inputs plain data */
  constructor(kind: string, inputs: unknown) {
    this.#name = `${kind}-${hashOf(JSON.stringify(inputs))}`;
  }

  /** Returns undefined if there is no result, or if one of its sources has changed. */
  recall(): Derived<Value> | undefined {
    const known = kept<Stamped<Value>>(this.#name);
    return known !== undefined && known.stamp === stampOfAll(known.sources) ? known : undefined;
  }

  store({ value, sources: all }: Derived<Value>): Derived<Value> {
    const sources = [...new Set(all)];
    return keep<Stamped<Value>>(this.#name, { value, sources, stamp: stampOfAll(sources) });
  }

  recallOr(derive: () => Derived<Value>): Derived<Value> {
    return this.recall() ?? this.store(derive());
  }
}

const stampOfAll = (sources: readonly string[]): string => hashOf(sources.map(stampOf).join("\n"));

/** Changes with the content of a source. The time of the inode also shows a copy that has kept its old date. */
export function stampOf(path: string): string {
  // The name of a file in the cache has its hash, and each use changes its times.
  if (path.startsWith(`${cacheFolder()}/`)) return `${existsSync(path)}`;
  if (basename(path).startsWith("*.")) {
    const names = unlessRefused(() => readdirSync(dirname(path))) ?? [];
    return `${names.filter((name) => name.endsWith(basename(path).slice(1))).sort()}`;
  }
  const stats = unlessRefused(() => statSync(path, { throwIfNoEntry: false }));
  return stats?.isFile() ? `${stats.ino} ${stats.size} ${stats.mtimeMs} ${stats.ctimeMs}` : `${stats?.ino}`;
}
