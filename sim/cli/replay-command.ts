/*
 * `faultline replay` runs a plan again: completely, up to a given time, or twice side by side.
 */

import { existsSync, statSync } from "node:fs";
import inspector from "node:inspector";
import { join } from "node:path";
import { Option } from "commander";
import { isEmpty, noBudget } from "../../reports/campaign/budget.ts";
import { linesOfFound } from "../../reports/campaign/ending.ts";
import { defaultOut, flag, simulatedTargets, targetFlag, targetsHelp } from "../../reports/campaign/flags.ts";
import { isFailure } from "../../reports/campaign/run-list.ts";
import { linesOfRun } from "../../reports/explain/run-text.ts";
import { row, shown } from "../../reports/explain/screen.ts";
import { exitCodeOfVerdict, jsonOfRun } from "../../reports/explain/verdict.ts";
import { readPlanFile } from "../../reports/files/plan-file.ts";
import { summaryOf } from "../../reports/files/run-directory.ts";
import { moveFailureAside, runNameOf } from "../../reports/files/run-path.ts";
import { withAbortSignal } from "../../reports/host/abort-signal.ts";
import { newCommand, Progress, runVerb, wholeNumber } from "../../reports/host/command.ts";
import { faultlineLine } from "../../reports/host/command-line.ts";
import { exitCodes, UsageError } from "../../reports/host/exit-code.ts";
import { addHelp, type HelpText } from "../../reports/host/help.ts";
import { isWithin, replaceTextFile } from "../../reports/host/output.ts";
import { printResult, writeResults } from "../../reports/host/print.ts";
import { passes, verdictForCommand } from "../../scenarios/check/expected-violation.ts";
import { type AnyPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { testedTooLittle } from "../../scenarios/verdict/command-verdict.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import type { RunMode } from "../scopes/scope.ts";
import { runKeptPlan } from "../search/further-schedules.ts";
import {
  digestAt,
  noteOnDigest,
  noteOnDrill,
  noteOnShrunk,
  plansBeforeShrinking,
  readPlan,
  simulatedPlanAt,
  withRecordedCause,
} from "../search/read-plan.ts";
import { readWithRecordedBuilds } from "../search/recorded-builds.ts";
import { warnOfWithoutInvariants, withPresentBuilds } from "../targets/guest-targets.ts";
import { scopeOf } from "../targets/scope-of-plan.ts";
import { shrinkLimitsOf } from "./choose-campaign.ts";
import { type InspectionFlags, inspectionOf, usesInspector } from "./replay-inspection.ts";
import { awaitDebugger } from "./script-debugger.ts";
import { explainRun, replayLine, shrinkSDefault, writeRun } from "./write-run-command.ts";

/** The content of `--result-file`. */
export interface ReplayResult {
  readonly run: Omit<RunResult, "plan">;
  /** The path of the plan that gave the run. */
  readonly path: string;
  /** Undefined if the run was not kept. */
  readonly directory: string | undefined;
}

interface Flags extends InspectionFlags {
  readonly target?: string;
  readonly build?: "current" | "recorded";
  readonly verify?: true;
  readonly withoutInvariants?: true;
  readonly shrinkS?: number;
  readonly shrinkRuns?: number;
  readonly shrink: boolean;
  readonly verbose?: true;
  readonly json?: true;
  /** For `faultline bugs`: a plain replay would run without the planted bug. */
  readonly repeatAs?: string;
  /** For the library, which needs the whole run also if it holds. */
  readonly resultFile?: string;
  /** It is only read to name the right command. */
  readonly seed?: number;
}

const help: HelpText = {
  examples: [
    "faultline replay reports/out/RUN",
    "faultline replay reports/out/RUN/shrunk.json --trace",
    "faultline replay reports/out/RUN --until-ms 1500 --files stopped",
  ],
  details: { Targets: targetsHelp(simulatedTargets) },
};

export function run(argv: readonly string[]): Promise<number> {
  const program = newCommand("faultline replay")
    .description(
      "Runs a plan again. If the run shows no failure and differs from the recorded one, Faultline tries further schedules of the plan. Exits with 1 when a check is violated or, with --verify, when two runs differ. With --until-ms, exit code 0 does not mean that the run holds.",
    )
    .argument("<path>", "a plan file, or the directory of a run")
    .optionsGroup("What to run:")
    .addOption(targetFlag(simulatedTargets, "(default: that of the plan)"))
    .addOption(flag("--build"))
    .addOption(flag("--verify"))
    .addOption(flag("--without-invariants").hideHelp())
    .addOption(Object.assign(flag("--seed"), { description: "" }).hideHelp())
    .optionsGroup("Look inside:")
    .option("--trace", "print every event before the verdict")
    .option(
      "--until-ms <n>",
      "stop at this simulated time, and print the last events and the state of each node",
      wholeNumber({ min: 0, max: 2 ** 40 }),
    )
    .option(
      "--files <dir>",
      "write the files of each node at --until-ms to this new directory; for a folder of test commands, the default is the moment after the last fault",
    )
    .option(
      "--debug [node]",
      "wait for a JavaScript debugger, or write the core files of a native node; the first needs a core or inProcess, and the second --until-ms and then gdb or Delve",
    )
    .addOption(
      new Option(
        "--attach",
        "with --debug: keep the node's processes stopped until Ctrl-C, so that a debugger can attach to them",
      ).hideHelp(),
    )
    .addOption(
      new Option(
        "--goroutines <node>",
        "with --until-ms: also print the goroutine stacks of this node, if it runs as WebAssembly",
      ).hideHelp(),
    )
    .optionsGroup("Output:")
    .addOption(flag("--out", "it gets the run if it fails").default(defaultOut))
    .addOption(
      flag(
        "--shrink-s",
        `(default: 0, or ${shrinkSDefault} for a plan that tests only one part of Faultline's core)`,
      ).hideHelp(),
    )
    .addOption(flag("--shrink-runs").hideHelp())
    .addOption(flag("--no-shrink").hideHelp())
    .addOption(flag("--verbose"))
    .addOption(flag("--json"))
    .addOption(new Option("--repeat-as <command>").hideHelp())
    .addOption(new Option("--result-file <file>").hideHelp());
  addHelp(program, argv, help);
  return runVerb(program, argv, replay);
}

async function replay(path: string, flags: Flags): Promise<number> {
  if (flags.seed !== undefined) {
    const target = flags.target === undefined ? [] : ["--target", flags.target];
    const command = faultlineLine([
      "sim",
      existsSync(path) ? "SCENARIO" : path,
      "--seed",
      String(flags.seed),
      ...target,
    ]);
    throw new UsageError(`--seed: replay runs a saved plan, which has its own seed. To repeat a seed, run: ${command}`);
  }
  const plan = await planAt(path, flags);
  if (isGuestPlan(plan)) warnOfWithoutInvariants(flags);
  const mode = { verify: flags.verify === true, invariants: flags.withoutInvariants !== true };
  const inspect = inspectionOf(plan, flags, mode);
  if (usesInspector(plan, flags)) awaitDebugger();
  const code = await inspect?.();
  // The breakpoints must stop only one run.
  if (code !== undefined) inspector.close();
  if (code === exitCodes.interrupted) return code;
  if (flags.untilMs === undefined) return replayWhole(path, plan, flags, mode);
  // The trace of Faultline's core has checked its invariants. After --attach, the user has asked for the end.
  if (!isGuestPlan(plan) || flags.attach) return code ?? exitCodes.passed;
  return checkUntil(path, plan, flags, mode);
}

async function planAt(path: string, { build, target }: Flags): Promise<AnyPlan> {
  const given = readPlan(path);
  return build === "recorded"
    ? readWithRecordedBuilds(path)
    : withPresentBuilds(given, target, readPlanFile(path).recorded.projectFiles);
}

/** A run that is stopped can show a violation, but it cannot hold. */
async function checkUntil(path: string, plan: AnyPlan, flags: Flags, mode: RunMode): Promise<number> {
  const run = await scopeOf(plan).run(plan, { ...mode, untilMs: flags.untilMs });
  if (verdictForCommand(run) !== "violated") {
    printResult(row("note", "no violation so far; a replay without --until-ms gives the verdict"), flags);
    return exitCodes.passed;
  }
  const lines = linesOfRun({ ...run, repeat: repeatOf(path, flags, mode) }, undefined, {
    commandMs: performance.now(),
  });
  printResult(lines, flags);
  return exitCodes.failed;
}

const repeatOf = (path: string, { repeatAs, target, build }: Flags, mode: RunMode): string =>
  repeatAs ?? `${replayLine(path, mode, target)}${build === "recorded" ? " --build recorded" : ""}`;

async function replayWhole(given: string, smallest: AnyPlan, flags: Flags, mode: RunMode): Promise<number> {
  const progress = new Progress();
  const { path, plan, ran } = await runWithOriginals(given, smallest, { flags, mode, progress });
  const usual = join(flags.out, `${runNameOf(ran)}-replay`);
  // The report of this replay must not replace the files that it has read.
  const directory = isWithin(path, usual) ? `${usual}-2` : usual;
  const isOwnSchedule = ran.schedules === undefined || !isFailure(ran);
  const result = { ...withRecordedCause(ran, path), repeat: repeatOf(path, flags, mode) };
  const verdict = verdictForCommand(result);
  const agreement = result.checks.find((check) => check.name === "repeatable" && check.verdict === "holds");
  // A further schedule has another digest by design, and `--verify` changes that of Faultline's core.
  const isComparable = flags.target === undefined && isOwnSchedule && (isGuestPlan(plan) || !flags.verify);
  const difference = isComparable ? noteOnDigest(path, result) : undefined;
  const notes = [
    ...row("checked", agreement?.detail),
    ...[noteOnDrill(path, plan), difference, noteOnShrunk(given, path, result)].flatMap((note) => row("note", note)),
  ];
  // Only the new directory has the plan of a further schedule, which --trace and --debug need.
  const kept = isOwnSchedule ? result : { ...result, repeat: repeatOf(directory, flags, mode) };
  const summary =
    result.verdict === "holds"
      ? undefined
      : await writeResults(verdict, flags, () => keepRun(directory, kept, { flags, mode, progress }));
  const place = summary && directory;
  progress.clear();
  if (flags.json) process.stdout.write(`${JSON.stringify(jsonOfRun(result, place))}\n`);
  if (flags.resultFile !== undefined) {
    const replayed: ReplayResult = { run: { ...summaryOf(result), history: result.history }, path, directory: place };
    replaceTextFile(flags.resultFile, JSON.stringify(replayed));
  }
  printResult(linesOfRun({ ...result, ...summary }, place, { notes, commandMs: performance.now() }), flags);
  return exitCodeOfVerdict(verdict);
}

interface Replay {
  readonly flags: Flags;
  readonly mode: RunMode;
  readonly progress: Progress;
}

/**
 * Runs the plan. For the directory of a known failure, it then also runs the plans from before shrinking. It does the same
 * if a shrunk plan tests too little, because shrinking removes the calls that the other checks need. Returns the first plan
 * that fails, or else the first that holds on the same target, or else the given one.
 */
async function runWithOriginals(path: string, plan: AnyPlan, replay: Replay) {
  let best = { path, plan, ran: await runPlan(path, plan, replay) };
  const needsMore = testedTooLittle(best.ran) || (!isFailure(best.ran) && statSync(path).isDirectory());
  let { schedules = 1 } = best.ran;
  for (const file of needsMore && !usesInspector(plan, replay.flags) ? plansBeforeShrinking(path) : []) {
    const original = await planAt(file, replay.flags);
    const other = { path: file, plan: original, ran: await runPlan(file, original, replay) };
    if (isFailure(other.ran)) return other;
    // `faultline shrink --target` gives a shrunk plan another target, about which the original says nothing.
    if (!passes(best.ran) && passes(other.ran) && other.ran.target === best.ran.target) best = other;
    schedules += other.ran.schedules ?? 1;
  }
  return schedules === 1 ? best : { ...best, ran: { ...best.ran, schedules } };
}

async function runPlan(path: string, plan: AnyPlan, { flags, mode, progress }: Replay): Promise<RunResult<AnyPlan>> {
  const runOne = async (each: AnyPlan) => scopeOf(each).run(each, mode);
  progress.show("running the plan");
  if (usesInspector(plan, flags)) return runOne(plan).finally(() => inspector.close());
  const onSchedule = (number: number): void =>
    progress.show(`no failure so far; trying schedule ${number} of the plan`);
  const { otherMachine } = readPlanFile(path);
  return runKeptPlan<never>(plan, runOne, {
    digest: digestAt(path),
    simulated: simulatedPlanAt(path),
    otherMachine,
    onSchedule,
  });
}

/** Shrinks and explains a run that does not hold. Ctrl-C only ends that work, so the verdict still decides the exit code. */
function keepRun(directory: string, run: RunResult<AnyPlan>, { flags, mode, progress }: Replay) {
  // A cluster takes seconds to shrink, which would slow down each attempt to fix a bug.
  const isShrunk = scopeOf(run.plan).isSmall || (flags.shrinkS ?? flags.shrinkRuns) !== undefined;
  const budget = isShrunk && !passes(run) ? shrinkLimitsOf(flags).cause : noBudget;
  return withAbortSignal((signal) => {
    moveFailureAside(directory, run);
    if (!isEmpty(budget)) progress.print(shown(linesOfFound({ summary: writeRun(directory, run), directory })));
    return explainRun(directory, run, { mode, budget, progress, signal, repeat: flags.repeatAs });
  });
}
