/*
 * Reads a file .env. Node's `parseEnv` drops a wrong line in silence, and the test would then run with another setting
 * than its author believes.
 */

import { join } from "node:path";
import { isReadable } from "../host/paths.ts";
import { readTextFile } from "../host/text-file.ts";

/** One line `NAME=value`. */
export interface Assignment {
  readonly name: string;
  readonly value: string;
  /** The file and the line. */
  readonly place: string;
}

/** Matches each line. Only a value in quotes can have several. */
const statement =
  /[^\S\n]*(?:(?:export[^\S\n]+)?([\w.-]+)[^\S\n]*=[^\S\n]*("[^"]*"|'[^']*'|`[^`]*`|[^#\n]*))?([^\n]*)(?:\n|$)/g;

/** Returns the assignments in the order of the file, and warns of each line that may not mean what its author wants. */
export const readEnvFile = (path: string): readonly Assignment[] =>
  assignmentsIn(readTextFile(path), path, (warning) => process.stderr.write(`faultline: ${warning}\n`));

/** The same for the contents of that file. */
export function assignmentsIn(contents: string, path: string, warn?: (text: string) => void): readonly Assignment[] {
  const text = contents.replace(/\r\n?/g, "\n");
  return [...text.matchAll(statement)].flatMap(({ 1: name, 2: written = "", 3: rest = "", index }) => {
    const place = `${path}:${text.slice(0, index).split("\n").length}`;
    const problem = problemOf(name, written, rest);
    if (problem !== undefined) warn?.(`${place}: ${problem}`);
    if (name === undefined) return [];
    if (/^(["'`]).*\1$/s.test(written)) {
      const inner = written.slice(1, -1);
      return { name, place, value: written.startsWith('"') ? inner.replaceAll("\\n", "\n") : inner };
    }
    // A shell would keep the rest of `A=b#c`.
    if (/^#\S/.test(rest) && !/\s$/.test(written))
      warn?.(`${place}: the value of ${name} ends before #; put it in quotes to keep the rest`);
    return { name, place, value: written.trim() };
  });
}

/** Reads the file .env of a project. It leaves out each value that refers to a variable, because only some tools expand it. */
export function variablesOfProject(folder: string): { readonly [name: string]: string } {
  const file = join(folder, ".env");
  const lines = isReadable(file) ? readEnvFile(file) : [];
  const unclear = lines.filter(({ value }) => /\$\{\w/.test(value));
  for (const { name, place } of unclear)
    process.stderr.write(
      `faultline: ${place}: ${name} refers to another variable, so it is left out; if your programs do not read this file, add --set ${name}=VALUE\n`,
    );
  return Object.fromEntries(lines.filter((it) => !unclear.includes(it)).map(({ name, value }) => [name, value]));
}

/** @param rest the part of the line after the value */
function problemOf(name: string | undefined, written: string, rest: string): string | undefined {
  const hasRest = /^\s*[^#\s]/.test(rest);
  if (name === undefined)
    return hasRest ? "this line is no setting; write NAME=value, or begin a comment with #" : undefined;
  if (hasRest && /\n[^\n]*=\s*.$/.test(written)) return `the value of ${name} has no closing quote; add it`;
  if (hasRest)
    return `the value of ${name} goes on after its closing quote; a backslash escapes no quote, so put the whole value in quotes of another kind, as in ${name}='{"a":1}'`;
  return /^(["'`])(?!.*\1$)/s.test(written) ? `the value of ${name} has no closing quote; add it` : undefined;
}
