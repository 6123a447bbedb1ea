/*
 * Generates the folder of commands that `faultline crash` searches.
 */

import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { relative, resolve } from "node:path";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { isBelow } from "../../../reports/host/paths.ts";
import { type CopySettings, copyFileName } from "../../../scenarios/targets/folder/copy/copy.ts";
import { readSettings } from "../../../scenarios/targets/folder/settings.ts";
import { ignoredAmong } from "../../targets/folder/copy/ignored.ts";
import { projectAround } from "../../targets/folder/copy/scope.ts";
import { checkCommand, commandOfWords, filesOfCheck, pathOfProgram } from "../generated/command-words.ts";
import type { GeneratedFolder } from "../generated/folder-search.ts";

/** The flags that enter the folder. */
export interface FolderFlags {
  readonly check?: string;
  readonly except?: readonly string[];
  readonly include?: readonly string[];
  readonly ignore?: readonly string[];
  readonly readOnly?: readonly string[];
  readonly date?: string;
  readonly commandS: number;
}

const driverName = "singleton_driver_command";

/** @param words the command @throws UsageError */
export function generateFolder(words: readonly string[], flags: FolderFlags): GeneratedFolder {
  const { check, include = [], ignore = [], readOnly = [], commandS, date } = flags;
  const { program, title, script } = commandOfWords(words, "faultline crash -- prettier --write .");
  for (const [name, paths] of [
    ["--include", include],
    ["--read-only", readOnly],
  ] as const) {
    const missing = paths.find((path) => !existsSync(path) && !(name === "--include" && isUncompared(path)));
    if (missing !== undefined)
      throw new UsageError(`${name} ${missing}: this path does not exist; give a file or a directory of your project`);
  }
  if (ignore.includes("")) throw new UsageError("--ignore is empty: give a file or a directory");
  if (readOnly.some((path) => /^(?:\.\.\/?)*$/.test(relative(".", path))))
    throw new UsageError("--read-only must not contain the current folder: give a file or a directory in it");
  const except = (flags.except ?? []).flatMap((list) => list.split(/[+,]/)).join("+");
  const settings = readSettings({ except, ...(date !== undefined && { date }) }, []);
  if ("problem" in settings) throw new UsageError(`--${settings.problem}`);
  const files = {
    [driverName]: script,
    ...filesOfCheck(check),
    ".env": `commandMs=${commandS * 1_000}\nexcept=${except}\n${date === undefined ? "" : `date=${date}\n`}`,
  };
  const value: Omit<CopySettings, "from"> = {
    format: 2,
    named: [...new Set([pathOfProgram(program), ...pathsIn([...words, check ?? ""])])],
    include: include.map(portablePathOf),
    ignore: ignore.map(portablePathOf),
    readOnly,
    titles: [{ file: driverName, title }, checkCommand],
  };
  return { files, settings: { name: copyFileName, value } };
}

/** The command may create such a path, as a file or as a directory. */
function isUncompared(path: string): boolean {
  const [project, absolute] = [projectAround(process.cwd()), resolve(path)];
  return !isBelow(absolute, project) || ignoredAmong(project, [absolute, `${absolute}/`]).size > 0;
}

/** A kept folder also runs in another checkout, and with another home. */
function portablePathOf(path: string): string {
  const isOfHome = isBelow(path, homedir()) && !isBelow(path, projectAround(process.cwd()));
  return isOfHome ? `~/${relative(homedir(), path)}` : relative(".", path) || ".";
}

/** A word can be a path, or have some inside, as in `--file=a.txt` or the script of `sh -c`. */
const pathsIn = (words: readonly string[]): string[] =>
  words.flatMap((word) => [word, ...word.split(/[\s=:;,|&<>()"'`]+/)]).filter((part) => existsSync(part));
