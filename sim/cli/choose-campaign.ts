/*
 * Turns the arguments of `faultline sim` into a campaign, and refuses combinations that make no sense.
 */

import { join, resolve } from "node:path";
import { budgetOf, noBudget } from "../../reports/campaign/budget.ts";
import { defaultOut, namesFolder, refuseKeepGoing } from "../../reports/campaign/flags.ts";
import {
  type ChosenRun,
  eachRunOf,
  rangeFrom,
  rangeText,
  type SeedRange,
  seedsOf,
  tellScenariosWithoutRun,
} from "../../reports/campaign/seeds.ts";
import type { ShrinkLimits } from "../../reports/campaign/shrinking.ts";
import type { Search } from "../../reports/campaign/world.ts";
import { UsageError } from "../../reports/host/exit-code.ts";
import { hashOfTexts } from "../../reports/host/hash.ts";
import { printNote } from "../../reports/host/print.ts";
import { requireRunsInShard, type Shard, shardFileOf, shardOfFlags } from "../../reports/host/shard.ts";
import { builtInScenario } from "../../reports/load/built-in.ts";
import { parseFolderTarget } from "../../reports/load/folder-target.ts";
import { loadScenarioFiles, type ScenarioFile, verifiedPlanOfFile } from "../../reports/load/load.ts";
import { noContainersInDrills } from "../../reports/load/test-folder.ts";
import { simulatedScenarios } from "../../scenarios/catalog/index.ts";
import { namedFaultsOf } from "../../scenarios/catalog/named-faults.ts";
import { combined } from "../../scenarios/catalog/topics/combined.ts";
import type { FileSystemKind } from "../../scenarios/plan/hazards.ts";
import type { Scenario } from "../../scenarios/plan/scenario.ts";
import { type ScopeName, scopeNames } from "../../scenarios/plan/step-plan.ts";
import { storeFaults } from "../../scenarios/targets/store/search/store-scenario.ts";
import { namesStore } from "../../scenarios/targets/store/store-name.ts";
import { sufficientRuns } from "../../scenarios/verdict/account.ts";
import { planOf } from "../scopes/cluster/runner.ts";
import type { RunMode } from "../scopes/scope.ts";
import { scenarioScope, scopes } from "../scopes/scopes.ts";
import { defaultJobs } from "../search/default-jobs.ts";
import type { SearchOptions } from "../search/guided/guided-search.ts";
import { clusterBatches, mixedBatches, seedsOfShard, smallBatches, smallSeedsPerSeed } from "../search/seed-batches.ts";
import type { RunTask } from "../search/worker.ts";
import { followsRealDate } from "../targets/folder/dates.ts";
import { keptFolder } from "../targets/folder/subject.ts";
import { guestOfTarget, namesGuest, warnOfWithoutInvariants } from "../targets/guest-targets.ts";
import { nativeHashOf } from "../targets/store/native-programs.ts";
import type { GuestKind } from "../targets/store/store-guests.ts";
import { subjectOf } from "../targets/subject-of.ts";
import { whyNotOnGuests } from "../world/profile.ts";
import { type GuestTarget, nativeOf } from "../world/target.ts";
import { defaultShrinking } from "./write-run-command.ts";

export interface CampaignFlags {
  readonly scope?: ScopeName;
  readonly target?: string;
  readonly guest?: GuestKind;
  readonly searchS?: number;
  readonly searchRuns?: number;
  /** The search gets a sufficient number of runs, which is known when the store file is loaded. */
  readonly hasDefaultSearch?: true;
  readonly exhaustive?: true;
  readonly keepGoing?: boolean;
  readonly points?: true;
  readonly from?: readonly string[];
  readonly known?: string;
  readonly excuse?: string;
  readonly accepted?: string;
  readonly shrinkS?: number;
  readonly shrinkRuns?: number;
  /** False with --no-shrink. */
  readonly shrink?: boolean;
  readonly drills?: number;
  readonly fileSystem?: FileSystemKind;
  readonly seed?: number;
  readonly seeds?: SeedRange;
  readonly jobs?: number;
  readonly shard?: string;
  readonly blob?: string;
  readonly verify?: true;
  readonly withoutInvariants?: true;
  readonly out?: string;
  readonly verbose?: true;
  readonly json?: true;
}

/** The runs that one `faultline sim` makes, and what it does with their results. */
export interface Campaign {
  readonly flags: CampaignFlags;
  readonly scenarios: readonly Scenario[];
  /** The built-in scenarios whose faults the user has asked for by their names. */
  readonly namedScenarios: readonly string[];
  /** The programs of the members. Undefined: Faultline's core. */
  readonly guest: GuestTarget | undefined;
  /** `count` runs of `scope`. The batches may also contain runs of the small scopes that accompany them. */
  readonly seeds: { readonly scope: ScopeName; readonly count: number; readonly batches: Iterable<readonly RunTask[]> };
  /** Of the whole campaign, which may have other shards. */
  readonly firstSeed: number;
  readonly lastSeed: number;
  readonly search: ChosenSearch | undefined;
  readonly mode: RunMode;
  readonly jobs: number;
  /** The result of `configWith` is equal for all shards of one campaign. `blob` is the path of the result file. */
  readonly shard:
    | (Shard & {
        readonly configWith: (tried: GuestTarget | undefined) => string;
        readonly blob: string;
        readonly dateMs?: number | undefined;
      })
    | undefined;
  /** `drills`: the most drills in which each shrunk failure of a Go server is tried. */
  readonly shrinking: ShrinkLimits & { readonly drills: number };
}

export interface ChosenSearch extends Omit<SearchOptions, "inherited">, Search {
  /** One run of each scenario that the search takes in turn, with new seeds. Empty: it chooses its own. */
  readonly turns: readonly RunTask[];
  /** The search of a folder leaves out nothing. */
  readonly isExhaustive: boolean;
}

interface Selection {
  /** The scenarios on the command line, and those that run. */
  readonly named: readonly Scenario[];
  readonly scenarios: readonly Scenario[];
  readonly files: readonly ScenarioFile[];
  readonly guest: Campaign["guest"];
  readonly scopes: readonly ScopeName[];
  readonly shard: Shard | undefined;
}

/** With --known, the time for shrinking all failures. */
export const knownShrinkSDefault = 60;
/** Real processes repeat about half of their own failures. */
export const drillsDefault = 3;
export const smallSeedsDefault = 10_000;

/** @throws UsageError */
export async function chooseCampaign(names: readonly string[], asked: CampaignFlags): Promise<Campaign> {
  let flags = asked;
  checkCombination([...names, ...(flags.from ?? []).map((path) => `--from ${path}`)], flags);
  const files = await loadScenarioFiles(flags.from ?? [], names);
  const isOfGuest = isGuestTarget(flags);
  const namedWith = (ofTarget?: Scenario): readonly Scenario[] => [
    ...names.map((name) => builtInScenario(name, ofTarget)),
    ...files.map(({ scenario }) => scenario),
  ];
  // A store supplies its own scenario, but a mistake in another name must not wait for its build.
  const given = namedWith(namesStore(flags.target ?? "") ? { ...combined, ...storeFaults } : undefined);
  given.forEach(isOfGuest ? requireRunsOnGuest : requireSimulated);
  const only = given.length > 0 || flags.withoutInvariants || isOfGuest ? scenarioScope : flags.scope;
  const shard = shardOfFlags(flags);
  // This is no error, because the shard may come from a CI runner, which has none with one job.
  if (shard === undefined && flags.blob !== undefined) {
    process.stderr.write(`faultline: ${flags.blob} is not written, because this is no shard; add --shard 1/1\n`);
  }
  // Reports a mistake in these flags before a build takes minutes.
  const range = seedsOf(flags);
  const programs = await guestOfTarget(flags.target, flags.guest);
  const guest = programs && { ...programs, ...(flags.fileSystem && { fileSystem: flags.fileSystem }) };
  if (flags.hasDefaultSearch) flags = { ...flags, searchRuns: sufficientRunsOf(guest) };
  const subject = guest && subjectOf(guest);
  const named = namedWith(subject?.searched);
  const scenarios = named.length > 0 ? named : (subject?.scenarios() ?? simulatedScenarios);
  const selection = { named, scenarios, files, guest, shard, scopes: only === undefined ? scopeNames : [only] };
  const seeds = chooseSeeds(selection, flags);
  const search = chooseSearch(selection, flags);
  if (search === undefined) requireRunsInShard(seeds.count, flags);
  const threads = flags.jobs ?? defaultJobs();
  const jobs = search === undefined ? Math.min(threads, Math.max(1, seeds.count)) : threads;
  const folder = guest?.kind === "folder" ? keptFolder(guest.folder) : undefined;
  if (folder?.wallMs !== undefined && followsRealDate(folder)) {
    const date = new Date(folder.wallMs).toISOString().slice(0, 16);
    printNote(`the runs begin at ${date} in UTC; to repeat this search, set FAULTLINE_DATE=${date}`);
  }
  return {
    flags,
    scenarios,
    namedScenarios: named.filter((it) => namedFaultsOf(it) !== "none").map(({ name }) => name),
    guest,
    seeds,
    firstSeed: "seed" in range ? range.seed : range.from,
    lastSeed: "seed" in range ? range.seed : range.to,
    search,
    mode: { verify: flags.verify === true, invariants: flags.withoutInvariants !== true },
    jobs,
    shard: shard && {
      ...shard,
      dateMs: folder?.wallMs,
      configWith: (tried) => configOf({ ...selection, guest: tried }, flags),
      blob: flags.blob ?? join(flags.out ?? defaultOut, shardFileOf(shard)),
    },
    shrinking: shrinkLimitsOf(flags, guest),
  };
}

/** A store file gets a sufficient search, unless the user has asked for certain runs or for their number. */
export function withDefaultSearch(names: readonly string[], flags: CampaignFlags): CampaignFlags {
  const { target = "", from, seed, seeds, searchRuns } = flags;
  const isChosen = names.length > 0 || (from ?? seed ?? seeds ?? searchRuns) !== undefined;
  return isChosen || isOfFolder(flags) || !namesStore(target) ? flags : { ...flags, hasDefaultSearch: true };
}

/** A rare bug of a user's core shows in fewer than one of a hundred runs. For the example, this many take a minute of CPU. */
export const sufficientRunsOfCore = 800;

/** The length of the default search of a store file. A shorter search is reported as short. */
export const sufficientRunsOf = (guest: GuestTarget | undefined): number =>
  guest?.kind === "store" && guest.store.isCore ? sufficientRunsOfCore : sufficientRuns;

/** @param scenarios as the user typed them */
function checkCombination(scenarios: readonly string[], flags: CampaignFlags): void {
  const { scope = scenarioScope } = flags;
  if (searchBudgetOf(flags) === undefined) refuseKeepGoing(flags);
  if (isOfFolder(flags) && scenarios.length > 0)
    throw new UsageError(`a folder of commands has no scenarios: leave ${scenarios.join(" ")} out`);
  if (scopes[scope].isSmall && scenarios.length > 0) {
    throw new UsageError(`--scope ${scope} has no scenarios: leave ${scenarios.join(" ")} out`);
  }
  if (scopes[scope].isSmall && flags.withoutInvariants) {
    throw new UsageError(`--scope ${scope} has no clients, so it needs its invariants: leave --without-invariants out`);
  }
  const ofCore = scopes[scope].isSmall
    ? `--scope ${scope}`
    : flags.points && !isOfFolder(flags) && !namesStore(flags.target ?? "")
      ? "--points"
      : undefined;
  if (ofCore !== undefined && isGuestTarget(flags)) {
    throw new UsageError(`${ofCore} applies only to Faultline's own core: leave it or --target ${flags.target} out`);
  }
  const ofGuest = flags.drills === undefined ? flags.fileSystem && "--file-system" : "--drills";
  if (ofGuest !== undefined && !isGuestTarget(flags)) {
    throw new UsageError(`${ofGuest} applies only to a store file or a stock etcd: add --target, or leave it out`);
  }
  if (isGuestTarget(flags)) warnOfWithoutInvariants(flags);
  if (flags.drills && isOfFolder(flags)) {
    const remedy = parseFolderTarget(flags.target ?? "").compose
      ? noContainersInDrills
      : `run faultline drill --target ${flags.target}`;
    process.stderr.write(
      `faultline: --drills does not apply to a folder, because real processes have other points: ${remedy}\n`,
    );
  } else if (flags.drills && (flags.shrink === false || flags.shrinkS === 0 || flags.shrinkRuns === 0))
    process.stderr.write("faultline: --drills tries only shrunk failures, and this command shrinks none\n");
  const [name, directory] = flags.excuse === undefined ? ["--known", flags.known] : ["--excuse", flags.excuse];
  if (directory !== undefined && resolve(directory) === resolve(flags.out ?? defaultOut)) {
    throw new UsageError(`${name} ${directory} is also the directory of --out: give another one`);
  }
  if (flags.known !== undefined && flags.accepted !== undefined && resolve(flags.known) === resolve(flags.accepted)) {
    throw new UsageError(`--accepted ${flags.accepted} is also the directory of --known: give another one`);
  }
}

/** A job of a campaign with known failures has a time limit, so there --shrink-s limits the sum. */
export function shrinkLimitsOf(
  flags: Pick<CampaignFlags, "shrink" | "shrinkS" | "shrinkRuns" | "known" | "drills">,
  guest?: GuestTarget,
): Campaign["shrinking"] {
  const { shrink, shrinkS: seconds, shrinkRuns: runs, known, drills } = flags;
  if (shrink === false) return { cause: noBudget, totalMs: 0, drills: 0 };
  const cause = budgetOf(known === undefined ? { seconds, runs } : { runs }) ?? defaultShrinking(guest);
  if (known === undefined) return { cause, totalMs: Infinity, drills: drills ?? drillsDefault };
  return { cause, totalMs: budgetOf({ seconds, runs })?.ms ?? knownShrinkSDefault * 1_000, drills: drills ?? 0 };
}

/** Whether the target is a folder of commands. */
export const isOfFolder = ({ target }: CampaignFlags): boolean => target !== undefined && namesFolder(target);

/** The search of a folder or a store file needs no limit, because it has a default length. */
const searchBudgetOf = (flags: CampaignFlags) =>
  budgetOf({ seconds: flags.searchS, runs: flags.searchRuns }) ??
  (isOfFolder(flags) || flags.hasDefaultSearch ? { ms: Infinity, runs: Infinity } : undefined);

function chooseSeeds(selection: Selection, flags: CampaignFlags): Campaign["seeds"] {
  const { scope = scenarioScope } = flags;
  if (searchBudgetOf(flags) !== undefined && (flags.seeds === undefined || isOfFolder(flags)))
    return { scope, count: 0, batches: [] };
  if (!scopes[scope].isSmall) {
    const { count, tasks } = clusterTasks(selection, flags);
    const batches = selection.scopes.length > 1 ? mixedBatches(tasks) : clusterBatches(tasks, count);
    return { scope, count, batches };
  }
  const given = seedsOf(flags.seed === undefined ? { seeds: { from: 1, to: smallSeedsDefault }, ...flags } : flags);
  const seeds = seedsOfShard("seed" in given ? { from: given.seed, to: given.seed } : given, selection.shard);
  return {
    scope,
    count: seeds.count,
    batches: smallBatches(scope, seeds, seeds.count === 1 && flags.out !== undefined),
  };
}

/** The tasks are made on demand, because a range can have billions of seeds. */
function clusterTasks(selection: Selection, flags: CampaignFlags): { count: number; tasks: Iterable<RunTask> } {
  const { named, scenarios, shard } = selection;
  const wanted = { scenarios, seeds: seedsOf(flags), shard };
  // Later runs only repeat these scenarios.
  const first = eachRunOf(wanted).take(scenarios.length).toArray();
  if (shard === undefined) tellScenariosWithoutRun(named, first);
  verifyScenarios(
    selection,
    eachRunOf(wanted)
      .take(testedSeeds * named.length)
      .toArray(),
  );
  const count = "seed" in wanted.seeds ? first.length : seedsOfShard(wanted.seeds, shard).count;
  const keep = count === 1 && flags.out !== undefined;
  return { count, tasks: eachRunOf(wanted).map((run) => taskOf(selection, run, keep)) };
}

/** The kinds of faults of a scenario can depend on its seed. */
const testedSeeds = 5;

/** Reports most mistakes in a file, and a named fault that the target lacks, before any thread starts. */
function verifyScenarios({ named, files, guest }: Selection, runs: readonly ChosenRun[]): void {
  const subject = guest && subjectOf(guest);
  for (const { scenario, seed } of runs.filter((run) => named.includes(run.scenario))) {
    const compiled = files.find((file) => file.scenario === scenario)?.compiled;
    if (compiled !== undefined) verifiedPlanOfFile(compiled, seed, subject?.planOf ?? planOf);
    else if (namedFaultsOf(scenario) !== "none") subject?.planOf(scenario, seed, namedFaultsOf(scenario));
  }
}

function taskOf({ files, guest }: Selection, { scenario, seed }: ChosenRun, keep: boolean): RunTask {
  const file = files.find((one) => one.scenario === scenario)?.compiled;
  return { scope: scenarioScope, scenario: scenario.name, file, seed, variations: [], guest, keep };
}

/** After a range of seeds, the search uses higher ones, and chooses its own scenarios. */
function chooseSearch(selection: Selection, flags: CampaignFlags): Campaign["search"] {
  const budget = searchBudgetOf(flags);
  if (budget === undefined) return undefined;
  const seeds = seedsOf(flags);
  const from = "seed" in seeds ? seeds.seed : (seeds.to + 1) * smallSeedsPerSeed;
  const { first, step } = seedsOfShard({ from, to: from }, selection.shard);
  const turns = "seed" in seeds ? selection.named.map((scenario) => ({ scenario, seed: first })) : [];
  verifyScenarios(selection, turns);
  return {
    turns: turns.map((run) => taskOf(selection, run, false)),
    scopes: selection.scopes,
    firstSeed: first,
    seedStep: step,
    isGuided: true,
    isExhaustive: flags.exhaustive === true,
    // Another server has bugs that the user cannot repair first.
    keepsGoing: flags.keepGoing ?? selection.guest !== undefined,
    budget,
  };
}

/** Describes the campaign. It includes a hash of each scenario file, so that shards of two versions cannot be merged. */
function configOf({ scenarios, files, guest }: Selection, flags: CampaignFlags): string {
  const native = guest && nativeOf(guest);
  return [
    ...scenarios.map(({ name }) => name),
    ...files.map(({ compiled }) => `--from ${hashOfTexts([compiled.code])}`),
    ...(guest === undefined ? [] : subjectOf(guest).hashes),
    ...(native === undefined ? [] : [`--guest native (programs ${nativeHashOf(native)})`]),
    `--seeds ${flags.seeds === undefined ? (flags.seed ?? 1) : rangeText(rangeFrom(flags.seed, flags.seeds))}`,
    ...(flags.scope === undefined ? [] : [`--scope ${flags.scope}`]),
    ...(flags.searchS === undefined ? [] : [`--search-s ${flags.searchS}`]),
    ...(flags.searchRuns === undefined ? [] : [`--search-runs ${flags.searchRuns}`]),
    ...(flags.fileSystem === undefined ? [] : [`--file-system ${flags.fileSystem}`]),
    ...(flags.exhaustive ? ["--exhaustive"] : []),
    ...(flags.verify ? ["--verify"] : []),
    ...(flags.withoutInvariants ? ["--without-invariants"] : []),
  ].join(" ");
}

function requireSimulated({ name, worlds, worldsWhy }: Scenario): void {
  if (worlds.includes("sim")) return;
  throw new UsageError(`scenario ${name} does not run in the simulator: ${worldsWhy ?? "use faultline drill"}`);
}

const isGuestTarget = ({ target }: CampaignFlags): boolean => namesGuest(target);

function requireRunsOnGuest(scenario: Scenario): void {
  const reason = whyNotOnGuests(scenario);
  if (reason !== undefined) throw new UsageError(`scenario ${scenario.name} does not run on this target: ${reason}`);
}
