/*
 * `faultline bugs` measures which planted bugs the checks find. It plants each bug in a copy of the sources and simulates
 * the copy until a check is violated or the time is over. For a bug that names a small scenario, it also searches that
 * scenario exhaustively.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus } from "node:os";
import { join } from "node:path";
import { Option } from "commander";
import { Progress, runVerb, wholeNumber } from "../../reports/command.ts";
import { exitCodes, UsageError } from "../../reports/exit-code.ts";
import { didYouMean } from "../../scenarios/similar-names.ts";
import { type BugReport, type ExhaustiveResult, markdownOf } from "../bugs/bugs-report.ts";
import { bugsFolder, type PlantedBug, readBugs } from "../bugs/planted-bugs.ts";
import { PlantedCopy } from "../bugs/planted-copy.ts";
import { type SeedResult, searchSeeds } from "../bugs/seed-search.ts";
import { commitOf } from "./commit.ts";

interface Flags {
  readonly budgetS: number;
  readonly budgetCpuS?: number;
  readonly jobs?: number;
  readonly by?: "seeds" | "exhaustive";
  readonly withoutInvariants?: true;
  readonly out?: string;
  readonly json?: true;
}

export function run(argv: readonly string[]): Promise<number> {
  return runVerb("faultline bugs", argv, (program, setExit) => {
    program
      .description(
        "Plants known bugs, one at a time, in a copy of the sources and runs simulations until a check finds the bug.\n" +
          "Needs a source checkout. Exits with 1 when a bug is not found.",
      )
      .argument("[name...]", "bugs to plant, from the list below (default: all that can be simulated)")
      .option(
        "--budget-s <n>",
        "time limit for each bug and search, in seconds",
        wholeNumber({ min: 1, max: 86_400 }),
        60,
      )
      .option(
        "--budget-cpu-s <n>",
        "also limit the CPU seconds of random seeds for each bug, for comparable results on a busy machine",
        wholeNumber({ min: 1, max: 86_400 }),
      )
      .option(
        "--jobs <n>",
        "threads for random seeds (default: one for each core)",
        wholeNumber({ min: 1, max: 1_024 }),
      )
      .addOption(
        new Option("--by <search>", "run only one kind of search (default: both)").choices(["seeds", "exhaustive"]),
      )
      .option(
        "--without-invariants",
        "check only what clients observe and whether members crash, not the members' internal state; implies --by seeds",
      )
      .option("--out <dir>", "write the results to <dir>/bugs.md")
      .option("--json", "print one JSON object for each bug")
      .addHelpText(
        "after",
        () => `\nBugs, with the small scenario that shows each:\n${readBugs().map(helpOf).join("")}`,
      )
      .action(async (names: readonly string[], flags: Flags) => setExit(await search(names, flags, argv)));
  });
}

const helpOf = ({ name, description, smallScenario, isSimulated }: PlantedBug): string => {
  const note = smallScenario ?? (isSimulated ? undefined : "not simulated");
  return `  ${name.padEnd(42)} ${description}${note === undefined ? "" : ` [${note}]`}\n`;
};

async function search(names: readonly string[], given: Flags, argv: readonly string[]): Promise<number> {
  if (given.withoutInvariants && given.by === "exhaustive") {
    throw new UsageError("--without-invariants works only with random seeds: leave it out, or use --by seeds");
  }
  const flags: Flags = given.withoutInvariants ? { ...given, by: "seeds" } : given;
  const reports: BugReport[] = [];
  for (const bug of bugsNamed(names)) {
    const report = await searchOne(bug, flags);
    reports.push(report);
    if (flags.json) process.stdout.write(`${JSON.stringify(report)}\n`);
    process.stderr.write(`${textOf(report, flags)}\n`);
    // Written after each bug, so that an interrupted search leaves its results.
    if (flags.out !== undefined) writeResults(flags.out, reports, argv);
  }
  return reports.every(({ found }) => found) ? exitCodes.passed : exitCodes.failed;
}

function writeResults(folder: string, reports: readonly BugReport[], argv: readonly string[]): void {
  mkdirSync(folder, { recursive: true });
  const model = cpus()[0]?.model ?? "unknown CPU";
  const measurement = {
    commit: commitOf(),
    command: ["faultline bugs", ...argv].join(" "),
    hardware: `${model}, ${availableParallelism()} cores, Node ${process.version}`,
  };
  writeFileSync(join(folder, "bugs.md"), markdownOf(reports, measurement));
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

function bugsNamed(names: readonly string[]): readonly PlantedBug[] {
  const known = readBugs();
  if (known.length === 0) {
    throw new UsageError(`there are no planted bugs in ${bugsFolder}: run this command in a source checkout`);
  }
  if (names.length === 0) return known.filter(({ isSimulated }) => isSimulated);
  return names.map((name) => {
    const bug = known.find((one) => one.name === name);
    if (bug?.isSimulated === false) {
      throw new UsageError(
        `bug ${name} is in code that no simulation runs; run its reproduction: npx vitest run test/planted -t ${name}`,
      );
    }
    if (bug !== undefined) return bug;
    const names = known.map((one) => one.name);
    throw new UsageError(`no bug is named "${name}"; ${didYouMean(name, names, "faultline bugs --help lists all")}`);
  });
}

async function searchOne(bug: PlantedBug, flags: Flags): Promise<BugReport> {
  if (flags.by === "exhaustive" && bug.smallScenario === undefined) {
    throw new UsageError(
      `bug ${bug.name} names no small scenario: use --by seeds, or add a line "Small scenario: NAME" to its file`,
    );
  }
  const copy = copyWith(bug);
  try {
    const none = { seeds: 0, wallMs: 0, cpuMs: null, scope: null, check: null, detail: null };
    const bySeeds = flags.by === "exhaustive" ? none : await simulate(bug, copy, flags);
    const exhaustive = flags.by === "seeds" ? null : await explore(bug, copy, flags);
    const found = bySeeds.check !== null || exhaustive?.found === true;
    return { bug: bug.name, found, ...bySeeds, exhaustive };
  } finally {
    copy.remove();
  }
}

function copyWith(bug: PlantedBug): PlantedCopy {
  try {
    return new PlantedCopy(bug);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new UsageError(`bug ${bug.name} cannot be planted: ${reason}`);
  }
}

async function simulate(bug: PlantedBug, copy: PlantedCopy, flags: Flags): Promise<SeedResult> {
  const progress = new Progress();
  try {
    return await searchSeeds(bug, copy, {
      limit: { wallMs: flags.budgetS * 1_000, cpuMs: (flags.budgetCpuS ?? Number.POSITIVE_INFINITY) * 1_000 },
      jobs: flags.jobs,
      invariants: flags.withoutInvariants !== true,
      onSeed: (seeds) => progress.show(`${bug.name}: ${seeds} seeds`),
    });
  } catch (error) {
    throw new UsageError(`with bug ${bug.name}, ${error instanceof Error ? error.message : String(error)}`);
  } finally {
    progress.clear();
  }
}

/** The fields of an exhaustive run's JSON line that are used here. */
interface ExhaustiveLine {
  readonly scenario: string;
  readonly verdict: string;
  readonly states: number;
  readonly depth: number;
  readonly rule: string | null;
  readonly text: string | null;
}

/** Time for the copy to start on a busy machine. */
const startMs = 20_000;

async function explore(bug: PlantedBug, copy: PlantedCopy, flags: Flags): Promise<ExhaustiveResult | null> {
  if (bug.smallScenario === undefined) return null;
  const progress = new Progress();
  progress.show(`${bug.name}: exhaustive search of ${bug.smallScenario}`, true);
  const args = ["sim", "--exhaustive", bug.smallScenario, "--budget-s", `${flags.budgetS}`, "--json"];
  let line: ExhaustiveLine | undefined;
  const limit = { wallMs: flags.budgetS * 1_000 + startMs, cpuMs: Number.POSITIVE_INFINITY };
  const { code, errors, wallMs } = await copy.run([...args, "--out", join(copy.path, "out")], limit, (text) => {
    line = JSON.parse(text) as ExhaustiveLine;
    return false;
  });
  progress.clear();
  if (line === undefined) {
    throw new UsageError(
      `the exhaustive search of ${bug.smallScenario} does not run with bug ${bug.name} (exit code ${code}):\n${errors}`,
    );
  }
  const { scenario, states, depth, rule, text } = line;
  return { scenario, found: line.verdict === "violated", states, depth, wallMs, rule, text };
}
