/*
 * Estimates from hits per CPU second how many bugs one search finds.
 *
 * If k hits fall at random into T seconds, the first t seconds have none of them with the probability (1 - t/T)^k. This
 * estimates the chance of a miss without bias, so measurements of different lengths compare. exp(-t k/T) would not.
 */

/** One run of a search on the correct server. */
export interface Row {
  readonly seed: number;
  readonly features: readonly string[];
  /** CPU time, with that of native guests. */
  readonly costS: number;
  readonly verdict: "holds" | "violated" | "unknown";
  readonly causes: readonly string[];
  /** The bugs that could have changed the run. */
  readonly occasions: readonly string[];
  /** The bugs with which the run fails, and the causes of each failure. */
  readonly hits: Readonly<Record<string, readonly string[]>>;
  /** The bugs whose clocks still ran after the run. It counts only for these. */
  readonly exposed: readonly string[];
}

/** The runs of several searches on one server. */
export interface Measurement {
  readonly set: string;
  readonly bugs: readonly string[];
  /** The CPU time of each search. */
  readonly searchS: number;
  readonly rows: readonly Row[];
}

/** A number with its standard error. */
export interface Estimate {
  readonly value: number;
  readonly error: number;
}

/** What the runs that count for one bug have shown. */
export interface Tally {
  readonly hits: number;
  readonly occasions: number;
  readonly exposedS: number;
}

const hitsMax = 4;

/**
 * Limits the cost of one bug. It stops at the fourth hit, or when the repeated runs have cost as much as one search.
 * The run that stops it must not count: that run is no random one, and its hit would raise the rate by a third.
 */
export class BugClock {
  isRunning = true;
  #hits = 0;
  #leftS: number;

  constructor(searchS: number) {
    this.#leftS = searchS;
  }

  /** Call it for each run with an occasion. */
  admitsRepetition(costS: number): boolean {
    if (this.#leftS <= 0) this.isRunning = false;
    this.#leftS -= costS;
    return this.isRunning;
  }

  noteHit(): void {
    if (++this.#hits === hitsMax) this.isRunning = false;
  }
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, number) => total + number, 0);

/** The CPU seconds of these runs. */
export const costOf = (rows: readonly Row[]): number => sum(rows.map(({ costS }) => costS));

/** Leaves out the runs that do not count for the bug. */
export function tallyOf(rows: readonly Row[], bug: string): Tally {
  const counted = rows.filter(({ exposed }) => exposed.includes(bug));
  return {
    hits: counted.filter(({ hits }) => bug in hits).length,
    occasions: counted.filter(({ occasions }) => occasions.includes(bug)).length,
    exposedS: costOf(counted),
  };
}

/** The chance that a search hits the bug. The search must not be longer than the measured ones. */
export const chanceOf = ({ hits, exposedS }: Omit<Tally, "occasions">, searchS: number): number =>
  1 - Math.max(0, 1 - searchS / exposedS) ** hits;

/** The expected number of bugs, from independent measurements of one set. Each has the weight of its CPU time. */
export function scoreOf(measurements: readonly Measurement[], searchS: number): Estimate {
  const totalS = costOf(measurements.flatMap(({ rows }) => rows));
  return sumOf(measurements.map((it) => scaled(jackknife(it, searchS), costOf(it.rows) / totalS)));
}

/** The error comes from leaving out each run in turn, so it allows for bugs that the same runs hit. */
function jackknife({ bugs, rows }: Measurement, searchS: number): Estimate {
  const tallies = bugs.map((bug) => ({ bug, all: tallyOf(rows, bug) }));
  const scoreWithout = (omitted: readonly Row[]): number =>
    sum(
      tallies.map(({ bug, all }) => {
        const { hits, exposedS } = tallyOf(omitted, bug);
        return chanceOf({ hits: all.hits - hits, exposedS: all.exposedS - exposedS }, searchS);
      }),
    );
  const scores = rows.map((row) => scoreWithout([row]));
  const mean = sum(scores) / scores.length;
  const variance = (1 - 1 / scores.length) * sum(scores.map((score) => (score - mean) ** 2));
  return { value: scoreWithout([]), error: Math.sqrt(variance) };
}

const scaled = ({ value, error }: Estimate, factor: number): Estimate => ({
  value: value * factor,
  error: error * Math.abs(factor),
});

/** The estimates must be independent. */
export const sumOf = (estimates: readonly Estimate[]): Estimate => ({
  value: sum(estimates.map(({ value }) => value)),
  error: Math.hypot(...estimates.map(({ error }) => error)),
});

/** By how much the first estimate exceeds the second, independent one. */
export const differenceOf = (own: Estimate, other: Estimate): Estimate => sumOf([own, scaled(other, -1)]);
