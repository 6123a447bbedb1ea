/*
 * Writes the folder of commands that `faultline crash` searches.
 */

import { chmodSync, existsSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { homedir } from "node:os";
import { basename, delimiter, join, relative, resolve } from "node:path";
import { shellWord } from "../../../core/text.ts";
import { UsageError } from "../../../reports/exit-code.ts";
import { createDirectory, replaceTextFile } from "../../../reports/files/output.ts";
import { isBelow, isExecutable } from "../../../reports/paths.ts";
import { type CopySettings, copyFileName } from "../../../scenarios/folder/copy/copy.ts";
import { readSettings } from "../../../scenarios/folder/settings.ts";
import { ignoredAmong } from "../../guest/servers/folder/copy/ignored.ts";
import { projectAround } from "../../guest/servers/folder/copy/scope.ts";

/** The flags that enter the folder. */
export interface FolderFlags {
  readonly check?: string;
  readonly except?: readonly string[];
  readonly include?: readonly string[];
  readonly ignore?: readonly string[];
  readonly readOnly?: readonly string[];
  readonly commandS: number;
}

/** A folder that is not written yet. */
export interface GeneratedFolder {
  /** Their texts, by their names. */
  readonly files: { readonly [name: string]: string };
  readonly copy: Omit<CopySettings, "from">;
}

const [driverName, checkName] = ["singleton_driver_command", "eventually_check"];
/** The name of `--check` in reports. */
export const checkTitle = "the check";
const assignment = /^[A-Za-z_]\w*=/;

/** @param words the command @throws UsageError */
export function generateFolder(words: readonly string[], flags: FolderFlags): GeneratedFolder {
  const { check, include = [], ignore = [], readOnly = [], commandS } = flags;
  const program = words.find((word) => !assignment.test(word));
  if (!program) throw new UsageError("give a command after --, as in: faultline crash -- prettier --write .");
  if (check?.trim() === "") throw new UsageError("--check is empty: give a command that fails if data is damaged");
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
  const settings = readSettings({ except }, []);
  if ("problem" in settings) throw new UsageError(`--${settings.problem}`);
  const line = [...(program === words[0] ? [] : ["env"]), ...words].map(shellWord).join(" ");
  const tool = words.find((word) => !/^(?:$|-|(?:env|npx)$)/.test(word) && !assignment.test(word)) ?? program;
  return {
    files: {
      [driverName]: `#!/bin/sh\nexec ${line}\n`,
      ...(check !== undefined && { [checkName]: `#!/bin/sh\nexec /bin/sh -c ${shellWord(check)}\n` }),
      ".env": `commandMs=${commandS * 1_000}\nexcept=${except}\n`,
    },
    copy: {
      format: 2,
      named: [...new Set([pathOfProgram(program), ...pathsIn([...words, check ?? ""])])],
      include: include.map(portablePathOf),
      ignore: ignore.map(portablePathOf),
      readOnly,
      titles: [
        { file: driverName, title: basename(tool) },
        { file: checkName, title: checkTitle },
      ],
    },
  };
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

/** Replaces only a folder that it has generated, and no script that the user may have edited. @throws UsageError */
export function writeFolder(path: string, { files, copy }: GeneratedFolder): void {
  createDirectory(path);
  if (readdirSync(path).length > 0 && !existsSync(join(path, copyFileName)))
    throw new UsageError(`${path} has other files: give --keep a new or empty directory`);
  const edited = [...Object.keys(files), checkName].find(
    (name) => existsSync(join(path, name)) && readFileSync(join(path, name), "utf8") !== files[name],
  );
  if (edited !== undefined)
    throw new UsageError(
      `${join(path, edited)} has other contents than this command needs: remove it, or give --keep a new directory`,
    );
  const from = relative(realpathSync(path), process.cwd());
  replaceTextFile(join(path, copyFileName), `${JSON.stringify({ ...copy, from }, undefined, 2)}\n`);
  for (const [name, text] of Object.entries(files)) {
    replaceTextFile(join(path, name), text);
    if (text.startsWith("#!")) chmodSync(join(path, name), 0o755);
  }
}

/** A word can be a path, or have some inside, as in `--file=a.txt` or the script of `sh -c`. */
const pathsIn = (words: readonly string[]): string[] =>
  words.flatMap((word) => [word, ...word.split(/[\s=:;,|&<>()"'`]+/)]).filter((part) => existsSync(part));

function pathOfProgram(program: string): string {
  const folders = process.env["PATH"]?.split(delimiter) ?? [];
  const path = (program.includes("/") ? [program] : folders.map((folder) => resolve(folder, program))).find(
    isExecutable,
  );
  if (path !== undefined) return path;
  throw new UsageError(`cannot run ${shellWord(program)}: ${remedyFor(program)}`);
}

function remedyFor(program: string): string {
  if (isExecutable(program)) return `it is not in PATH; write ./${program}`;
  if (existsSync(program)) return "it is no executable file; run chmod +x on it, or name its interpreter first";
  if (isExecutable(join("node_modules/.bin", program))) return `it is not in PATH; write node_modules/.bin/${program}`;
  if (/\s/.test(program))
    return `no program has this name; leave the quotes out, or write -- sh -c ${shellWord(program)}`;
  return "the program was not found; install it, or give its path";
}
