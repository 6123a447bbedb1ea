/*
 * The lines of a result in a terminal. Each has a label of eight columns. `--verbose` adds the details, and changes no other
 * line.
 */

/** A text that is always shown, or one that only `--verbose` shows. */
export type Line = string | { readonly detail: string };

/** The table in docs/verdicts.md explains each one. It is generated from test/docs/labels.ts. */
export type Label =
  | "accept"
  | "advice"
  | "also"
  | "calls"
  | "caught"
  | "cause"
  | "checked"
  | "checks"
  | "clients"
  | "cluster"
  | "command"
  | "commands"
  | "compose"
  | "confirm"
  | "cost"
  | "damage"
  | "date"
  | "debug"
  | "digest"
  | "doubt"
  | "drill"
  | "except"
  | "excused"
  | "expected"
  | "failure"
  | "faults"
  | "files"
  | "finding"
  | "format"
  | "found"
  | "gap"
  | "held"
  | "image"
  | "impact"
  | "known"
  | "likely"
  | "limit"
  | "limits"
  | "logs"
  | "lost"
  | "made"
  | "met"
  | "missing"
  | "moved"
  | "must run"
  | "never"
  | "node"
  | "note"
  | "origin"
  | "original"
  | "package"
  | "page"
  | "plan"
  | "points"
  | "problem"
  | "reached"
  | "record"
  | "refused"
  | "repeat"
  | "repeats"
  | "report"
  | "scopes"
  | "seen"
  | "service"
  | "shard"
  | "short"
  | "shrunk"
  | "skipped"
  | "states"
  | "steps"
  | "suite"
  | "test"
  | "tested"
  | "tried"
  | "unknown"
  | "untested"
  | "verified"
  | "violated"
  | "waiting"
  | "warning"
  | "was"
  | "why"
  | "with"
  | "world"
  | "wrote";

/** Returns no line for a missing or empty text. An empty label continues the previous line. */
export const row = (label: Label | "", text: string | false | undefined): string[] =>
  text ? [`${label.padEnd(8)} ${text}`] : [];

const textOf = (line: Line): string => (typeof line === "string" ? line : line.detail);

/** Hides the lines unless the user gives `--verbose`. @param applies false leaves them as they are */
export const details = (lines: readonly Line[], applies = true): readonly Line[] =>
  applies ? lines.map((line) => ({ detail: textOf(line) })) : lines;

/** Moves the lines below the heading of a failure. */
export const indented = (lines: readonly Line[]): Line[] =>
  lines.map((line) => (typeof line === "string" ? `  ${line}` : { detail: `  ${line.detail}` }));

/** The texts to print. */
export const shown = (lines: readonly Line[], isVerbose = false): string[] =>
  lines.filter((line) => isVerbose || typeof line === "string").map(textOf);

/** Shows about `max` rows, and counts the others, which become details. */
export function firstRows(label: Label, texts: readonly string[], max: number): readonly Line[] {
  const rows = texts.flatMap((text) => row(label, text));
  if (rows.length <= max + 1) return rows;
  const rest = rows.slice(max);
  return [...rows.slice(0, max), ...row(label, `${rest.length} more, which --verbose lists`), ...details(rest)];
}

/** For example "kill, pause and 3 more". */
export const firstNames = (names: readonly string[], max: number): string =>
  names.length <= max + 1 ? names.join(", ") : `${names.slice(0, max).join(", ")} and ${names.length - max} more`;

/** The parts of each command's result, in their order. */
export interface Screen {
  /** The first facts of a drill on an operator's nodes. */
  readonly record?: readonly Line[];
  /** One block for each failure. */
  readonly failures: readonly (readonly Line[])[];
  /** What was tested, what held, and what is missing. */
  readonly summary: readonly Line[];
  /** It begins with "holds", "violated" or "unknown". */
  readonly verdict: string;
  readonly page: string | undefined;
}

/** Empty lines set each failure apart. */
export const linesOfScreen = ({ record = [], failures, summary, verdict, page }: Screen): Line[] => [
  ...(record.length > 0 ? ["", ...record] : []),
  ...failures.flatMap((block) => ["", ...block]),
  ...(failures.length + record.length > 0 ? [""] : []),
  ...summary,
  verdict,
  ...row("report", page),
];
