/*
 * Names the tuning servers, which are folders of test/planted, and finds their bugs.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** A server with its bugs. */
export interface TuningSet {
  readonly name: string;
  readonly bugs: readonly string[];
  /** Returns the text for `--target`. The bug "none" gives the correct server. */
  targetWith(bug: string): string;
}

const planted = join(import.meta.dirname, "../../planted");

/** The names of all sets. */
export const setNames = ["epoch-kv", "list-raft", "small-raft"];

/** Reads the names of the bugs from the calls of `bug` in the server's sources. */
export function tuningSet(name: string): TuningSet {
  if (!setNames.includes(name)) throw new Error(`--set ${name}: give one of ${setNames.join(", ")}`);
  const folder = join(planted, name);
  const bugs = readdirSync(folder).flatMap(
    (file) => readFileSync(join(folder, file), "utf8").match(/(?<=\bbug\(")[a-z-]+/g) ?? [],
  );
  return { name, bugs: [...new Set(bugs)].sort(), targetWith: (bug) => `${join(folder, "store.ts")}:bug=${bug}` };
}

/** Returns the bug whose occasion a line of a server's log reports, or undefined for any other line. */
export const occasionIn = (line: string): string | undefined =>
  /^occasion ([a-z -]+)$/.exec(line)?.[1]?.replaceAll(" ", "-");
