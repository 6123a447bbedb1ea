/*
 * The labels with which the lines of all commands begin. The table in docs/verdicts.md explains them, and is generated from
 * test/docs/labels.ts.
 */

/** Each label with its style in a terminal. */
export const labels = {
  run: "dim",
  checked: "dim",
  tried: "dim",
  untested: "yellow",
  impact: "dim",
  found: "red",
  failure: "red",
  cause: "dim",
  advice: "dim",
  doubt: "yellow",
  excused: "dim",
  note: "dim",
  "must run": "yellow",
  repeat: "dim",
  accept: "dim",
  wrote: "dim",
  report: "dim",
  holds: ["bold", "green"],
  violated: ["bold", "red"],
  unknown: ["bold", "yellow"],
} as const;

export type Label = keyof typeof labels;

/** The text of a line begins after it. */
export const margin = " ".repeat(9);

/** Returns no line for a missing or empty text. An empty label continues the previous line. */
export const row = (label: Label | "", text: string | false | undefined): string[] =>
  text ? [`${label.padEnd(margin.length)}${text}`] : [];

/** A text that is always shown, or one that only `--verbose` shows. */
export type Line = string | { readonly detail: string };

export const textOf = (line: Line): string => (typeof line === "string" ? line : line.detail);

/** The texts to print. */
export const shown = (lines: readonly Line[], isVerbose = false): string[] =>
  lines.filter((line) => isVerbose || typeof line === "string").map(textOf);
