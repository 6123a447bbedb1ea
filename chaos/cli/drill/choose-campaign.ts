/*
 * Turns the arguments of `faultline drill` into a campaign. It reports mistakes in scenarios before any process starts.
 */

import { existsSync, statSync } from "node:fs";
import { availableParallelism } from "node:os";
import { basename, join } from "node:path";
import type { CampaignOrder } from "../../../reports/campaign/campaign.ts";
import { newSeeds, sufficientSeconds, withSearchLimit } from "../../../reports/campaign/longer-search.ts";
import {
  chooseRuns,
  rangeText,
  requireAtMost,
  type SeedRange,
  type Seeds,
  tellScenariosWithoutRun,
} from "../../../reports/campaign/seeds.ts";
import { linesOfCluster } from "../../../reports/explain/cluster-text.ts";
import { openKnownFailures } from "../../../reports/files/known-failures.ts";
import { faultlineLine } from "../../../reports/host/command-line.ts";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { hashOfFiles, hashOfTexts } from "../../../reports/host/hash.ts";
import { replaceTextFile } from "../../../reports/host/output.ts";
import { requireRunsInShard, type Shard, shardFileOf, shardOfFlags } from "../../../reports/host/shard.ts";
import { verifiedPlanOfFile } from "../../../reports/load/load.ts";
import { scenarios } from "../../../scenarios/catalog/index.ts";
import { namedFaultsOf } from "../../../scenarios/catalog/named-faults.ts";
import { combined } from "../../../scenarios/catalog/topics/combined.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { NamedFaults } from "../../../scenarios/search/fit-plan.ts";
import type { NamedScenarios } from "../../../scenarios/verdict/missed-faults.ts";
import type { ClusterState } from "../../../scenarios/verdict/run-result.ts";
import { toolVersion } from "../../../scenarios/version.ts";
import { programNamed } from "../../cluster/programs.ts";
import { isPromised } from "../../drill/faults/unpromised.ts";
import {
  type DrillOptions,
  drillLine,
  generateDrill,
  profileOf,
  unlessCutOff,
} from "../../drill/record/drill-plans.ts";
import type { Planner, Target } from "../../drill/target.ts";
import type { TargetOptions } from "../../targets/parse-target.ts";
import { type ChosenScenarios, chooseScenarios, whyNotDrilled } from "./choose-scenarios.ts";
import { fitDrill } from "./fit-drill.ts";
import { planSourceOf } from "./plan-source.ts";
import { plannedDrills, searchedDrills } from "./stages.ts";
import { SearchLoad, summaryOfSearch } from "./summary.ts";
import { surveyTarget } from "./survey.ts";

export interface DrillFlags extends TargetOptions {
  readonly target?: string;
  readonly seed?: number;
  readonly seeds?: SeedRange;
  readonly from?: readonly string[];
  readonly plan?: string;
  readonly searchS?: number;
  readonly keepGoing?: boolean;
  readonly excuse?: string;
  readonly accepted?: string;
  readonly shrinkS?: number;
  readonly shard?: string;
  readonly jobs?: number;
  readonly network: string;
  readonly probe?: boolean;
  readonly dryRun?: boolean;
  readonly out: string;
  readonly verbose?: true;
  readonly json?: boolean;
}

/** What the user has asked for. */
interface Request {
  /** The arguments of the command. */
  readonly argv: readonly string[];
  readonly names: readonly string[];
  readonly flags: DrillFlags;
  readonly seeds: Seeds;
  readonly target: Target;
  /** That of `--plan`. */
  readonly plan: Plan | undefined;
  /** The store file and its own imports. */
  readonly storeFiles: readonly string[];
}

type Choice = Request & ChosenScenarios & { readonly shard: Shard | undefined; readonly runsAll: boolean };

/** The plans of a campaign depend on what the probe of the machine has found. */
export interface DrillCampaign {
  /** Runs nothing. Absent: the user has named no fault. @throws UsageError if the target lacks such a fault */
  readonly requireFaults: ((options: DrillOptions) => void) | undefined;
  /** All that does not depend on its plans. */
  orderOf(options: DrillOptions): Promise<Omit<CampaignOrder, "stages">>;
  /** @throws UsageError */
  stagesOf(options: DrillOptions): Promise<ReturnType<StagesOf>>;
}

interface WithPlans {
  /** Absent in a search, which generates its plans as it goes. */
  readonly plans?: readonly Plan[];
}

export const shrinkSDefault = 120;
/** Most clusters need less than one core. One thread makes the load of all, and more would overload it. */
const jobsDefaultMax = 2;
/** All plans are generated before the first run, and each run takes ten seconds or more. */
const seedsMax = 1_000;

/** @throws UsageError */
export async function chooseCampaign(request: Request): Promise<DrillCampaign> {
  const { names, flags, target, plan } = request;
  const { searchS, from = [], out, json = false, shrinkS = shrinkSDefault } = flags;
  const hasOwnPlans = target.survey !== undefined;
  if (hasOwnPlans && (from.length > 0 || names.some((name) => name !== searchedOf(target).name)))
    throw new UsageError(`${target.name} makes its own load, so it runs no scenario; leave the names and --from out`);
  const isUnnamed = names.length + from.length === 0 && plan === undefined && flags.probe !== true;
  const runsAll = isUnnamed && !hasOwnPlans && target.procedure === undefined;
  if (runsAll && target.whyNotAll !== undefined) throw new UsageError(target.whyNotAll);
  const all = runsAll ? scenarios.filter((scenario) => whyNotDrilled(scenario, target) === undefined) : [];
  const defaults = isUnnamed && target.procedure !== undefined ? [target.procedure.scenario] : all;
  const chosen = await chooseScenarios(
    { names, from },
    target,
    searchS === undefined && !hasOwnPlans ? defaults : [searchedOf(target)],
  );
  const shard = shardOfFlags(flags);
  const choice = { ...request, ...chosen, shard, runsAll };
  const causes = openKnownFailures(flags);
  const stagesOf = searchS === undefined ? choosePlans(choice) : chooseSearch(choice, searchS * 1_000);
  const named = isUnnamed ? [] : chosen.scenarios.filter((it) => namedFaultsOf(it) !== "none").map(({ name }) => name);
  return {
    requireFaults: isUnnamed ? undefined : (options) => void stagesOf(options),
    orderOf: async ({ signal }) => ({
      ...{ out, causes, json, verbose: flags.verbose, signal },
      namedScenarios: plan === undefined ? { names: named } : namedByPlan(plan, flags.plan),
      lendsTerminal: target.procedure !== undefined,
      shrinking: { cause: { ms: Infinity, runs: Infinity }, totalMs: shrinkS * 1_000 },
      shard: shard && { ...shard, config: await configOf(choice), blob: join(out, shardFileOf(shard)) },
    }),
    async stagesOf(options) {
      const found = plan === undefined ? await unlessCutOff(options.signal, () => surveyTarget(options)) : undefined;
      return found !== undefined && "stage" in found ? { stages: [found.stage] } : stagesOf(options, found?.planner);
    },
  };
}

/** The whole plan of a search has more faults than can take effect. */
function namedByPlan({ scenario, features }: Plan, path = ""): NamedScenarios {
  const needEachFault = basename(path) === "shrunk.json";
  return { names: needEachFault || features === undefined ? [scenario] : [], needEachFault };
}

type StagesOf = (
  options: DrillOptions,
  planner?: Planner,
) => Pick<CampaignOrder, "stages" | "view" | "neededRuns" | "longerSearch"> & WithPlans & { readonly json?: false };

const searchedOf = (target: Target) => target.searchScenario ?? combined;

interface AskedPlan {
  readonly plan: Plan;
  readonly named: NamedFaults;
}

function choosePlans({
  flags,
  seeds,
  target,
  plan: given,
  scenarios: chosen,
  files,
  shard,
  runsAll,
}: Choice): StagesOf {
  if (!("seed" in seeds)) requireAtMost(seeds, seedsMax, "use --search-s for a longer campaign");
  const runs = given === undefined ? chooseRuns({ scenarios: chosen, seeds, shard }) : [];
  if (shard === undefined && !runsAll) tellScenariosWithoutRun(chosen, runs);
  const makers = runs.map(({ scenario, seed }): ((options: DrillOptions, planner?: Planner) => AskedPlan | []) => {
    if (scenario === combined || scenario === target.searchScenario)
      return (options, planner) => ({
        plan: planner?.(seed) ?? generateDrill(scenario, seed, profileOf(options)),
        named: "none",
      });
    const file = files.find((one) => one.scenario === scenario)?.compiled;
    const plan = file === undefined ? generateDrill(scenario, seed) : verifiedPlanOfFile(file, seed, generateDrill);
    const named = file === undefined ? namedFaultsOf(scenario) : "all";
    return () => (!runsAll || target.facilities.includes("ownMember") || isPromised(plan) ? { plan, named } : []);
  });
  return (options, planner) => {
    const asked: AskedPlan[] = given ? [{ plan: given, named: "all" }] : makers.flatMap((it) => it(options, planner));
    const plans = asked.flatMap(({ plan, named }) => {
      const fitted = fitDrill(plan, options, named);
      if (!("problem" in fitted)) return [fitted];
      if (!runsAll) throw new UsageError(fitted.problem);
      process.stderr.write(`faultline: left out: ${fitted.problem}\n`);
      return [];
    });
    if (shard !== undefined) requireRunsInShard(plans.length, flags);
    const states: ClusterState[] = [];
    const { jobs = 1 } = flags;
    return {
      plans,
      stages: [plannedDrills(plans, options, { jobs, showsFaults: jobs === 1 || plans.length === 1, states })],
      view: () => linesOfCluster(...states),
    };
  };
}

function chooseSearch(choice: Choice, ms: number): StagesOf {
  const { flags, seeds, files } = choice;
  const { jobs = flags.network === "proxy" ? Math.min(jobsDefaultMax, availableParallelism()) : 1 } = flags;
  const memberFlags = (flags.memberFlag ?? []).map((flag) => `--member-flag=${flag}`);
  return (options, planner) => {
    const seed = "seed" in seeds ? seeds.seed : seeds.from;
    const nextPlan = planSourceOf({ ...choice, searched: searchedOf(choice.target), planner, seed }, options);
    const load = new SearchLoad();
    const repeatOf = (plan: Plan): string => {
      const file = files.find(({ scenario }) => scenario.name === plan.scenario);
      const words = file === undefined ? [plan.scenario] : ["--from", file.compiled.path];
      return drillLine(words, options, ["--seed", String(plan.seed), ...memberFlags]);
    };
    const extent = { budget: { ms, runs: Infinity }, keepsGoing: flags.keepGoing ?? true };
    return {
      stages: [searchedDrills({ extent, nextPlan, load, jobs, repeatOf }, options)],
      viewsJson: true,
      neededRuns: planner?.plans,
      longerSearch(runMs) {
        const limit = ["--search-s", String(sufficientSeconds(runMs, planner?.plans)), ...newSeeds(seed)];
        const words = withSearchLimit(choice.argv, limit);
        return words && faultlineLine(["drill", ...words], choice.target.selection?.environment);
      },
      view(result) {
        const summary = { ...summaryOfSearch(result, { target: options.target.name, jobs, load }), tool: toolVersion };
        replaceTextFile(join(flags.out, "search.json"), `${JSON.stringify(summary, undefined, 2)}\n`);
        if (flags.json) process.stdout.write(`${JSON.stringify(summary)}\n`);
        return [];
      },
    };
  };
}

/** All that must be equal in the shards of a campaign. The first seeds of a search may differ, as the default ones do. */
async function configOf({ flags, seeds, target, scenarios: chosen, files, storeFiles }: Choice): Promise<string> {
  const { searchS, tls, installed, memberFlag = [], release = [], fileSystem, network } = flags;
  const seedsText = "seed" in seeds ? `--seed ${seeds.seed}` : `--seeds ${rangeText(seeds)}`;
  const programs = [...(target.programFiles?.() ?? (await programFilesOf(target))), ...release].filter(isFile);
  const { commands } = await target.tested([], []);
  return [
    `drill ${chosen.map(({ name }) => name).join(",")} on ${target.name}`,
    searchS === undefined ? seedsText : `for ${searchS * 1_000} ms`,
    ...files.map(({ compiled }) => `--from ${hashOfTexts([compiled.code])}`),
    ...(storeFiles.length === 0 ? [] : [`(store file ${hashOfFiles(storeFiles)})`]),
    ...(commands === undefined ? [] : [`(folder ${commands})`]),
    ...(programs.length === 0 ? [] : [`(programs ${hashOfFiles(programs)})`]),
    ...memberFlag.map((flag) => `--member-flag=${flag}`),
    ...release.map((binary) => `--release ${basename(binary)}`),
    ...(fileSystem === undefined ? [] : [`--file-system ${fileSystem}`]),
    ...(tls ? ["--tls"] : []),
    ...(installed ? ["--installed"] : []),
    `--network ${network}`,
  ].join(" ");
}

/** The binary of an etcd, or the files that the text of `command:` or `nodes:` names. */
async function programFilesOf(target: Target): Promise<string[]> {
  const { binary } = await target.tested([], []);
  const [first = "", ...words] = /^(?:command|nodes):(.*)/s.exec(target.name)?.[1]?.split(/[\s'"=]+/) ?? [];
  return [binary ?? "", programNamed(first) ?? first, ...words];
}

const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile();
