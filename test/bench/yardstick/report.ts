/*
 * Puts the measurements of the yardstick into lines of text.
 */
import {
  costOf,
  differenceOf,
  type Estimate,
  type Measurement,
  type Row,
  scoreOf,
  sumOf,
  tallyOf,
} from "./statistics.ts";

/** Returns the score of each set with a line for each bug, and then the total. `others` are for comparison. */
export function reportOf(own: readonly Measurement[], others: readonly Measurement[], searchS: number): string[] {
  const bugsOfSet = new Map(own.map(({ set, bugs }) => [set, bugs]));
  const changed = [...own, ...others].find(({ set, bugs }) => `${bugsOfSet.get(set) ?? bugs}` !== `${bugs}`);
  if (changed !== undefined)
    throw new Error(`the measurements of ${changed.set} have different bugs: repeat the older`);

  function scoreText(sets: readonly string[]): string {
    const totalOf = (side: readonly Measurement[]) => sumOf(sets.map((set) => scoreOf(ofSet(side, set), searchS)));
    const bugs = sets.flatMap((set) => bugsOfSet.get(set));
    const score = totalOf(own);
    const text = `${estimateText(score)} of ${bugs.length} bugs expected in ${searchS} CPU s`;
    if (sets.some((set) => ofSet(others, set).length === 0)) return text;
    const other = totalOf(others);
    return `${text}; against ${estimateText(other)}, the difference is ${estimateText(differenceOf(score, other))}`;
  }

  const lines = [...bugsOfSet].flatMap(([set, bugs]) => {
    const sides = [own, others].map((side) => ofSet(side, set).flatMap(({ rows }) => rows));
    const line = (title: string, cellOf: (rows: readonly Row[]) => string): string => {
      const cells = sides.filter((rows) => rows.length > 0).map((rows) => cellOf(rows).padStart(36));
      return `  ${title.padEnd(34)}${cells.join("")}`;
    };
    return [
      `${set}: ${scoreText([set])}`,
      line("", runsText),
      line("", () => columns("hits", "occasions", "exposed s")),
      ...bugs.map((bug) => line(bug, (rows) => tallyText(rows, bug))),
    ];
  });
  return [...lines, `all sets: ${scoreText([...bugsOfSet.keys()])}`];
}

const ofSet = (all: readonly Measurement[], name: string) => all.filter(({ set }) => set === name);
const estimateText = ({ value, error }: Estimate): string => `${value.toFixed(1)} ± ${error.toFixed(1)}`;
const columns = (...cells: (string | number)[]): string => cells.map((cell) => `${cell}`.padStart(11)).join("");

function runsText(rows: readonly Row[]): string {
  const unknown = rows.filter(({ verdict }) => verdict === "unknown");
  return `${rows.length} runs in ${Math.round(costOf(rows))} s, ${unknown.length} unknown`;
}

function tallyText(rows: readonly Row[], bug: string): string {
  const { hits, occasions, exposedS } = tallyOf(rows, bug);
  return columns(hits, occasions, Math.round(exposedS));
}

/** Describes a run in which the correct server has failed. */
export const failureText = (set: string, { seed, causes }: Row): string =>
  `the correct ${set} fails with seed ${seed}: ${causes.join("; ")}`;

/** One line for each failure of the correct server. */
export const failuresOf = ({ set, rows }: Measurement): string[] =>
  rows.filter(({ verdict }) => verdict === "violated").map((row) => failureText(set, row));
