/*
 * `faultline drill`: runs scenarios on real processes. It first tests which faults this
 * machine supports. Ctrl-C ends the current run in order: its processes stop and its report is written.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { Option } from "commander";
import { shellWord } from "../../../core/text.ts";
import { runCampaign } from "../../../reports/campaign/campaign.ts";
import {
  applyNoShrink,
  defaultOut,
  drilledTargets,
  fileSystemHelp,
  flag,
  namesFolder,
  refuseKeepGoing,
  targetFlag,
  targetsHelp,
  termsHelp,
} from "../../../reports/campaign/flags.ts";
import { seedsOf } from "../../../reports/campaign/seeds.ts";
import { trialStages } from "../../../reports/campaign/trial.ts";
import { maskLogs } from "../../../reports/files/mask-logs.ts";
import { readPlanFile } from "../../../reports/files/plan-file.ts";
import { newCommand, repeated, runVerb } from "../../../reports/host/command.ts";
import { exitCodes, UsageError } from "../../../reports/host/exit-code.ts";
import { addHelp, type HelpText } from "../../../reports/host/help.ts";
import { row } from "../../../reports/host/labels.ts";
import { replaceTextFile, requireWritableDirectory } from "../../../reports/host/output.ts";
import { printLines } from "../../../reports/host/print.ts";
import { TimeLimit } from "../../../reports/host/time-limit.ts";
import { compileNode } from "../../../reports/load/compile-node.ts";
import { compileStore, storePathOf } from "../../../reports/load/compile-store.ts";
import { readTestFolder } from "../../../reports/load/test-folder.ts";
import { isStepPlan } from "../../../scenarios/plan/any-plan.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { isTimeUp } from "../../../scenarios/run/time-up.ts";
import { Interruption } from "../../cluster/process/interruption.ts";
import {
  type Ability,
  capabilitiesFrom,
  capabilityLines,
  capabilitySummary,
  type NetworkKind,
  whyNot,
} from "../../drill/machine/abilities.ts";
import { findNamespaceEntry, isInside, runInside, whenOuterEnds } from "../../drill/machine/enter-namespaces.ts";
import { runTool } from "../../drill/machine/tools.ts";
import { type DrillOptions, exitCodeOfDrillError, unlessCutOff } from "../../drill/record/drill-plans.ts";
import { probeMachine, type Target } from "../../drill/target.ts";
import { defaultTargetOf, loadTarget, type TargetOptions } from "../../targets/parse-target.ts";
import { chooseCampaign, type DrillCampaign, type DrillFlags, shrinkSDefault } from "./choose-campaign.ts";
import { drilledWorld } from "./drilled-world.ts";
import { checkPlanOfProcedure, procedureOf } from "./procedure-arguments.ts";
import { drillTrial, drillTrialOnServedDisks, linesOfTrial } from "./trial.ts";

/** The default of `--network` depends on the target. */
type GivenFlags = Omit<DrillFlags, "network"> & { readonly network?: string };

/**
 * @param argv the arguments after `drill`
 * @param compiler absent: only installed programs run
 * @returns the exit code: 0 all checks hold, 1 a check failed, 2 wrong usage, 3 the drill itself failed
 */
export function run(argv: readonly string[], compiler?: TargetOptions["compiler"]): Promise<number> {
  const program = newCommand("faultline drill")
    .description("Runs a target as real processes under faults, and checks what its clients see.")
    .usage("[options] [scenario...]\n       faultline drill [options] --target nodes:FILE -- COMMAND [ARGUMENT...]")
    .argument(
      "[scenario...]",
      "scenarios to run, from faultline list scenarios; without names, all those for real processes run",
    )
    .optionsGroup("What to run:")
    .addOption(targetFlag(drilledTargets, "a simulated plan brings its own store (default: faultline)"))
    .addOption(flag("--from"))
    .option("--plan <file>", "run this plan.json instead of a scenario")
    .option(
      "--network <kind>",
      "how to break links: proxy, netns or auto; the default is proxy, or auto for a folder or a store with several nodes",
    )
    .addOption(
      new Option("--file-system <kind>", `${fileSystemHelp} (default: ext4, or posix for faultline)`).hideHelp(),
    )
    .addOption(
      new Option(
        "--installed",
        "run the programs in PATH, instead of compiling the Go packages of a store file",
      ).hideHelp(),
    )
    .option(
      "--probe",
      "list the faults that this machine supports, and exit; a store file also gets a baseline run without faults",
    )
    .addOption(
      new Option(
        "--dry-run",
        "with nodes:FILE: print the commands, and change nothing; it names the node of each, and checks the nodes",
      ).conflicts(["probe", "json"]),
    )
    .optionsGroup("Members of etcd or Faultline:")
    .addOption(flag("--tls").hideHelp())
    .addOption(flag("--member-flag").hideHelp())
    .addOption(
      new Option("--release <binary>", "another etcd, to which members are upgraded or downgraded; may be repeated")
        .argParser(repeated)
        .hideHelp(),
    )
    .optionsGroup("Runs:")
    .addOption(flag("--search-s", "--shrink-s adds to that time; failures are grouped by their signature"))
    .addOption(flag("--keep-going", "(default in a search)").hideHelp())
    .addOption(flag("--no-keep-going").hideHelp())
    .addOption(flag("--seed", "every chosen scenario runs with it; by default it comes from the current time"))
    .addOption(flag("--seeds", "the seeds take the scenarios in turn").conflicts("plan"))
    .addOption(flag("--jobs", "a search makes 2, or 1 on one core or with netns (default: 1)").hideHelp())
    .optionsGroup("In CI:")
    .addOption(flag("--shard").conflicts("plan").hideHelp())
    .addOption(flag("--excuse", "a new signature fails the command once, and is added").hideHelp())
    .addOption(flag("--accepted").hideHelp())
    .optionsGroup("Output:")
    .addOption(flag("--out").default(defaultOut))
    .addOption(
      flag(
        "--shrink-s",
        `only a search shrinks, and all its new failures share this time (default: up to ${shrinkSDefault}, within the margin of --search-s)`,
      ).hideHelp(),
    )
    .addOption(flag("--no-shrink").hideHelp())
    .addOption(flag("--verbose"))
    .addOption(flag("--json", "one object for each run, or one for a whole search"));
  addHelp(program, argv, help);
  return runVerb(program, argv, (names: readonly string[], flags: GivenFlags) => {
    const procedure = procedureOf(argv, names, flags);
    return drill(procedure === undefined ? names : [], { ...flags, compiler, procedure }, argv);
  });
}

const help: HelpText = {
  sections: { Targets: targetsHelp(drilledTargets) },
  examples: [
    "faultline drill leader-killed --target etcd@3.7.5 --seed 7",
    "faultline drill --search-s 300 --target ./my-store.ts",
    "faultline drill leader-killed --target nodes:staging.yaml --dry-run",
    "faultline drill --target nodes:staging.yaml -- ansible-playbook upgrade.yml",
  ],
  details: {
    Networks: [
      ["proxy", "puts a TCP proxy in front of each node. It needs no privileges and no tools."],
      [
        "netns",
        "gives each node a network namespace. It drops real packets and fills small real disks, and it changes nothing outside its network and mount namespaces. It needs root, or a system that allows user namespaces.",
      ],
      ["auto", "uses netns if that is possible, and otherwise proxy."],
      "A drill refuses a scenario or a plan with a fault that the machine or the target lacks.",
    ],
    Search: [
      "Without scenario names, --search-s combines loads, faults and settings in each run. The seeds determine these choices. The search does not learn from the results of earlier runs.",
    ],
    "Your own procedure": [
      "With nodes:FILE, the command after the two dashes runs on this machine, under the load and the checks. The drill makes no fault, and logs in to no node. The run lasts until the command has ended and the nodes serve. It fails if the command fails.",
    ],
    Terms: termsHelp,
  },
  moreExamples: [
    "faultline drill --search-s 600 --target etcd --accepted known-causes",
    "faultline drill leader-killed paused-leader --seeds 10",
    "faultline drill --seeds 100 --jobs 2 --shard 1/4",
    "faultline drill leader-cut-off --network netns",
    "faultline drill leader-cut-off --tls",
    "faultline drill --probe --network netns --target etcd",
    "faultline drill --probe --target 'command:server --listen {client-address} --data {data-dir}'",
    "faultline drill leader-killed --target zookeeper",
    "faultline drill --target ./crash-test",
    "faultline drill --search-s 300 --target nats@2.15.3",
    "faultline drill --plan reports/out/RUN/shrunk.json",
    "faultline drill steady --target 127.0.0.1:2379,127.0.0.1:22379",
  ],
};

async function drill(names: readonly string[], given: GivenFlags, argv: readonly string[]): Promise<number> {
  const plan = given.plan === undefined ? undefined : readPlan(given, given.plan, [...names, ...(given.from ?? [])]);
  if (plan !== undefined) checkPlanOfProcedure(plan, given);
  const text = given.target ?? defaultTargetOf(plan?.target);
  const storeFiles: string[] = [];
  const folder = namesFolder(text) ? readTestFolder(text) : undefined;
  if (folder?.sharesLocalhost)
    throw new UsageError(
      `${text}: only faultline sim has localhost=shared; for a drill, let each service listen on 0.0.0.0, and call it by its name`,
    );
  if (folder?.copy !== undefined)
    throw new UsageError(`${text} runs on a copy, which only the simulator makes: use faultline sim`);
  if (folder?.isSuite || folder?.project)
    throw new UsageError(`${text} has a test suite, whose requests only the simulator sees: use faultline sim`);
  const target = await loadTarget(text, { ...given, folder }, async (name) => {
    const compiled = { ...(await compileStore(storePathOf(name))), compileNode };
    storeFiles.push(...compiled.files);
    return compiled;
  });
  if ("problem" in target) throw new UsageError(target.problem);
  if (plan?.target.kind === "folder" && target.survey === undefined)
    throw new UsageError(`--plan ${given.plan} runs the commands of a folder: give that folder as --target`);
  const { network = target.prefersNamespaces === true ? "auto" : "proxy" } = given;
  const flags = { ...applyNoShrink(given), network };
  const from = Math.floor(Date.now() / 1_000) % 1_000_000;
  const isSample = target.survey !== undefined && (flags.seed ?? flags.seeds ?? flags.searchS) === undefined;
  const seeds = isSample ? { from, to: from + sampledSeeds - 1 } : seedsOf(flags, from);
  const seed = "seed" in seeds ? seeds.seed : seeds.from;
  if (network !== "proxy" && network !== "netns" && network !== "auto") {
    throw new UsageError(`--network "${network}" is unknown; use proxy, netns or auto`);
  }
  checkCombination(flags, target);
  const campaign = await chooseCampaign({ argv, names, flags, seeds, target, plan, storeFiles });
  await target.build?.();
  const chosen = await chooseNetwork(network, target);
  if ("exitCode" in chosen) return chosen.exitCode;
  return runDrills(campaign, target, chosen.network, { ...flags, seed });
}

const jobsMax = 16;
/** The default number of runs for a target without scenarios. */
const sampledSeeds = 10;

function checkCombination(flags: DrillFlags, target: Target): void {
  const { searchS, seed, seeds, shrinkS = 0, jobs = 1, network } = flags;
  const refuseIf = (isWrong: boolean, text: string): void => {
    if (isWrong) throw new UsageError(text);
  };
  if (searchS === undefined) {
    refuseKeepGoing(flags);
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
  refuseIf(
    flags.dryRun === true && target.commandLines === undefined,
    "--dry-run prints the commands for your own nodes; give --target nodes:FILE, or leave --dry-run out",
  );
  refuseIf(jobs > jobsMax, `--jobs ${jobs}: a drill drives at most ${jobsMax} clusters; use --shard for more`);
  refuseIf(jobs > 1 && !target.startsMembers, `--target ${target.name} is one cluster; leave --jobs out`);
  refuseIf(
    jobs > 1 && network !== "proxy",
    `--network ${network} has room for one cluster; leave --jobs out, or give --network proxy`,
  );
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
      "--network netns does not work with a running cluster, whose nodes cannot be moved into another network",
    );
  }
  if (isInside()) {
    // The probe of a server's API uses the loopback device, which is down in a new namespace.
    await runTool(["ip", "link", "set", "lo", "up"]);
    return { network: "netns" };
  }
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

/** Adds the time limit of a search to the interruption. */
const signalOf = ({ searchS, shrinkS, probe }: DrillFlags, interruption: AbortSignal): AbortSignal =>
  searchS === undefined || probe ? interruption : new TimeLimit(interruption).start({ searchS, shrinkS }).signal;

/** Probes the machine, and runs the campaign unless the probe is all that was asked for. */
async function runDrills(
  campaign: DrillCampaign,
  given: Target,
  network: NetworkKind,
  flags: DrillFlags,
): Promise<number> {
  const interruption = new Interruption();
  whenOuterEnds(interruption.interrupt);
  try {
    const signal = signalOf(flags, interruption.signal);
    if (flags.dryRun === true) {
      const { plans = [] } = await campaign.stagesOf({
        target: given,
        machine: await probeMachine(given, network),
        out: flags.out,
        signal,
      });
      process.stdout.write(`${given.commandLines?.(plans).join("\n")}\n`);
      printLines(process.stdout, row("checked", `${await given.preflight?.(plans, signal)}; nothing was changed`));
      return exitCodes.passed;
    }
    const logFile = join(flags.out, "server-probe.log");
    if (flags.probe !== true || (given.examine ?? given.trial) !== undefined)
      requireWritableDirectory("--out", flags.out);
    const firstSeed = flags.plan === undefined && flags.probe !== true ? `, from seed ${flags.seed}` : "";
    process.stderr.write(`drilling ${given.selection?.target ?? given.name} on real processes${firstSeed}\n`);
    if (given.examine !== undefined) replaceTextFile(logFile, "");
    const {
      target = given,
      api,
      lines = [],
    } = (await unlessCutOff(signal, () =>
      given.examine?.({ signal, logFileOf: () => logFile }).finally(() => maskLogs(logFile)),
    )) ?? {};
    // A probe leaves running members alone.
    const trial = flags.probe === true && !target.startsMembers ? undefined : target.trial;
    const trying = { target, network, out: flags.out, signal };
    // The baseline run can only take abilities away, so most refusals need not wait for it.
    if (trial !== undefined && flags.probe !== true && campaign.requireFaults !== undefined)
      campaign.requireFaults({ ...trying, machine: await probeMachine(target, network) });
    let warned = trial && (await unlessCutOff(signal, () => drillTrial(trial, trying)));
    const machine = isTimeUp(signal)
      ? { network, capabilities: capabilitiesFrom(() => ({ whyNot: "the time is up" })) }
      : await probeMachine(target, network);
    const { capabilities } = machine;
    const title = `faults supported with --target ${shellWord(target.name)} --network ${network}:`;
    if (flags.probe === true) {
      const needsDisks = diskAbilities.some((ability) => whyNot(capabilities[ability]) === undefined);
      if (trial !== undefined && needsDisks) warned ??= await drillTrialOnServedDisks(trial, trying);
      const result = trial === undefined ? [] : await linesOfTrial(target.name, warned);
      const text = [
        title,
        ...capabilityLines(capabilities, target.possibleAbilities),
        ...lines,
        ...(target.contract ?? []),
        ...result,
      ].join("\n");
      process.stdout.write(
        `${flags.json === true ? JSON.stringify({ ...machine, api, warning: warned?.warning }) : text}\n`,
      );
      return warned !== undefined && warned.run.verdict !== "holds" ? exitCodes.failed : exitCodes.passed;
    }
    const summary = `${title} ${capabilitySummary(capabilities, target.possibleAbilities)}`;
    // The machine limits the faults of a search. Any other drill has the faults that its user has named.
    const told = flags.searchS !== undefined || flags.verbose ? [summary, ...lines] : lines;
    if (!isTimeUp(signal)) for (const line of told) process.stderr.write(`${line}\n`);
    const options = { target, machine, out: flags.out, signal };
    const world = drilledWorld(options);
    const prepared = await prepare(campaign, options).catch((error: unknown) => {
      if (warned === undefined || warned.run.verdict === "holds") throw error;
      // The campaign reports the baseline run before this error, and a violation then decides the exit code.
      return { stages: [{ world, extent: 0, run: () => Promise.reject(error) }] };
    });
    const stages = [...trialStages(warned, world), ...prepared.stages];
    return await runCampaign({ ...(await campaign.orderOf(options)), ...prepared, stages });
  } catch (error) {
    return exitCodeOfDrillError(error, interruption.signal);
  } finally {
    interruption.close();
  }
}

/** Makes the plans, and tests the nodes for them. */
async function prepare(campaign: DrillCampaign, options: DrillOptions): ReturnType<DrillCampaign["stagesOf"]> {
  const prepared = await campaign.stagesOf(options);
  await options.target.preflight?.(prepared.plans ?? [], options.signal);
  await options.target.tryRepairs?.(prepared.plans ?? []);
  return prepared;
}
