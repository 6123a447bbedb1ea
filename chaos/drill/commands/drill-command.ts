/*
 * `faultline drill`: runs scenarios on real processes. It first tests which faults this
 * machine supports. Ctrl-C ends the current run in order: its processes stop and its report is written.
 */

import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { Option } from "commander";
import { shellWord } from "../../../core/text.ts";
import { type CampaignOrder, runCampaign } from "../../../reports/campaign/campaign.ts";
import { trialStages } from "../../../reports/campaign/trial.ts";
import type { Stage } from "../../../reports/campaign/world.ts";
import { newCommand, repeated, runVerb } from "../../../reports/cli/command.ts";
import {
  applyNoShrink,
  defaultOut,
  drilledTargets,
  flag,
  refuseKeepGoing,
  targetFlag,
} from "../../../reports/cli/flags.ts";
import {
  chooseRuns,
  rangeText,
  requireAtMost,
  type SeedRange,
  type Seeds,
  seedsOf,
  tellScenariosWithoutRun,
} from "../../../reports/cli/seeds.ts";
import { requireRunsInShard, type Shard, shardOfFlags } from "../../../reports/cli/shard.ts";
import { exitCodes, UsageError } from "../../../reports/exit-code.ts";
import { openKnownFailures } from "../../../reports/files/known-failures.ts";
import { replaceTextFile, requireWritableDirectory } from "../../../reports/files/output.ts";
import { readPlanFile } from "../../../reports/files/plan-file.ts";
import { compileStore, presentTargetOf, storePathOf } from "../../../reports/files/scenario-file/compile-store.ts";
import { verifiedPlanOfFile } from "../../../reports/files/scenario-file/load.ts";
import { readTextFile } from "../../../reports/files/text-file.ts";
import { amountText } from "../../../reports/html.ts";
import { scenarios } from "../../../scenarios/catalog/index.ts";
import { combined } from "../../../scenarios/catalog/search/combined.ts";
import { isStepPlan } from "../../../scenarios/plan/any-plan.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { WorldProfile } from "../../../scenarios/plan/profile.ts";
import { Interruption } from "../../cluster/process/interruption.ts";
import { isPromised } from "../faults/unpromised.ts";
import { type Ability, capabilityLines, capabilitySummary, type NetworkKind, whyNot } from "../machine/abilities.ts";
import { findNamespaceEntry, isInside, runInside, whenOuterEnds } from "../machine/enter-namespaces.ts";
import { type DrillOptions, exitCodeOfDrillError, generateDrill } from "../record/drill-plans.ts";
import { chooseScenarios, profileOf, whyNotDrilled } from "../search/choose-scenarios.ts";
import { chooseSearch, type SearchFlags } from "../search/choose-search.ts";
import { drilledWorld } from "../search/reduce.ts";
import { plannedDrills, searchedDrills } from "../search/stages.ts";
import { summaryOfSearch } from "../search/summary.ts";
import { loadTarget, type TargetOptions } from "../targets/parse-target.ts";
import { probeMachine, type Target } from "../targets/target.ts";
import { fitPlan } from "./fit-plan.ts";
import { drillTrial, drillTrialOnServedDisks, linesOfTrial } from "./trial.ts";

interface DrillFlags extends SearchFlags, TargetOptions {
  readonly target?: string;
  readonly excuse?: string;
  readonly accepted?: string;
  /** The earlier name of `excuse`. */
  readonly known?: string;
  readonly shrinkS?: number;
  readonly shard?: string;
  readonly seed?: number;
  readonly seeds?: SeedRange;
  readonly plan?: string;
  readonly probe?: boolean;
  readonly out: string;
  readonly json?: boolean;
}
/** The default of `--network` depends on the target. */
type GivenFlags = Omit<DrillFlags, "network"> & { readonly network?: string };

/**
 * @param argv the arguments after `drill`
 * @param compiler absent: only installed programs run
 * @returns the exit code: 0 all checks hold, 1 a check failed, 2 wrong usage, 3 the drill itself failed
 */
export function run(argv: readonly string[], compiler?: TargetOptions["compiler"]): Promise<number> {
  const program = newCommand("faultline drill")
    .description("run scenarios on real processes and check what their clients observed")
    .argument("[scenario...]", "scenario names (default: all that run on real processes; see faultline list scenarios)")
    .addOption(targetFlag(drilledTargets, "(default: faultline, or the store of a simulated plan)"))
    .addOption(flag("--seed", "every chosen scenario runs with it (default: derived from the current time)"))
    .addOption(flag("--seeds", "seed s runs scenario s mod count").conflicts("plan"))
    .addOption(flag("--from"))
    .addOption(flag("--search-s", "the findings are grouped by cause"))
    .addOption(flag("--keep-going", "(default in a search)"))
    .addOption(flag("--no-keep-going"))
    .addOption(flag("--excuse", "a new cause fails it, and is added"))
    .addOption(flag("--accepted").conflicts("known"))
    .addOption(
      new Option("--known <dir>", "with --search-s: the earlier name of --excuse").conflicts("excuse").hideHelp(),
    )
    .addOption(flag("--shrink-s", `with --search-s, for all new causes (default: ${shrinkSDefault})`))
    .addOption(flag("--no-shrink"))
    .addOption(flag("--shard").conflicts("plan"))
    .addOption(flag("--jobs", "(default: 1; in a search 2, or 1 on one core or with netns)"))
    .option("--plan <file>", "run this plan.json instead of a scenario")
    .option(
      "--network <kind>",
      "proxy (a TCP proxy per member), netns (a network namespace per member), or auto (netns if possible) (default: proxy, or auto for a store with several nodes)",
    )
    .addOption(flag("--tls"))
    .addOption(flag("--member-flag"))
    .option(
      "--release <binary>",
      "another etcd, to which members are upgraded or downgraded; may be repeated",
      repeated,
    )
    .option("--installed", "run the programs in PATH, instead of compiling the Go packages of a store file")
    .option("--file-system <kind>", "what a power loss keeps: posix (default for faultline) or ext4 (for others)")
    .option("--probe", "list the faults this machine supports, and try a store file; then exit")
    .addOption(flag("--out").default(defaultOut))
    .addOption(flag("--json", "one object for each run, or one for a whole search"))
    .addHelpText("after", help);
  return runVerb(program, argv, (names: readonly string[], flags: GivenFlags) => drill(names, { ...flags, compiler }));
}

const help = `
Networks:
  proxy needs no privileges and no tools. netns runs the drill in network and mount namespaces of its own, as root or
  as an ordinary user if the system allows user namespaces. It drops real packets and fills real (small) disks, and it
  changes nothing outside. A fault that the machine or the target does not support is skipped; the report says why.

Search:
  Without scenario names, --search-s combines loads, faults and settings in each run, and prefers what reached a
  rare coverage point. chaos/drill/search/README.md lists them.

Examples:
  faultline drill --search-s 600 --target etcd --accepted known-causes
  faultline drill leader-killed --target etcd@3.7.5 --seed 7
  faultline drill leader-killed paused-leader --seeds 10
  faultline drill --seeds 100 --jobs 2 --shard 1/4
  faultline drill leader-cut-off --network netns
  faultline drill leader-cut-off --tls
  faultline drill --probe --network netns --target etcd
  faultline drill leader-killed --target nodes:staging.yaml
  faultline drill --probe --target 'command:server --listen {client-address} --data {data-dir}'
  faultline drill leader-killed --target zookeeper
  faultline drill --search-s 300 --target ./my-store.ts
  faultline drill --search-s 300 --target nats@2.15.3
  faultline drill --plan reports/out/RUN/shrunk.json
  faultline drill steady --target 127.0.0.1:2379,127.0.0.1:22379
`;

const shrinkSDefault = 120;

/** The campaign of a command line. Its plans depend on what the machine can do. */
type Work = (options: DrillOptions) => CampaignOrder;

async function drill(names: readonly string[], given: GivenFlags): Promise<number> {
  const plan = given.plan === undefined ? undefined : readPlan(given, given.plan, [...names, ...(given.from ?? [])]);
  const text = given.target ?? (plan?.store === undefined ? "faultline" : presentTargetOf(plan.store));
  const target = await loadTarget(text, given, (name) => compileStore(storePathOf(name)));
  if ("problem" in target) throw new UsageError(target.problem);
  const { network = target.prefersNamespaces === true ? "auto" : "proxy" } = given;
  const flags = { ...applyNoShrink(given), network };
  const seeds = seedsOf(flags, Math.floor(Date.now() / 1_000) % 1_000_000);
  const seed = "seed" in seeds ? seeds.seed : seeds.from;
  const { from = [] } = flags;
  if (network !== "proxy" && network !== "netns" && network !== "auto") {
    throw new UsageError(`--network "${network}" is unknown; use proxy, netns or auto`);
  }
  checkCombination(flags, target);
  const shard = shardOfFlags(flags);
  const search = await chooseSearch(names, { ...flags, seed }, target, shard);
  const runsAll = names.length + from.length === 0 && flags.plan === undefined && flags.probe !== true;
  if (runsAll && target.whyNotAll !== undefined) throw new UsageError(target.whyNotAll);
  const json = flags.json === true;
  const { out } = flags;
  const causes = openKnownFailures(flags);
  const shrinking = { cause: { ms: Infinity, runs: Infinity }, totalMs: (flags.shrinkS ?? shrinkSDefault) * 1_000 };
  /** @param config describes the runs, for a merge */
  const orderOf = (stage: Stage<Plan>, { signal }: DrillOptions, config: string): CampaignOrder => ({
    ...{ stages: [stage], shrinking, out, causes, json, text: json ? "stderr" : "stdout", signal },
    shard: shard && {
      ...shard,
      config: ["drill", config, ...flagsOfShards(flags)].join(" "),
      blob: join(out, `shard-${shard.index}-of-${shard.count}.json`),
    },
  });
  let work: Work;
  if (search === undefined) {
    const plansFor =
      plan === undefined ? await plansOf({ ...flags, names, runsAll }, target, seeds, shard) : () => [plan];
    const seedsText = "seed" in seeds ? `--seed ${seed}` : `--seeds ${rangeText(seeds)}`;
    work = (options) => {
      const plans = fittedPlans(plansFor(profileOf(options)), options.target, runsAll);
      if (shard !== undefined) requireRunsInShard(plans.length, flags);
      const config = [...names, "on", target.name, seedsText].join(" ");
      return orderOf(plannedDrills(plans, options, flags.jobs ?? 1), options, config);
    };
  } else {
    work = (options) => {
      const begun = search(profileOf(options));
      const stage = searchedDrills({ ...begun, planOf: fittedSearch(begun.planOf, options.target) }, options);
      const view: CampaignOrder["view"] = (result) => {
        const summary = summaryOfSearch(result, { ...begun, target: options.target.name });
        replaceTextFile(join(out, "search.json"), `${JSON.stringify(summary, undefined, 2)}\n`);
        if (json) process.stdout.write(`${JSON.stringify(summary)}\n`);
        return [`load     ${amountText(summary.operations, "call")}, ${amountText(summary.faults, "fault")}`];
      };
      const config = `${begun.scenarios.join(",")} on ${options.target.name} for ${begun.budget.ms} ms`;
      return { ...orderOf(stage, options, config), json: false, view };
    };
  }
  await target.build?.();
  const chosen = await chooseNetwork(network, target);
  if ("exitCode" in chosen) return chosen.exitCode;
  return runDrills(work, target, chosen.network, { ...flags, seed });
}

const jobsMax = 16;

function checkCombination(flags: DrillFlags, target: Target): void {
  const { searchS, seed, seeds, shrinkS = 0, jobs = 1, network } = flags;
  const refuseIf = (isWrong: boolean, text: string): void => {
    if (isWrong) throw new UsageError(text);
  };
  if (searchS === undefined) {
    refuseKeepGoing(flags);
    // In `faultline sim`, --known has the opposite meaning.
    refuseIf(flags.known !== undefined, "--known is the earlier name of --excuse in a search: give --excuse");
    refuseIf(shrinkS > 0, "a drill shrinks only the findings of a search: add --search-s, or leave --shrink-s out");
    // The default seed differs between machines.
    refuseIf(
      flags.shard !== undefined && (seeds ?? seed) === undefined,
      "--shard divides seeds: add --seeds or --search-s",
    );
  } else {
    // The verdict of a search excuses undecided runs, which fail a range of seeds.
    refuseIf(
      seeds !== undefined,
      "--search-s and --seeds have separate verdicts in a drill; leave --seeds out, and run them with a second command",
    );
    refuseIf(
      !target.startsMembers,
      "--search-s starts a new cluster for each run; give a --target that the drill starts itself",
    );
  }
  refuseIf(jobs > jobsMax, `--jobs ${jobs}: a drill drives at most ${jobsMax} clusters; use --shard for more`);
  refuseIf(jobs > 1 && !target.startsMembers, `--target ${target.name} is one cluster; leave --jobs out`);
  refuseIf(
    jobs > 1 && network !== "proxy",
    `--network ${network} has room for one cluster; leave --jobs out, or give --network proxy`,
  );
}

/** The flags that must be equal in all shards. The first seeds of a search may differ, as the default ones do. */
function flagsOfShards(flags: DrillFlags): string[] {
  const { tls, installed, memberFlag = [], release = [], fileSystem, network, from = [] } = flags;
  const hashOf = (path: string): string => createHash("sha256").update(readTextFile(path)).digest("hex").slice(0, 16);
  return [
    ...from.map((path) => `--from ${hashOf(path)}`),
    ...memberFlag.map((flag) => `--member-flag=${flag}`),
    ...release.map((binary) => `--release ${basename(binary)}`),
    ...(fileSystem === undefined ? [] : [`--file-system ${fileSystem}`]),
    ...(tls ? ["--tls"] : []),
    ...(installed ? ["--installed"] : []),
    `--network ${network}`,
  ];
}

/** All plans are generated before the first run, and each run takes ten seconds or more. */
const seedsMax = 1_000;

async function plansOf(
  given: DrillFlags & { readonly names: readonly string[]; readonly runsAll: boolean },
  target: Target,
  seeds: Seeds,
  shard: Shard | undefined,
): Promise<(profile: WorldProfile) => readonly Plan[]> {
  if (!("seed" in seeds)) requireAtMost(seeds, seedsMax, "use --search-s for a longer campaign");
  const { runsAll } = given;
  const all = runsAll ? scenarios.filter((scenario) => whyNotDrilled(scenario, target) === undefined) : [];
  const { scenarios: chosen, files } = await chooseScenarios(given, target, all);
  const runs = chooseRuns({ scenarios: chosen, seeds, shard });
  if (shard === undefined && !runsAll) tellScenariosWithoutRun(chosen, runs);
  // A mistake in a file shows here, before the machine is probed.
  const makers = runs.map(({ scenario, seed }): ((profile: WorldProfile) => Plan | []) => {
    // As in a search, this plan depends on what the probe has found.
    if (scenario === combined || scenario === target.searchScenario) {
      return (world) => generateDrill(scenario, seed, world);
    }
    const file = files.find((one) => one.scenario === scenario)?.compiled;
    const plan = file === undefined ? generateDrill(scenario, seed) : verifiedPlanOfFile(file, seed, generateDrill);
    return () => (!runsAll || target.facilities.includes("ownMember") || isPromised(plan) ? plan : []);
  });
  return (profile) => makers.flatMap((make) => make(profile));
}

/** @param maySkip the user named no scenario, so one that does not fit is left out */
const fittedPlans = (plans: readonly Plan[], target: Target, maySkip: boolean): Plan[] =>
  plans.flatMap((plan) => {
    const fitted = fitPlan(plan, target);
    if (!("problem" in fitted)) return [fitted];
    if (!maySkip) throw new UsageError(fitted.problem);
    process.stderr.write(`faultline: left out: ${fitted.problem}\n`);
    return [];
  });

/** More than a search has scenarios. */
const unfitPlansMax = 100;

/** Leaves out those of the endless plans of a search that do not fit. */
function fittedSearch(planOf: (run: number) => Plan, target: Target): (run: number) => Plan {
  let skipped = 0;
  return (run) => {
    for (let attempt = 1; ; attempt++, skipped++) {
      const fitted = fitPlan(planOf(run + skipped), target);
      if (!("problem" in fitted)) return fitted;
      if (attempt === unfitPlansMax) throw new UsageError(fitted.problem);
    }
  };
}

function readPlan({ searchS }: GivenFlags, path: string, names: readonly string[]): Plan {
  if (searchS !== undefined) throw new UsageError("--search-s generates its own plans; leave --plan out");
  if (names.length > 0) throw new UsageError(`--plan ${path} and scenario ${names[0]} exclude each other; remove one`);
  if (!existsSync(path)) throw new UsageError(`--plan ${path} does not exist; use the plan.json of a run`);
  const { plan, file } = readPlanFile(path, "--plan ");
  if (!isStepPlan(plan)) return plan;
  throw new UsageError(`--plan ${file} has the steps of the scope ${plan.scope}, and no cluster; use faultline replay`);
}

/**
 * Returns the kind of network to use. If the drill ran in namespaces, in a process of its own, returns that process's
 * exit code.
 */
async function chooseNetwork(
  asked: NetworkKind | "auto",
  target: Target,
): Promise<{ readonly network: NetworkKind } | { readonly exitCode: number }> {
  if (asked === "proxy") return { network: "proxy" };
  if (!target.startsMembers) {
    if (asked === "auto") return { network: "proxy" };
    throw new UsageError(
      "--network netns does not work with a running cluster, whose members cannot be moved into another network",
    );
  }
  if (isInside()) return { network: "netns" };
  const entry = await findNamespaceEntry();
  if (!("problem" in entry)) return { exitCode: await runInside(entry) };
  if (asked === "netns") {
    throw new UsageError(
      `--network netns is not possible on this machine: ${entry.problem}; --network proxy needs no privileges`,
    );
  }
  process.stderr.write(
    `faultline: using --network proxy, because network namespaces are not possible: ${entry.problem}\n`,
  );
  return { network: "proxy" };
}

/** On a store, each of them needs the drill's file system. */
const diskAbilities: readonly Ability[] = ["powerLoss", "fullDisk", "failingSync", "slowSync"];

/** Probes the machine, and calls `work` unless the probe is all that was asked for. */
async function runDrills(work: Work, given: Target, network: NetworkKind, flags: DrillFlags): Promise<number> {
  const interruption = new Interruption();
  whenOuterEnds(interruption.interrupt);
  try {
    const { signal } = interruption;
    const logFile = join(flags.out, "server-probe.log");
    if (flags.probe !== true || (given.examine ?? given.trial) !== undefined)
      requireWritableDirectory("--out", flags.out);
    const firstSeed = flags.plan === undefined && flags.probe !== true ? `, from seed ${flags.seed}` : "";
    process.stderr.write(`world    real processes, ${given.selection?.target ?? given.name}${firstSeed}\n`);
    if (given.examine !== undefined) replaceTextFile(logFile, "");
    const { target = given, api, lines = [] } = (await given.examine?.({ signal, logFileOf: () => logFile })) ?? {};
    // A probe leaves running members alone.
    const trial = flags.probe === true && !target.startsMembers ? undefined : target.trial;
    const trying = { target, network, out: flags.out, signal };
    let violated = trial && (await drillTrial(trial, trying));
    const machine = await probeMachine(target, network);
    const { capabilities } = machine;
    const title = `faults supported with --target ${shellWord(target.name)} --network ${network}:`;
    if (flags.probe === true) {
      const needsDisks = diskAbilities.some((ability) => whyNot(capabilities[ability]) === undefined);
      if (trial !== undefined && needsDisks) violated ??= await drillTrialOnServedDisks(trial, trying);
      const result = trial === undefined ? [] : await linesOfTrial(target.name, violated);
      const text = [title, ...capabilityLines(capabilities, target.possibleAbilities), ...lines, ...result].join("\n");
      process.stdout.write(
        `${flags.json === true ? JSON.stringify({ ...machine, api, warning: violated?.warning }) : text}\n`,
      );
      return exitCodes.passed;
    }
    const summary = `${title} ${capabilitySummary(capabilities, target.possibleAbilities)}`;
    process.stderr.write(`${[summary, ...lines].join("\n")}\n`);
    const options = { target, machine, out: flags.out, signal };
    const order = work(options);
    return await runCampaign({ ...order, stages: [...trialStages(violated, drilledWorld(options)), ...order.stages] });
  } catch (error) {
    return exitCodeOfDrillError(error, interruption.signal);
  } finally {
    interruption.close();
  }
}
