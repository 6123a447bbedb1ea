/*
 * faultline run: runs any command against real members under faults, or a Go package in virtual time
 * (docs/clients.md#any-language). It is in this folder because both need the simulator, if only for the seeds.
 */

import { basename, dirname, relative, resolve } from "node:path";
import { applyNoShrink, namesEtcdBuild } from "../../../reports/campaign/flags.ts";
import { JsonOutput } from "../../../reports/campaign/json-output.ts";
import { countOf, requireAtMost, seedsOf } from "../../../reports/campaign/seeds.ts";
import { runVerb } from "../../../reports/host/command.ts";
import { faultlineLine } from "../../../reports/host/command-line.ts";
import { exitCodes, UsageError } from "../../../reports/host/exit-code.ts";
import { requireWritableDirectory } from "../../../reports/host/output.ts";
import { MisuseError } from "../../../scenarios/targets/client/misuse.ts";
import type { ProgramChecks } from "../../../scenarios/targets/client/program-checks.ts";
import { noDemands, ProgramTally } from "../../../scenarios/targets/client/program-tally.ts";
import { programRuleNames } from "../../../scenarios/targets/client/rules/concern.ts";
import { hidesWrites } from "../../../scenarios/targets/client/seeds/seed-plans.ts";
import { sortTestArguments } from "../../../sim/go/compile/go/test-flags.ts";
import { type GoPackage, goPackageOf, patternsIn, whyNoGoCommand } from "../../../sim/go/compile/sources/go-package.ts";
import { defaultJobs } from "../../../sim/search/default-jobs.ts";
import { onBuilds, requireSimulatedFaults, type Settings, settingsOf } from "../../../sim/targets/client/options.ts";
import { seedsMax } from "../../../sim/targets/client/seeds.ts";
import type { Build } from "../../../sim/world/target.ts";
import { makeCertificates } from "../../cluster/certificates.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import { Interruption } from "../../cluster/process/interruption.ts";
import { Supervisor } from "../../cluster/process/supervisor.ts";
import { nameOf } from "../../targets/client/processes/commands.ts";
import type { Job } from "../../targets/client/processes/job.ts";
import { unfilledPlaceholder } from "../../targets/client/processes/launch.ts";
import { realWorld } from "../../targets/client/real-world.ts";
import { confirming, realRunner, type TrialRunner } from "../../targets/client/trial-runner.ts";
import { UncaughtErrors } from "../../targets/client/uncaught.ts";
import { TrialThreads } from "../../targets/client/virtual/threads.ts";
import { parseTarget } from "../../targets/parse-target.ts";
import {
  type RunFlags,
  realOptionsOf,
  runCommand,
  seedsDefault,
  type WorldOptions,
  waitSDefault,
  waitSOfTests,
} from "./options.ts";
import { RunPrinter } from "./printer.ts";
import { runCampaign } from "./run-campaign.ts";
import type { Packages } from "./run-go.ts";
import type { Ended } from "./run-packages.ts";
import { RunPool } from "./run-pool.ts";

/** A situation waits for leases with this time to live, or with that of --faults-s. */
const ttlMsMax = 120_000;
const jobsMax = 64;
/** One thread carries the proxies of all runs. */
const jobsDefaultMax = 8;

/** @param argv after the command @returns the exit code of the process */
export function run(argv: readonly string[]): Promise<number> {
  const json = new JsonOutput();
  return runVerb(runCommand(argv), argv, async (words: readonly string[], given: RunFlags) => {
    const line = { flags: applyNoShrink(given), before: argv.slice(0, -words.length), json };
    const misplaced = whyNoGoCommand(words);
    if (misplaced !== undefined) throw new UsageError(misplaced);
    const patterns = patternsIn(words);
    if (patterns.length === 0) return (await runJob(words, line)).code;
    const { runPackages } = await import("./run-packages.ts");
    const args = words.slice(patterns.length);
    const runOne = (written: string): Promise<Ended> =>
      runJob([written, ...args], { ...line, name: packageNameOf(written), omitsVerdict: true });
    return runPackages({ patterns, args, flags: line.flags, json, runOne });
  }).finally(() => json.flush());
}

/** Its folder, because several packages of a module may have the same last name. */
const packageNameOf = (written: string): string =>
  relative(".", written.endsWith(".go") ? dirname(written) : written) || basename(resolve());

interface CommandLine {
  readonly json: JsonOutput;
  readonly flags: RunFlags;
  /** The words between `faultline run` and the command. */
  readonly before: readonly string[];
  /** Of the runs in reports. Default: from the command. */
  readonly name?: string;
  /** The caller prints the same verdict. */
  readonly omitsVerdict?: boolean;
}

/** The flags of `go test` that belong to the compiler leave the arguments. */
function commandOf(written: readonly string[]): { readonly main?: GoPackage; readonly words: readonly string[] } {
  const [first = "", ...args] = written;
  const main = goPackageOf(first);
  if (!main?.isTest) return { ...(main && { main }), words: written };
  const { build, rest } = sortTestArguments(args);
  return { main: { ...main, buildFlags: build }, words: [first, ...rest] };
}

async function runJob(written: readonly string[], line: CommandLine): Promise<Ended> {
  const { flags, before } = line;
  const { main, words } = commandOf(written);
  const options: WorldOptions = main === undefined ? realOptionsOf(flags) : { target: "sim", faults: flags.faults };
  if ((flags.jobs ?? 1) > jobsMax)
    throw new UsageError(`--jobs ${flags.jobs}: each run has a cluster of its own; give at most ${jobsMax}`);
  if ((flags.pairs ?? 0) > 0 && flags.checks === undefined)
    throw new UsageError("--pairs needs the rules for programs; add --checks all");
  requireWritableDirectory("--out", flags.out);
  const binary = main === undefined ? await binaryOf(flags.target) : undefined;
  const interruption = new Interruption();
  const uncaught = new UncaughtErrors();
  const supervisor = new Supervisor();
  let threads: TrialThreads<Packages> | undefined;
  const name = line.name ?? nameOf(main === undefined ? words : [main.folder, ...words.slice(1)]);
  const printer = new RunPrinter(
    flags,
    { name, command: faultlineLine(["run", ...before, ...written]) },
    line.json,
    line.omitsVerdict,
  );
  const tally = new ProgramTally(checksOf(flags));
  const ended = (code: number): Ended => ({
    code,
    campaign: printer.campaign,
    wasInterrupted: interruption.signal.aborted,
  });
  try {
    const scratch = supervisor.temporaryDirectory("faultline-run-");
    const job = await jobOf(words, { ...(main?.isTest && { waitS: waitSOfTests }), ...flags }, scratch);
    const unfilled = unfilledPlaceholder(job);
    if (unfilled) throw new UsageError(unfilled);
    const signal = AbortSignal.any([interruption.signal, uncaught.signal]);
    const settings = settingsOfFlags(flags, options, signal);
    const runWith = (runner: TrialRunner, jobs: number | undefined, builds?: readonly Build[]): Promise<number> => {
      printer.setFirstSeed(settings.seeds[0]);
      if (hidesWrites(settings))
        printer.printNote("the history lacks the writes of API v2, so only replicas and progress are checked");
      const onSharing = (what: string): void =>
        printer.printNote(`one run at a time, because the command ${what}; see --free-ports, {dir} and --jobs`);
      const pool = new RunPool({ jobs, cores: Math.min(defaultJobs(), jobsDefaultMax), onSharing });
      const parts = { job, flags, tally, printer, runner, pool, scratch, signal };
      return runCampaign({ ...parts, settings: onBuilds(settings, builds) });
    };
    if (main === undefined)
      return ended(
        await runWith(confirming(realRunner(await realWorld({ ...settings, binary }), settings.randomOf)), flags.jobs),
      );
    const { prepareGo } = await import("./run-go.ts");
    const { packages, builds } = await prepareGo({ main, job, flags, before, signal });
    requireSimulatedFaults(onBuilds(settings, builds));
    const cores = flags.jobs ?? defaultJobs();
    threads = new TrialThreads(packages, cores);
    // Results come in order, so each thread has a second run to go on with.
    return ended(await runWith(threads.run, 2 * cores, builds));
  } catch (error) {
    if (interruption.signal.aborted) {
      const work = tally.workOf(noDemands);
      return ended(printer.printEnd({ ...work, reached: tally.reached, wasInterrupted: true }));
    }
    uncaught.signal.throwIfAborted();
    if (error instanceof MisuseError) throw new UsageError(error.message, { cause: error });
    if (!(error instanceof ClusterError) || error.name === "OptionError") throw error;
    process.stderr.write(`faultline: ${error.message}\n`);
    return ended(exitCodes.broken);
  } finally {
    printer.close();
    await threads?.close();
    await supervisor.close();
    uncaught.close();
    interruption.close();
  }
}

/** Compiles a release or a checkout of etcd. Undefined: the members are installed. @throws UsageError */
async function binaryOf(text: string): Promise<string | undefined> {
  if (namesEtcdBuild(text))
    return (await import("../../../sim/targets/etcd/etcd-builds.ts")).nativeProgramOf(text, "etcd");
  const target = parseTarget(text);
  if ("problem" in target) throw new UsageError(target.problem);
  return undefined;
}

const checksOf = ({ checks: enforced = [], ignore: ignored = [] }: RunFlags): ProgramChecks => ({
  enforced,
  areNamed: enforced !== programRuleNames,
  ignored,
});

function settingsOfFlags(flags: RunFlags, { target, faults }: WorldOptions, signal: AbortSignal): Settings {
  const { members, out, faultsS, recoverS, memberFlag: memberFlags = [] } = flags;
  const faultsForMs = faultsS * 1_000;
  const checks = checksOf(flags);
  const observing = {
    ignored: checks.ignored,
    recoverMs: recoverS === undefined ? undefined : recoverS * 1_000,
    ttlMsMax: Math.max(ttlMsMax, faultsForMs),
    outageMs: 1.5 * faultsForMs,
  };
  const settings = settingsOf({ seeds: seedListOf(flags), members, faults, out, signal, target, faultsForMs });
  return { ...settings, memberFlags, checks, observing };
}

async function jobOf(words: readonly string[], flags: RunFlags, scratch: string): Promise<Job> {
  const { instances, setup, ready, beside = [], during, then, user, freePorts: portNames = [] } = flags;
  return {
    words,
    instances,
    areServers: flags.server === true,
    restarts: flags.restart === true,
    helpers: { setup, ready, beside, during, then },
    portNames,
    certificates: flags.tls ? await makeCertificates(scratch, ["127.0.0.1"]) : undefined,
    user,
    faultsMs: flags.faultsS * 1_000,
    waitMs: (flags.waitS ?? waitSDefault) * 1_000,
  };
}

/** A count stays a number, because `FAULTLINE_SEEDS` replaces only that. */
function seedListOf(flags: RunFlags): number | readonly number[] {
  if (flags.seed === undefined && flags.seeds === undefined) return seedsDefault;
  const seeds = seedsOf(flags);
  if ("seed" in seeds) return [seeds.seed];
  requireAtMost(seeds, seedsMax);
  return seeds.from === 1
    ? seeds.to
    : Array.from({ length: countOf(seeds) }, (_none, position) => seeds.from + position);
}
