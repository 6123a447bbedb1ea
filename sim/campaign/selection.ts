/*
 * Chooses the runs of a command line: scenarios, seeds, and the share of one machine among many.
 *
 * With a single seed, every chosen scenario runs with it. With a range of seeds and several scenarios, seed s runs only
 * scenario s mod count, so the number of runs equals the number of seeds. Seed s belongs to shard s mod n + 1.
 */
import type { Scenario } from "../../scenarios/plan/scenario.ts";

export interface SeedRange {
  readonly from: number;
  readonly to: number;
}
/** `index` counts from 1. */
export interface Shard {
  readonly index: number;
  readonly count: number;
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

/** Parses `2/8`, the second of eight shards; undefined for other texts. */
export function parseShard(text: string): Shard | undefined {
  const found = /^(\d+)\/(\d+)$/.exec(text.trim());
  const index = Number(found?.[1]);
  const count = Number(found?.[2]);
  return found !== null && index >= 1 && index <= count && count <= 1_000_000 ? { index, count } : undefined;
}

/**
 * Environment variables in which CI runners give the number of this machine and of all machines. `first` is the number
 * of the first machine.
 */
const runnerVariables = [
  { runner: "GitLab", index: "CI_NODE_INDEX", count: "CI_NODE_TOTAL", first: 1 },
  { runner: "CircleCI", index: "CIRCLE_NODE_INDEX", count: "CIRCLE_NODE_TOTAL", first: 0 },
  { runner: "Buildkite", index: "BUILDKITE_PARALLEL_JOB", count: "BUILDKITE_PARALLEL_JOB_COUNT", first: 0 },
  { runner: "Kubernetes", index: "JOB_COMPLETION_INDEX", count: "JOB_COMPLETIONS", first: 0 },
] as const;

/**
 * The shard that a CI runner assigns to this machine; undefined outside such runners. GitLab sets the same variables for
 * `parallel: matrix`, whose jobs are different environments and not parts of the work. So use this only for a range of
 * seeds: a job that repeats one seed must run it.
 */
export function shardOfRunner(
  variables: Readonly<Record<string, string | undefined>>,
): (Shard & { readonly runner: string }) | undefined {
  for (const { runner, index, count, first } of runnerVariables) {
    const [indexText, countText] = [variables[index], variables[count]];
    if (indexText === undefined || countText === undefined) continue;
    const shard = parseShard(`${Number(indexText) - first + 1}/${countText}`);
    if (shard !== undefined && shard.count > 1) return { ...shard, runner };
  }
  return undefined;
}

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
