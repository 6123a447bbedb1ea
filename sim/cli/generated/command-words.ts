/*
 * Turns the command after `--` into the script of a generated folder.
 */

import { existsSync } from "node:fs";
import { basename, delimiter, join, resolve } from "node:path";
import { shellWord } from "../../../core/text.ts";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { isExecutable } from "../../../reports/host/paths.ts";
import { hideSecretsAmong, shellWordWithoutSecrets } from "../../../reports/host/secrets.ts";

const assignment = /^[A-Za-z_]\w*=/;

/** The file of `--check`, and its name in reports. */
export const checkCommand = { file: "eventually_check", title: "the check" } as const;

/** Its title is its name in reports. @param example a whole command line @throws UsageError */
export function commandOfWords(words: readonly string[], example: string) {
  const program = words.find((word) => !assignment.test(word));
  if (!program) throw new UsageError(`give a command after --, as in: ${example}`);
  const assigned = words.slice(0, words.indexOf(program));
  hideSecretsAmong(assigned.map((word) => [word.replace(/=.*/s, ""), word.replace(assignment, "")]));
  const line = [...(program === words[0] ? [] : ["env"]), ...words].map(shellWordWithoutSecrets).join(" ");
  const tool = words.find((word) => !/^(?:$|-|(?:env|npx)$)/.test(word) && !assignment.test(word)) ?? program;
  return { program, title: basename(tool), script: `#!/bin/sh\nexec ${line}\n` };
}

/** The script of `--check`, by its name. @throws UsageError */
export function filesOfCheck(check: string | undefined): { readonly [name: string]: string } {
  if (check?.trim() === "") throw new UsageError("--check is empty: give a command that fails if data is damaged");
  return check === undefined
    ? {}
    : { [checkCommand.file]: `#!/bin/sh\nexec /bin/sh -c ${shellWordWithoutSecrets(check)}\n` };
}

/** Looks it up on this computer. @throws UsageError */
export function pathOfProgram(program: string): string {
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
