/*
 * Prints labelled lines. Only this file adds colour, so no file, JSON object or error message ever has any.
 */

import { styleText } from "node:util";
import { afterVerdict, exitCodeOf, PrintedError } from "./exit-code.ts";
import { type Line, labels, margin, row, shown } from "./labels.ts";
import { maskedValues } from "./secrets.ts";
import { withEscapes } from "./terminal.ts";

type Style = Parameters<typeof styleText>[0];

/** Each pattern matches the part of a line that gets the style. */
const styles: readonly (readonly [RegExp, Style])[] = [
  [/(?<=^failure {2}).+/, "bold"],
  [/(?<=^ +)expected .*/, "green"],
  [/(?<=^ +)received .*/, "red"],
  [/(?<=^.{10,16} )>[a-z]+ .*/, "red"],
  ...Object.entries(labels).map(([label, style]): [RegExp, Style] => [
    new RegExp(`^${label}(?= {${margin.length - label.length}})`),
    style,
  ]),
];

/** A line break would spoil a command that the user copies. */
const isProse =
  /^(?!repeat|accept|must run|report|wrote|holds|violated|unknown|.*\bfaultline [a-z]+ |.*cp -R)[a-z ]{8} \S/;

function wrapped(line: string, columns = Infinity): string {
  if (line.length <= columns || columns < 4 * margin.length || !isProse.test(line)) return line;
  const pieces = line.slice(margin.length).match(new RegExp(`\\S.{0,${columns - margin.length - 1}}(?= |$)|\\S+`, "g"));
  return `${line.slice(0, margin.length)}${pieces?.join(`\n${margin}`)}`;
}

/** A terminal gets colour, and long sentences stay beside their labels. */
export function printLines(stream: NodeJS.WriteStream, lines: readonly string[]): void {
  if (lines.length === 0) return;
  const painted = (line: string): string =>
    styles.reduce((text, [part, style]) => text.replace(part, (it) => styleText(style, it, { stream })), line);
  // The stream would escape the colours in a string, and its mask could miss a secret that they or a line break divide.
  const safe = withEscapes(maskedValues(lines.join("\n"))).split("\n");
  const all = safe.flatMap((line) => wrapped(line, stream.columns).split("\n"));
  stream.write(Buffer.from(`${all.map(painted).join("\n")}\n`));
}

/** A result goes to standard output, unless `--json` needs that. */
export const printResult = (
  lines: readonly Line[],
  { json, verbose }: { readonly json?: boolean | undefined; readonly verbose?: boolean | undefined },
): void => printLines(json ? process.stderr : process.stdout, shown(lines, verbose));

/** As `afterVerdict`. If an error ends the command, its last line is still a verdict. @throws PrintedError */
export async function writeResults<Result>(
  verdict: string,
  flags: Parameters<typeof printResult>[1],
  write: () => Result | Promise<Result>,
): Promise<Result | undefined> {
  try {
    return await afterVerdict(verdict, write);
  } catch (error) {
    const exitCode = exitCodeOf(error);
    printResult(row("unknown", "no violation was found, but the command could not write its results"), flags);
    throw new PrintedError(exitCode);
  }
}

/** Tells something on standard error while a command works. */
export const printNote = (text: string): void => printLines(process.stderr, row("note", text));

/** The variables for a command of Faultline whose words become a part of a report or of an error. */
export const withoutColour = { FORCE_COLOR: "0" };
