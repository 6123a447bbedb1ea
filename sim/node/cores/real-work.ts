/*
 * Notices a core that uses a real socket, timer, process or file. No fault would reach those, and the run could not repeat.
 */
import childProcess from "node:child_process";
import fs from "node:fs";
import { callersOf, detectEscapes, EscapeError, placeOf } from "../sandbox/escapes.ts";
import { replace } from "../sandbox/replace.ts";

/** Reading is harmless, and loading a module needs it. */
const writing = ["writeFileSync", "appendFileSync", "mkdirSync", "renameSync", "rmSync", "unlinkSync", "fsyncSync"];
const starting = ["execSync", "execFileSync", "spawnSync"];

/** @returns a function that ends it */
export function refuseRealWork(refuse: (problem: string) => void): () => void {
  const refusing = (action: string) =>
    function refused(): never {
      refuse(`it ${action}${placeOf(callersOf(refused))}`);
      throw new Error(`a core must not do that: it ${action}`);
    };
  const all = (names: readonly string[], action: string) =>
    Object.fromEntries(names.map((it) => [it, refusing(action)]));
  const restorers = [
    replace(fs, all(writing, "changes a real file")),
    replace(childProcess, all(starting, "starts a real process")),
    detectEscapes(
      (error) => refuse(error instanceof EscapeError ? error.problem : String(error)),
      () => true,
      () => undefined,
    ),
  ];
  return () => {
    for (const restore of restorers) restore();
  };
}
