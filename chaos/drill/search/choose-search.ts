/*
 * Turns the command line of `faultline drill --search-s` into a search, before any process starts.
 */
import { availableParallelism } from "node:os";
import type { Search } from "../../../reports/campaign/world.ts";
import type { Shard } from "../../../reports/cli/shard.ts";
import { verifiedPlanOfFile } from "../../../reports/files/scenario-file/load.ts";
import { combined } from "../../../scenarios/catalog/search/combined.ts";
import { faultTallyOf } from "../../../scenarios/findings/fault-tally.ts";
import { situationsMetIn } from "../../../scenarios/findings/situations.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { WorldProfile } from "../../../scenarios/plan/profile.ts";
import type { Scenario } from "../../../scenarios/plan/scenario.ts";
import type { RunResult } from "../../../scenarios/run.ts";
import { PlanSearch } from "../../../scenarios/search/plan-search.ts";
import { reachedIn } from "../../../scenarios/search/reached.ts";
import { seededRandom } from "../../member/random.ts";
import { type DrillOptions, drillLine, generateDrill } from "../record/drill-plans.ts";
import type { Target } from "../targets/target.ts";
import { chooseScenarios } from "./choose-scenarios.ts";
import type { SearchLoad } from "./summary.ts";

export interface SearchFlags {
  readonly searchS?: number;
  readonly keepGoing?: boolean;
  readonly memberFlag?: readonly string[];
  readonly jobs?: number;
  readonly from?: readonly string[];
  readonly network: string;
}

export interface DrillSearch extends Search {
  readonly scenarios: readonly string[];
  /** The plan of the run with this number, from 0. Call it once for each run. */
  readonly planOf: (run: number) => Plan;
  /** The command that generates this plan again. */
  readonly repeatOf: (plan: Plan, options: DrillOptions) => string;
  /** Lets the result of a run guide the next plans, and adds it to `load`. */
  readonly learn: (run: RunResult) => void;
  readonly load: SearchLoad;
  readonly jobs: number;
}

/** A search before the machine is probed. Its plans depend on what the machine and the target can do. */
export type ChosenSearch = (profile: WorldProfile) => DrillSearch;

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
  shard: Shard | undefined,
): Promise<ChosenSearch | undefined> {
  const { searchS, jobs, memberFlag = [] } = flags;
  if (searchS === undefined) return undefined;
  const searched = target.searchScenario ?? combined;
  const { scenarios, files } = await chooseScenarios({ ...flags, names }, target, [searched]);
  const { index, count } = shard ?? { index: 1, count: 1 };
  const firstSeed = flags.seed + ((((index - 1 - flags.seed) % count) + count) % count);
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
    const load = { made: 0, skipped: 0, loadMs: 0 };
    return {
      scenarios: scenarios.map(({ name }) => name),
      planOf: (run) => planOf(run, guided),
      repeatOf: ({ scenario: name, seed }, options) => {
        const file = files.find(({ scenario }) => scenario.name === name);
        const rest = ["--seed", String(seed), ...memberFlag.map((flag) => `--member-flag=${flag}`)];
        return drillLine(file === undefined ? [name] : ["--from", file.compiled.path], options, rest);
      },
      learn: ({ plan, history, situations = {} }) => {
        guided.learn(plan, new Set([...reachedIn(history), ...situationsMetIn(situations)]));
        const { made, skipped } = faultTallyOf(history);
        const healing = history.findLast((event) => event.type === "phase" && event.phase === "liveness");
        load.made += made;
        load.skipped += skipped;
        load.loadMs += healing?.type === "phase" ? healing.atMs : 0;
      },
      load,
      budget: { ms: searchS * 1_000, runs: Infinity },
      keepsGoing: flags.keepGoing ?? true,
      jobs: jobs ?? (flags.network === "proxy" ? Math.min(jobsDefaultMax, availableParallelism()) : 1),
    };
  };
}
