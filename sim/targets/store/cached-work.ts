/*
 * Remembers the result of costly work in the cache until its inputs change, as a build tool does. The inputs are values
 * that the caller knows before, and the files that the work turns out to depend on.
 */

import { lstatSync, readdirSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { unreachable } from "../../../core/index.ts";
import type { Source } from "../../../scenarios/verdict/run-result.ts";
import { cacheFolder, hashOf } from "../../go/compile/cache.ts";
import { unlessRefused } from "../../linux/files/host-files.ts";
import { keep, kept } from "./shared-cache.ts";

/** A result, and the files on which it depends. */
export interface Derived<Value> {
  readonly value: Value;
  readonly sources: readonly Source[];
}

interface Stamped<Value> extends Derived<Value> {
  readonly stamp: string;
}

/** Raise this number when `Stamped` changes, so that older entries are ignored. */
const format = 1;
/** The sandbox of a client replaces the clock later. */
const realNowMs = Date.now;

/** One entry of the cache. Create it before the work begins. */
export class Remembered<Value> {
  readonly #name: string;
  readonly #beganMs = realNowMs();

  /** @param inputs plain data */
  constructor(kind: string, inputs: unknown) {
    this.#name = `${kind}-${hashOf(JSON.stringify([format, inputs]))}`;
  }

  /** Returns undefined if there is no result, or if one of its sources has changed. */
  recall(): Derived<Value> | undefined {
    const known = kept<Stamped<Value>>(this.#name);
    return known !== undefined && known.stamp === stampOfAll(known.sources) ? known : undefined;
  }

  /** Stores nothing if a file or a listing has changed during the work, which may have read its older content. */
  store({ value, sources: all }: Derived<Value>): Derived<Value> {
    const sources = [...new Map(all.map((source) => [`${source.use} ${source.path}`, source])).values()];
    const stamped: Stamped<Value> = { value, sources, stamp: stampOfAll(sources) };
    const isFresh = ({ path, use }: Source): boolean => {
      const changedMs = use !== "lookedUp" && !isCached(path) ? statusOf(path)?.ctimeMs : undefined;
      return changedMs !== undefined && Math.floor(changedMs) > this.#beganMs && changedMs < realNowMs() + 1;
    };
    return sources.some(isFresh) ? stamped : keep(this.#name, stamped);
  }

  recallOr(derive: () => Derived<Value>): Derived<Value> {
    return this.recall() ?? this.store(derive());
  }
}

const stampOfAll = (sources: readonly Source[]): string => hashOf(sources.map(stampOf).join("\n"));
const statusOf = (path: string) => unlessRefused(() => lstatSync(path, { throwIfNoEntry: false }));
const namesIn = (path: string): readonly string[] => unlessRefused(() => readdirSync(path).sort()) ?? [];
/** Whether the file lies in the cache. Its name then identifies its content, and its times change with each use. */
export const isCached = (path: string): boolean => path.startsWith(`${cacheFolder()}/`);

/** Returns a text that changes whenever the same use of the path would give a guest another result. */
export function stampOf({ path, use }: Source): string {
  const stats = statusOf(path);
  if (stats === undefined || isCached(path)) return `${stats !== undefined}`;
  switch (use) {
    case "read":
      // The time of the inode also shows a copy that has kept its old date.
      return `${stats.ino} ${stats.size} ${stats.mtimeMs} ${stats.ctimeMs}`;
    case "listed": {
      // Python lists the folder of its script, in which the first command creates reports/out.
      const isOutput = (name: string): boolean => name === "reports" && `${namesIn(join(path, name))}` === "out";
      return `${namesIn(path).filter((name) => name !== "__pycache__" && !isOutput(name))}`;
    }
    case "lookedUp":
      return stats.isSymbolicLink() ? readlinkSync(path) : `${stats.mode} ${stats.isFile() && stats.size}`;
    default:
      return unreachable(use);
  }
}
