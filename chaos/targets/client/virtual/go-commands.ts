/*
 * Decides which commands and options of `faultline run` can work in virtual time.
 */
import type { Helpers } from "../processes/job.ts";

const word = /(?:[^\s'"]|'[^']*'|"[^"]*")+/g;

/** Returns the words of a command line. Undefined: only a shell can run it. */
export function wordsOf(line: string): readonly string[] | undefined {
  if (/[|&;<>$`\\()*\n]|['"]/.test(line.replace(/'[^']*'|"[^"$`\\]*"/g, ""))) return undefined;
  return line.match(word)?.map((each) => each.replace(/'([^']*)'|"([^"]*)"/g, "$1$2"));
}

/** The helpers that are given, each with the name of its flag. */
export const helperLinesOf = (helpers: Helpers): readonly (readonly [flag: string, line: string])[] =>
  Object.entries(helpers).flatMap(([flag, lines = []]) => [lines].flat().map((line: string) => [flag, line] as const));

/** Returns why a helper that is no Go package cannot run, or undefined. */
export function whyNoShell(flag: string): string | undefined {
  if (flag === "setup" || flag === "then") return undefined;
  return `--${flag} runs together with the instances, so in virtual time it must be a Go package with plain arguments, such as --${flag} ./cmd/helper`;
}
