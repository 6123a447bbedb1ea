/*
 * Turns the command line of `faultline drill --search-s` into a search, before any process starts.
 */
import { availableParallelism } from "node:os";
import { type Shard, shardOfFlags } from "../../../reports/cli/shard.ts";
import { type KnownFailures, openKnownFailures } from "../../../reports/files/known-failures.ts";
import { verifiedPlanOfFile } from "../../../reports/files/scenario-file/load.ts";
import { combined } from "../../../scenarios/catalog/search/combined.ts";
import { situationsMetIn } from "../../../scenarios/findings/situations.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { WorldProfile } from "../../../scenarios/plan/profile.ts";
import type { Scenario } from "../../../scenarios/plan/scenario.ts";
import type { RunResult } from "../../../scenarios/run.ts";
import { PlanSearch } from "../../../scenarios/search/plan-search.ts";
import { reachedIn } from "../../../scenarios/search/reached.ts";
import { seededRandom } from "../../member/random.ts";
import { generateDrill } from "../record/drill-plans.ts";
import type { Target } from "../targets/target.ts";
import { chooseScenarios } from "./choose-scenarios.ts";

export interface SearchFlags {
  readonly searchS?: number;
  readonly keepGoing?: boolean;
  readonly excuse?: string;
  readonly accepted?: string;
  /** The earlier name of `excuse`. */
  readonly known?: string;
  readonly seeds?: unknown;
  readonly shrinkS?: number;
  readonly shard?: string;
  readonly jobs?: number;
  readonly from?: readonly string[];
  readonly network: string;
}

export interface Search {
  readonly scenarios: readonly string[];
  /** The arguments of `faultline drill` that select one of these scenarios. */
  readonly argumentsOf: (scenario: string) => readonly string[];
  /** The plan of the run with this number, from 0. Call it once for each run. */
  readonly planOf: (run: number) => Plan;
  /** Lets the result of a run guide the next plans. */
  readonly learn: (run: RunResult) => void;
  readonly searchMs: number;
  /** False: no run begins after the first new cause. */
  readonly keepsGoing: boolean;
  readonly shrinkMs: number;
  readonly jobs: number;
  readonly known: KnownFailures | undefined;
  readonly shard: Shard | undefined;
}

/** A search before the machine is probed. Its plans depend on what the machine and the target can do. */
export type ChosenSearch = (profile: WorldProfile) => Search;

export const shrinkSDefault = 120;
/** Most clusters need less than one core. One thread makes the load of all, and more would overload it. */
const jobsDefaultMax = 2;

/**
 * @returns undefined without `--search-s`
 * @throws UsageError
 */
export async function chooseSearch(
  names: readonly string[],
  flags: SearchFlags & { readonly seed: number },
  target: Target,
): Promise<ChosenSearch | undefined> {
  const { searchS, shrinkS, jobs } = flags;
  if (searchS === undefined) return undefined;
  const searched = target.searchScenario ?? combined;
  const { scenarios, files } = await chooseScenarios({ ...flags, names }, target, [searched]);
  const shard = shardOfFlags(flags);
  const { index, count } = shard ?? { index: 1, count: 1 };
  const firstSeed = flags.seed + ((((index - 1 - flags.seed) % count) + count) % count);
  const knownFailures = openKnownFailures(flags);
  const planOf = (run: number, guided: PlanSearch): Plan => {
    const seed = firstSeed + run * count;
    // Every shard takes all scenarios in turn. Its first seed decides with which one it starts.
    const scenario = scenarios[(run + firstSeed) % scenarios.length] as Scenario;
    const file = files.find((one) => one.scenario === scenario);
    if (file !== undefined) return verifiedPlanOfFile(file.compiled, seed, generateDrill);
    return scenario === searched ? guided.next() : generateDrill(scenario, seed);
  };
  return (profile) => {
    const guided = new PlanSearch({
      scenario: searched,
      profile,
      firstSeed,
      seedStep: count,
      randomOf: (seed) => seededRandom(String(seed)),
    });
    return {
      scenarios: scenarios.map(({ name }) => name),
      argumentsOf: (name) => {
        const file = files.find(({ scenario }) => scenario.name === name);
        return file === undefined ? [name] : ["--from", file.compiled.path];
      },
      planOf: (run) => planOf(run, guided),
      learn: (run) =>
        guided.learn(run.plan, new Set([...reachedIn(run.history), ...situationsMetIn(run.situations ?? {})])),
      searchMs: searchS * 1_000,
      keepsGoing: flags.keepGoing ?? true,
      shrinkMs: (shrinkS ?? shrinkSDefault) * 1_000,
      jobs: jobs ?? (flags.network === "proxy" ? Math.min(jobsDefaultMax, availableParallelism()) : 1),
      known: knownFailures,
      shard,
    };
  };
}
