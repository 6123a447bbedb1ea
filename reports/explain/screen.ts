/*
 * The layout of a result in a terminal. `--verbose` adds the details, and changes no other line.
 */
import type { VerdictWord } from "../../scenarios/check/verdict.ts";
import { type Label, type Line, margin, row, textOf } from "../host/labels.ts";

export { type Line, row, shown } from "../host/labels.ts";

/** Hides the lines unless the user gives `--verbose`. @param applies false leaves them as they are */
export const details = (lines: readonly Line[], applies = true): readonly Line[] =>
  applies ? lines.map((line) => ({ detail: textOf(line) })) : lines;

/** Only the first text that is present gets the label. */
export const rows = (label: Label | "", texts: readonly (string | false | undefined)[]): string[] =>
  texts.filter(Boolean).flatMap((text, at) => row(at === 0 ? label : "", text));

/** Keeps the further lines of a quoted text out of the column of the labels. */
export const beside = (text: string): string => text.replace(/\n(?=.)/g, `\n${margin}`);

/** Shows about `max` rows, and counts the others, which become details. */
export function firstRows(label: Label | "", texts: readonly string[], max: number): readonly Line[] {
  const all = texts.flatMap((text) => row(label, text));
  if (all.length <= max + 1) return all;
  const rest = all.slice(max);
  return [...all.slice(0, max), ...row(label, `${rest.length} more, which --verbose lists`), ...details(rest)];
}

/** For example "kill, pause and 3 more". */
export const firstNames = (names: readonly string[], max: number): string =>
  names.length <= max + 1 ? names.join(", ") : `${names.slice(0, max).join(", ")} and ${names.length - max} more`;

/** The parts of each command's result, in their order. */
export interface Screen {
  /** What has run. */
  readonly head: readonly Line[];
  /** One block for each failure. */
  readonly failures: readonly (readonly Line[])[];
  /** What held, what was tried, and what is missing. */
  readonly summary: readonly Line[];
  readonly page: string | undefined;
  /** It must agree with the exit code. */
  readonly verdict: VerdictWord;
  readonly figures: string;
}

/** The verdict is the last line. Empty lines set each failure apart. */
export const linesOfScreen = ({ head, failures, summary, page, verdict, figures }: Screen): Line[] => [
  ...head,
  ...failures.flatMap((block) => ["", ...block]),
  ...(failures.length > 0 ? [""] : []),
  ...summary,
  ...row("report", page),
  ...row(verdict, figures),
];
