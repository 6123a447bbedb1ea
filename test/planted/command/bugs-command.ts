/*
 * `faultline bugs` measures which planted bugs the checks find. It plants each bug in a copy of the sources and simulates
 * the copy until a check is violated or the time is over. For a bug that names a small scenario, it also searches that
 * scenario exhaustively.
 */

import { availableParallelism, cpus } from "node:os";
import { join } from "node:path";
import { Option } from "commander";
import { applyNoShrink, flag } from "../../../reports/campaign/flags.ts";
import { newCommand, Progress, runVerb, wholeNumber } from "../../../reports/host/command.ts";
import { faultlineLine } from "../../../reports/host/command-line.ts";
import { commitOf } from "../../../reports/host/commit.ts";
import { exitCodes, UsageError } from "../../../reports/host/exit-code.ts";
import { addHelp, type HelpText } from "../../../reports/host/help.ts";
import { replaceTextFile, requireWritableDirectory } from "../../../reports/host/output.ts";
import type { AnyPlan } from "../../../scenarios/plan/any-plan.ts";
import { type ScopeName, scopeNames } from "../../../scenarios/plan/step-plan.ts";
import { scenarioScope, scopes } from "../../../sim/scopes/scopes.ts";
import { defaultJobs } from "../../../sim/search/default-jobs.ts";
import { exploreExhaustively, noSeeds, searchSeeds, writeBugReport } from "./bug-search.ts";
import { type BugReport, markdownOf } from "./bugs-report.ts";
import { bugsNamed, searchEach } from "./each-bug.ts";
import { searchMemberBugs } from "./member-bugs.ts";
import { type PlantedBug, readBugs, readMemberBugs } from "./planted-bugs.ts";
import type { SearchOrder } from "./search-process.ts";

interface Flags {
  readonly budgetS: number;
  readonly budgetCpuS?: number;
  readonly shrinkS: number;
  readonly scope?: ScopeName;
  readonly seed: number;
  readonly unguided?: true;
  readonly jobs?: number;
  readonly by?: "seeds" | "exhaustive" | "drills" | "native";
  readonly searchRuns?: number;
  readonly topics?: readonly string[];
  readonly withoutInvariants?: true;
  readonly out?: string;
  readonly report?: string;
  readonly json?: true;
}

const shrinkSDefault = 3;

const help: HelpText = {
  examples: [
    "faultline list bugs",
    "faultline bugs vote-granted-before-durable",
    "faultline bugs --by drills --budget-s 300",
  ],
};

export function run(argv: readonly string[]): Promise<number> {
  const program = newCommand("faultline bugs")
    .description(
      "Plants known bugs, one at a time, in a copy of the sources and runs simulations until a check finds the bug.\n" +
        "Needs a source checkout. Exits with 1 when a bug is not found.",
    )
    .argument("[name...]", "bugs to plant, from faultline list bugs (default: all that can be simulated)")
    .optionsGroup("Search:")
    .addOption(
      new Option(
        "--by <search>",
        "search by seeds, exhaustive, drills or native; the last two look for the bugs of the real member, on real processes and in the simulator (default: seeds and exhaustive)",
      ).choices(["seeds", "exhaustive", "drills", "native"]),
    )
    .option(
      "--budget-s <n>",
      "time limit for each bug and search, in seconds",
      wholeNumber({ min: 1, max: 86_400 }),
      60,
    )
    .addOption(
      new Option(
        "--budget-cpu-s <n>",
        "also limit the CPU seconds of random seeds for each bug, and count --shrink-s in CPU seconds, for comparable results on a busy machine",
      )
        .argParser(wholeNumber({ min: 1, max: 86_400 }))
        .hideHelp(),
    )
    .addOption(flag("--search-runs", "for each bug of the real member, in place of --budget-s").hideHelp())
    .addOption(flag("--seed", "the search begins with it").default(1))
    .addOption(flag("--jobs", "each searches for one bug (default: one for each core)"))
    .addOption(new Option("--scope <scope>", "search only in this scope (default: all)").choices(scopeNames).hideHelp())
    .addOption(
      new Option("--topics <names>", "for the bugs of the real member: run only these scenarios, separated by commas")
        .argParser((text) => text.split(","))
        .hideHelp(),
    )
    .addOption(
      new Option("--unguided", "run only new seeds, to measure what the guidance by coverage gains").hideHelp(),
    )
    .addOption(flag("--without-invariants", "implies --by seeds").hideHelp())
    .optionsGroup("Output:")
    .addOption(flag("--out", "it gets bugs.md"))
    .option("--report <dir>", "write the page of each failure below <dir>/<name>; its replay has the bug")
    .addOption(flag("--shrink-s", "for each bug").default(shrinkSDefault).hideHelp())
    .addOption(flag("--no-shrink"))
    .addOption(flag("--json", "one object for each bug"));
  addHelp(program, argv, help);
  return runVerb(program, argv, (names: readonly string[], flags: Flags) => search(names, applyNoShrink(flags), argv));
}

async function search(names: readonly string[], given: Flags, argv: readonly string[]): Promise<number> {
  if (given.by === "drills" || given.by === "native" || readMemberBugs().some(({ name }) => names.includes(name))) {
    checkMemberSearch(given);
    return searchMemberBugs(names, given);
  }
  const ofMember = given.searchRuns === undefined ? given.topics && "--topics" : "--search-runs";
  if (ofMember !== undefined)
    throw new UsageError(`${ofMember} applies to the bugs of the real member: add --by native, or leave it out`);
  const bugs = bugsNamed(
    names,
    readBugs().filter(({ isSimulated }) => isSimulated),
  );
  checkCombination(bugs, given);
  const flags: Flags = given.withoutInvariants ? { ...given, by: "seeds", scope: scenarioScope } : given;
  if (flags.out !== undefined) requireWritableDirectory("--out", flags.out);
  if (flags.report !== undefined) requireWritableDirectory("--report", flags.report);
  const reports: BugReport[] = [];
  const progress = new Progress();
  const print = (line: string): void => progress.print([line]);
  const onReport = (report: BugReport): void => {
    reports.push(report);
    if (flags.json) process.stdout.write(`${JSON.stringify(report)}\n`);
    print(textOf(report, flags));
    // Written after each bug, so that an interrupted search leaves its results.
    if (flags.out !== undefined)
      writeResults(
        flags.out,
        reports.toSorted((a, b) => (a.bug < b.bug ? -1 : 1)),
        argv,
      );
  };
  const jobs = flags.jobs ?? defaultJobs();
  await searchEach(bugs, { jobs, search: (bug) => searchOne(bug, flags, progress), onResult: onReport, print });
  if (reports.length < bugs.length) return exitCodes.usage;
  return reports.every(({ found }) => found) ? exitCodes.passed : exitCodes.failed;
}

function checkMemberSearch({ by = "drills", budgetCpuS, scope, unguided, withoutInvariants, report }: Flags): void {
  const ofSimulator = {
    [`--by ${by}`]: by === "drills" || by === "native" ? undefined : by,
    "--budget-cpu-s": budgetCpuS,
    "--scope": scope,
    "--unguided": unguided,
    "--without-invariants": withoutInvariants,
    "--report": report,
  };
  const [given] = Object.entries(ofSimulator).find(([, value]) => value !== undefined) ?? [];
  if (given !== undefined)
    throw new UsageError(
      `${given} applies to the simulator of the core, but these bugs are in the real member: leave it out`,
    );
}

function checkCombination(bugs: readonly PlantedBug[], { withoutInvariants, by, scope = scenarioScope }: Flags): void {
  const { name } = bugs.find(({ isSimulated }) => !isSimulated) ?? {};
  if (name !== undefined) {
    throw new UsageError(
      `bug ${name} is in code that no simulation runs; run its reproduction: npx vitest run test/planted -t ${name}`,
    );
  }
  if (withoutInvariants && by === "exhaustive") {
    throw new UsageError("--without-invariants works only with random seeds: leave it out, or use --by seeds");
  }
  if (withoutInvariants && scopes[scope].isSmall) {
    throw new UsageError(`--without-invariants needs the clients of a cluster: leave it or --scope ${scope} out`);
  }
  const unfit = bugs.find(({ smallScenario }) => by === "exhaustive" && smallScenario === undefined);
  if (unfit !== undefined) {
    throw new UsageError(
      `bug ${unfit.name} names no small scenario: use --by seeds, or add a line "Small scenario: NAME" to its file`,
    );
  }
}

function writeResults(folder: string, reports: readonly BugReport[], argv: readonly string[]): void {
  const model = cpus()[0]?.model ?? "unknown CPU";
  const measurement = {
    commit: commitOf(),
    command: ["faultline bugs", ...argv].join(" "),
    hardware: `${model}, ${availableParallelism()} cores, Node ${process.version}`,
  };
  replaceTextFile(join(folder, "bugs.md"), markdownOf(reports, measurement));
}

function textOf(report: BugReport, flags: Flags): string {
  const parts: string[] = [];
  if (flags.by !== "exhaustive") {
    const counted = `${report.seeds} seeds, ${secondsOf(report.wallMs)}`;
    parts.push(report.check === null ? `${counted}, no violation` : `${counted}, ${report.check}: ${report.detail}`);
  }
  const { exhaustive } = report;
  if (exhaustive !== null) {
    const { scenario, found, states, depth, wallMs, rule, text } = exhaustive;
    const counted = `${states} states of ${scenario}, ${secondsOf(wallMs)}`;
    parts.push(found ? `${counted}, ${depth} steps, ${rule}: ${text}` : `${counted}, no violation to depth ${depth}`);
  }
  return `${report.found ? "found " : "missed"}   ${report.bug}: ${parts.join("; ")}`;
}

const secondsOf = (wallMs: number): string => `${(wallMs / 1_000).toFixed(1)} s`;

/** The same search for one bug. It has the flags that decide what the page shows. */
const repeatLineOf = (
  name: string,
  { seed, scope, unguided, withoutInvariants, shrinkS }: Flags,
  report: string,
): string =>
  faultlineLine([
    ...["bugs", name],
    ...(seed === 1 ? [] : ["--seed", String(seed)]),
    ...(withoutInvariants ? ["--without-invariants"] : scope === undefined ? [] : ["--scope", scope]),
    ...(unguided ? ["--unguided"] : []),
    ...(shrinkS === shrinkSDefault ? [] : ["--shrink-s", String(shrinkS)]),
    ...["--report", report],
  ]);

async function searchOne(bug: PlantedBug, flags: Flags, progress: Progress): Promise<BugReport> {
  const { name, isHeldOut, smallScenario } = bug;
  const onRuns = (runs: number): void => progress.show(`${name}: ${runs} runs`);
  const onFailure = async (plan: AnyPlan): Promise<void> => {
    if (flags.report === undefined) return;
    const page = await writeBugReport(bug, plan, orderOf(flags), {
      out: join(flags.report, name),
      repeat: repeatLineOf(name, flags, flags.report),
    });
    progress.clear();
    process.stderr.write(`report   ${page}\n`);
  };
  const bySeeds = flags.by === "exhaustive" ? noSeeds : await searchSeeds(bug, orderOf(flags), onRuns, onFailure);
  const explores = flags.by !== "seeds" && smallScenario !== undefined;
  if (explores) progress.show(`${name}: exhaustive search of ${smallScenario}`, true);
  const exhaustive = explores ? await exploreExhaustively(bug, smallScenario, flags.budgetS) : null;
  return { bug: name, found: bySeeds.check !== null || exhaustive?.found === true, isHeldOut, ...bySeeds, exhaustive };
}

function orderOf({ scope, seed, unguided, withoutInvariants, budgetS, budgetCpuS, shrinkS }: Flags): SearchOrder {
  return {
    search: {
      scopes: scope === undefined ? scopeNames : [scope],
      firstSeed: seed,
      seedStep: 1,
      isGuided: !unguided,
      inherited: [],
    },
    mode: { verify: false, invariants: !withoutInvariants },
    wallMs: budgetS * 1_000,
    cpuMs: budgetCpuS && budgetCpuS * 1_000,
    shrinkMs: shrinkS * 1_000,
  };
}
