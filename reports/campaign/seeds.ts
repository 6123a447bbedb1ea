/*
 * Chooses the runs of a command line: scenarios, seeds, and the share of one machine among many.
 *
 * With a single seed, every chosen scenario runs with it. With a range of seeds and several scenarios, seed s runs only
 * scenario s mod count, so the number of runs equals the number of seeds. Seed s belongs to shard s mod n + 1.
 */

import type { Scenario } from "../../scenarios/plan/scenario.ts";
import { UsageError } from "../host/exit-code.ts";
import type { Shard } from "../host/shard.ts";

/** Includes both ends. */
export interface SeedRange {
  readonly from: number;
  readonly to: number;
}
export type Seeds = SeedRange | { readonly seed: number };
export interface ChosenRun {
  readonly scenario: Scenario;
  readonly seed: number;
}

const seedMax = 2 ** 40;

/** Parses `100` as 1..100, and `5..9`; undefined for other texts. */
export function parseSeeds(text: string): SeedRange | undefined {
  const found = /^(?:(\d+)\.\.)?(\d+)$/.exec(text.trim());
  if (found === null) return undefined;
  const from = found[1] === undefined ? 1 : Number(found[1]);
  const to = Number(found[2]);
  return from <= to && to <= seedMax ? { from, to } : undefined;
}

/** The shortest text that `parseSeeds` reads as this range. */
export const rangeText = ({ from, to }: SeedRange): string => (from === 1 ? `${to}` : `${from}..${to}`);

export const countOf = ({ from, to }: SeedRange): number => to - from + 1;

/** The seeds of `--seed` and `--seeds`. @throws UsageError */
export const seedsOf = ({ seed, seeds }: { readonly seed?: number; readonly seeds?: SeedRange }, usual = 1): Seeds =>
  seeds === undefined ? { seed: seed ?? usual } : rangeFrom(seed, seeds);

/** A count of `--seeds` begins with `--seed`. @throws UsageError if the range has a beginning of its own */
export function rangeFrom(seed: number | undefined, seeds: SeedRange): SeedRange {
  if (seed === undefined) return seeds;
  if (seeds.from !== 1) throw new UsageError("give --seed or a range of --seeds, not both");
  const to = seed + (seeds.to - 1);
  if (!Number.isSafeInteger(to))
    throw new UsageError(`--seed ${seed} is too large for ${seeds.to} seeds; give a smaller one`);
  return { from: seed, to };
}

/** @throws UsageError if the range has more seeds than the command can run */
export function requireAtMost(seeds: SeedRange, countMax: number, remedy = "give fewer"): void {
  if (countOf(seeds) <= countMax) return;
  throw new UsageError(`--seeds ${rangeText(seeds)}: this command runs at most ${countMax} seeds; ${remedy}`);
}

interface WantedRuns {
  readonly scenarios: readonly Scenario[];
  readonly seeds: Seeds;
  readonly shard: Shard | undefined;
}

/** All of {@link eachRunOf}, for a command that has called `requireAtMost`. */
export const chooseRuns = (wanted: WantedRuns): readonly ChosenRun[] => [...eachRunOf(wanted)];

/** Pairs the seeds of this shard with their scenarios. */
export function* eachRunOf({ scenarios, seeds, shard }: WantedRuns): Generator<ChosenRun> {
  const mine = (seed: number): boolean => shard === undefined || seed % shard.count === shard.index - 1;
  if ("seed" in seeds) {
    if (mine(seeds.seed)) yield* scenarios.map((scenario) => ({ scenario, seed: seeds.seed }));
    return;
  }
  for (let seed = seeds.from; seed <= seeds.to; seed++) {
    const scenario = scenarios[seed % scenarios.length];
    if (scenario !== undefined && mine(seed)) yield { scenario, seed };
  }
}

/** Prints those of the scenarios on the command line that no seed runs. */
export function tellScenariosWithoutRun(named: readonly Scenario[], runs: readonly ChosenRun[]): void {
  const withRun = new Set(runs.map(({ scenario }) => scenario.name));
  const left = named.map(({ name }) => name).filter((name) => !withRun.has(name));
  if (left.length > 0) process.stderr.write(`without a run, because each seed runs one scenario: ${left.join(", ")}\n`);
}
