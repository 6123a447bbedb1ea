/*
 * faultline run: runs any command against real members under faults (chaos/program/README.md). It is in the top folder
 * because it joins the faults of `simulate` with the processes of a drill.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { type Command, InvalidArgumentError, Option } from "commander";
import { Interruption } from "./chaos/cluster/interruption.ts";
import { Supervisor } from "./chaos/cluster/supervisor.ts";
import { parseTarget } from "./chaos/drill/targets/parse-target.ts";
import type { CommandTrial } from "./chaos/program/command-run.ts";
import { runCommandSeeds } from "./chaos/program/campaign.ts";
import { launch } from "./chaos/program/processes/launch.ts";
import { realWorld } from "./chaos/program/real-world.ts";
import { messageOf, shellWord } from "./core/text.ts";
import { runVerb, wholeNumber } from "./reports/cli/command.ts";
import { faultlineLine } from "./reports/command-line.ts";
import { exitCodes, UsageError } from "./reports/exit-code.ts";
import { exitCodeOfJudgement, faultRows, headlineOf, jsonOfRun, linesOfProblems } from "./reports/explain/verdict.ts";
import { requireWritableDirectory } from "./reports/files/output.ts";
import { explain } from "./reports/files/program-failure.ts";
import { faultTallyOf } from "./scenarios/findings/fault-tally.ts";
import { type JudgedRun, judge } from "./scenarios/findings/judgement.ts";
import { type ProgramFaultKind, programFaultKinds } from "./scenarios/program/seeds/program-faults.ts";
import { testedOf, testedText } from "./scenarios/history/tested.ts";
import { MisuseError } from "./scenarios/program/misuse.ts";
import { asksForFaults } from "./scenarios/program/seeds/seed-plans.ts";
import type { RunResult } from "./scenarios/run.ts";
import { settingsOf } from "./sim/program/options.ts";

interface Flags {
  readonly seeds: number;
  readonly seed?: number;
  readonly faults: readonly ProgramFaultKind[];
  readonly instances: number;
  readonly members: number;
  readonly target: "faultline" | "etcd";
  readonly then?: string;
  readonly server?: true;
  readonly faultsS: number;
  readonly waitS: number;
  readonly shrinkS: number;
  readonly out: string;
  readonly json?: true;
}

/** The clock of an unmodified program cannot be moved. */
const faultKinds = programFaultKinds.filter((kind) => kind !== "clockJumps");

const help = `
Each instance finds its endpoints in ETCD_ENDPOINTS and ETCDCTL_ENDPOINTS. In the
arguments, {endpoints}, {endpoint}, {host}, {port}, {instance} and {dir} are replaced.
{dir} (FAULTLINE_DIR) is empty at the start of each seed; it gets the standard output
of each instance as instance-1.out, instance-2.out, and so on.

A seed fails if a check does not hold, if an instance ends with another exit code
than 0, or if the command of --then does.

Examples:
  faultline run --instances 2 --then "python verify.py" -- python worker.py {endpoint}
  faultline run --server --faults partitions,crashes -- ./api --etcd {endpoints}`;

/** @param argv after the command @returns the exit code of the process */
export function run(argv: readonly string[]): Promise<number> {
  return runVerb("faultline run", argv, (program, setExit) => {
    withOptions(program).action(async (words: readonly string[], flags: Flags) =>
      setExit(await runJob(words, flags, argv)),
    );
  });
}

function withOptions(program: Command): Command {
  const seconds = (min: number) => wholeNumber({ min, max: 36_000 });
  return program
    .description(
      "Runs a program in any language against real members, makes faults, and checks the history of its calls.",
    )
    .usage("[options] -- COMMAND...")
    .argument("<COMMAND...>", "the program and its arguments")
    .passThroughOptions()
    .option("--seeds <N>", "run the seeds 1 to N, until one fails", wholeNumber({ min: 1, max: 1_000_000 }), 5)
    .addOption(
      new Option("--seed <S>", "run only this seed")
        .argParser(wholeNumber({ min: 0, max: 2 ** 40 }))
        .conflicts("seeds"),
    )
    .addOption(
      new Option("--faults <KINDS>", `all, none, or a list of: ${faultKinds.join(", ")}`)
        .argParser(kindsOf)
        .default(faultKinds, "all"),
    )
    .option("--instances <N>", "copies of the command that run at once", wholeNumber({ min: 1, max: 64 }), 1)
    .option("--members <N>", "size of the cluster", wholeNumber({ min: 1, max: 9 }), 3)
    .addOption(
      new Option("--target <NAME>", "the members; FAULTLINE_ETCD names a stock etcd")
        .choices(["faultline", "etcd"])
        .default("faultline"),
    )
    .option("--then <COMMAND>", "a shell command that runs after healing, and judges the result")
    .option("--server", "the command runs until it gets SIGTERM, after healing and --then")
    .option("--faults-s <S>", "seconds from the first call to the healing", seconds(1), 10)
    .option("--wait-s <S>", "time for the first call, for the end after healing, and for --then", seconds(1), 20)
    .option("--shrink-s <S>", "time for repeating a failed seed with fewer faults; 0: none", seconds(0), 20)
    .option("--out <DIR>", "directory for the report of a failed seed", join("reports", "out"))
    .option("--json", "print one JSON object for each seed")
    .addHelpText("after", help);
}

function kindsOf(text: string): readonly ProgramFaultKind[] {
  if (text === "all" || text === "none") return text === "all" ? faultKinds : [];
  return text.split(",").map((name) => {
    const kind = faultKinds.find((known) => known === name.trim());
    if (kind !== undefined) return kind;
    const problem = name === "clockJumps" ? "exists only in simulate" : "is unknown";
    throw new InvalidArgumentError(`"${name}" ${problem}; give all, none, or a list of: ${faultKinds.join(", ")}`);
  });
}

async function runJob(words: readonly string[], flags: Flags, argv: readonly string[]): Promise<number> {
  const target = parseTarget(flags.target);
  if ("problem" in target) throw new UsageError(target.problem);
  requireWritableDirectory("--out", flags.out);
  const interruption = new Interruption();
  const { signal } = interruption;
  const supervisor = new Supervisor();
  const name = nameOf(words);
  const print = (run: RunResult, directory?: string): void => {
    const named = { ...run, scenario: name };
    process.stdout.write(`${flags.json ? JSON.stringify(jsonOfRun(named, directory)) : summaryOf(named)}\n`);
  };
  try {
    const { members, faults, out } = flags;
    const seeds = flags.seed === undefined ? flags.seeds : [flags.seed];
    const settings = settingsOf({
      seeds,
      members,
      faults,
      out,
      signal,
      target: flags.target,
      faultsForMs: flags.faultsS * 1_000,
    });
    const scratch = supervisor.temporaryDirectory("faultline-run-");
    const passed: JudgedRun[] = [];
    let faultsMade = 0;
    const failure = await runCommandSeeds({
      settings,
      world: await realWorld(settings),
      newTrial: () => trialOf(words, flags, { signal, directory: mkdtempSync(join(scratch, "seed-")) }),
      shrinkMs: flags.shrinkS * 1_000,
      onPassed: (run) => {
        // A failed seed names it in its own message.
        if (run.seed === (flags.seed ?? 1)) process.stderr.write(`tested   ${testedText(testedOf(run))}\n`);
        print(run);
        passed.push({ scenario: name, checks: run.checks, verdict: run.verdict });
        faultsMade += faultTallyOf(run.history).made;
      },
      onShrinking: ({ run, text }) => {
        const [reason] = text.split("\n");
        process.stderr.write(`seed ${run.seed} fails: ${reason}\ntrying fewer faults for ${flags.shrinkS} s\n`);
      },
      discard: ({ memberLogs }) => memberLogs !== undefined && rmSync(memberLogs, { recursive: true, force: true }),
    });
    if (failure === undefined) {
      const judgement = judge({ runs: passed, ...(asksForFaults(settings) ? { faultsMade } : undefined) });
      for (const line of linesOfProblems(judgement)) (flags.json ? process.stderr : process.stdout).write(`${line}\n`);
      return exitCodeOfJudgement(judgement);
    }
    const { message, report } = explain(failure, out, {
      name,
      command: faultlineLine(["run", ...argv]),
    });
    print(failure.run, report && dirname(report));
    process.stderr.write(
      `\n${message}\n\nThe repeat command makes the same faults. Timing is real, so the result can differ.\n`,
    );
    return exitCodes.failed;
  } catch (error) {
    if (signal.aborted) return exitCodes.interrupted;
    throw error instanceof MisuseError ? new UsageError(error.message) : error;
  } finally {
    await supervisor.close();
    interruption.close();
  }
}

function trialOf(
  words: readonly string[],
  flags: Flags,
  { signal, directory }: { readonly signal: AbortSignal; readonly directory: string },
): Omit<CommandTrial, "random" | "faults"> {
  return {
    signal,
    instances: flags.instances,
    hasThen: flags.then !== undefined,
    areServers: flags.server === true,
    faultsMs: flags.faultsS * 1_000,
    waitMs: flags.waitS * 1_000,
    launch: (options) =>
      launch({
        ...options,
        directory,
        words: options.instance === 0 ? ["/bin/sh", "-c", flags.then ?? ""] : words,
        onStartError: (error) => options.onStartError(cannotRun(words, error)),
      }),
  };
}

function cannotRun([program = ""]: readonly string[], error: Error): Error {
  const remedy = /\s/.test(program)
    ? "write its arguments as separate words, or put sh -c before it"
    : "give a program in PATH, or the path of an executable file";
  return new MisuseError(`${shellWord(program)} cannot be run (${messageOf(error)}); ${remedy}`);
}

/** The name of the runs in reports, for example "python worker.py". */
function nameOf(words: readonly string[]): string {
  const [program = "", next] = words;
  return next === undefined || /^-|\{/.test(next) ? basename(program) : `${basename(program)} ${basename(next)}`;
}

function summaryOf(run: RunResult): string {
  const made = faultRows(run.history).filter(({ result, fault }) => result === "done" && fault !== "healAll");
  return `${headlineOf(run)}, ${made.length} faults and repairs`;
}
