/*
 * Chooses the runs of a command line: scenarios, seeds, and the share of one machine among many.
 *
 * With a single seed, every chosen scenario runs with it. With a range of seeds and several scenarios, seed s runs only
 * scenario s mod count, so the number of runs equals the number of seeds. Seed s belongs to shard s mod n + 1.
 */

import type { Scenario } from "../../scenarios/plan/scenario.ts";
import type { Shard } from "./shard.ts";

/** Includes both ends. */
export interface SeedRange {
  readonly from: number;
  readonly to: number;
}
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

/** Pairs the seeds of this shard with their scenarios. */
export function chooseRuns(wish: {
  readonly scenarios: readonly Scenario[];
  readonly seeds: SeedRange | { readonly seed: number };
  readonly shard: Shard | undefined;
}): readonly ChosenRun[] {
  const { scenarios, seeds, shard } = wish;
  const mine = (seed: number): boolean => shard === undefined || seed % shard.count === shard.index - 1;
  if ("seed" in seeds) return mine(seeds.seed) ? scenarios.map((scenario) => ({ scenario, seed: seeds.seed })) : [];
  const runs: ChosenRun[] = [];
  for (let seed = seeds.from; seed <= seeds.to; seed++) {
    const scenario = scenarios[seed % scenarios.length];
    if (scenario !== undefined && mine(seed)) runs.push({ scenario, seed });
  }
  return runs;
}
