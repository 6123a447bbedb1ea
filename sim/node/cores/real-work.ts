/*
 * Notices a core that uses a real socket, timer, process or file. No fault would reach those, and the run could not repeat.
 */
import childProcess from "node:child_process";
import fs from "node:fs";
import { callersOf, detectEscapes, EscapeError, placeOf } from "../sandbox/escapes.ts";
import { replace } from "../sandbox/replace.ts";

/** Reading is harmless, and loading a module needs it. */
const writing = [
  ...[
    "writeFileSync",
    "appendFileSync",
    "copyFileSync",
    "truncateSync",
    "mkdirSync",
    "renameSync",
    "rmSync",
    "unlinkSync",
  ],
  ...["openSync", "writeSync", "writevSync", "ftruncateSync", "fsyncSync", "fdatasyncSync"],
];
const starting = ["execSync", "execFileSync", "spawnSync"];

/** A logger may write to the descriptors 1 and 2. */
const isHarmless = (name: string, [file, flags = "r"]: readonly unknown[]): boolean =>
  name === "openSync" ? flags === "r" || flags === fs.constants.O_RDONLY : file === 1 || file === 2;

/** @returns a function that ends it */
export function refuseRealWork(isWatching: () => boolean, refuse: (problem: string) => void): () => void {
  const guard = (module: object, names: readonly string[], action: string): (() => void) => {
    const guardedOf = (name: string, real: (...given: unknown[]) => unknown) =>
      function guarded(...given: unknown[]): unknown {
        if (!isWatching() || isHarmless(name, given)) return real(...given);
        refuse(`it ${action}${placeOf(callersOf(guarded))}`);
        throw new Error(`a core must not do that: it ${action}`);
      };
    return replace(module, Object.fromEntries(names.map((name) => [name, guardedOf(name, Reflect.get(module, name))])));
  };
  const restorers = [
    guard(fs, writing, "changes a real file"),
    guard(childProcess, starting, "starts a real process"),
    detectEscapes(
      (error) => refuse(error instanceof EscapeError ? error.problem : String(error)),
      isWatching,
      () => undefined,
    ),
  ];
  return () => {
    for (const restore of restorers) restore();
  };
}
