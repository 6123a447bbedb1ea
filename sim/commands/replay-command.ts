/*
 * `faultline replay` runs a plan again: completely, up to a given time, or twice side by side.
 */

import { once } from "node:events";
import { existsSync } from "node:fs";
import inspector from "node:inspector";
import { join } from "node:path";
import { Option } from "commander";
import { isEmpty, noBudget } from "../../reports/campaign/budget.ts";
import { linesOfFound } from "../../reports/campaign/ending.ts";
import { newCommand, Progress, runVerb, wholeNumber } from "../../reports/cli/command.ts";
import { defaultOut, flag, simulatedTargets, targetFlag } from "../../reports/cli/flags.ts";
import { faultlineLine } from "../../reports/command-line.ts";
import { exitCodes, UsageError } from "../../reports/exit-code.ts";
import { linesOfRun } from "../../reports/explain/run-text.ts";
import { row, shown } from "../../reports/explain/screen.ts";
import { exitCodeOfVerdict, jsonOfRun } from "../../reports/explain/verdict.ts";
import { isWithin, requireWritableDirectory } from "../../reports/files/output.ts";
import { readPlanFile } from "../../reports/files/plan-file.ts";
import { moveFailureAside, runNameOf } from "../../reports/files/run-path.ts";
import { passes, verdictForCommand } from "../../scenarios/check/expected-violation.ts";
import type { DirectoryNode } from "../../scenarios/disk/file-tree.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import type { Trace } from "../../scenarios/run.ts";
import { withAbortSignal } from "../campaign/abort-signal.ts";
import { warnOfWithoutInvariants, withPresentBuilds } from "../campaign/guest-targets.ts";
import { differencesOf, runFurtherSchedules } from "../campaign/other-system.ts";
import { traceOnThread } from "../campaign/pool.ts";
import { noteOnDigest, noteOnDrill, noteOnShrunk, readPlan, withRecordedCause } from "../campaign/read-plan.ts";
import { readWithRecordedBuilds } from "../campaign/recorded-builds.ts";
import { SlowRuns } from "../campaign/slow-runs.ts";
import type { TraceTask } from "../campaign/worker.ts";
import { traceLineOf } from "../guest/scope.ts";
import { isGuestPlan, nativeOf } from "../guest/world/target.ts";
import type { TraceOptions } from "../scope.ts";
import { scopeOf } from "../scope-of-plan.ts";
import { shrinkLimitsOf } from "./choose-campaign.ts";
import { requireNewDirectory, writeMemberFiles } from "./member-files.ts";
import { awaitDebugger } from "./script-debugger.ts";
import { explainRun, replayLine, shrinkSDefault, worldLineOf, writeRun } from "./write-run-command.ts";

interface Flags {
  readonly target?: string;
  readonly build?: "current" | "recorded";
  readonly goroutines?: string;
  readonly debug?: string | true;
  readonly attach?: true;
  readonly files?: string;
  readonly verify?: true;
  readonly trace?: true;
  readonly withoutInvariants?: true;
  readonly untilMs?: number;
  readonly shrinkS?: number;
  readonly shrinkRuns?: number;
  readonly shrink: boolean;
  readonly out: string;
  readonly verbose?: true;
  readonly json?: true;
  /** For `faultline bugs`: a plain replay would run without the planted bug. */
  readonly repeatAs?: string;
  /** It is only read to name the right command. */
  readonly seed?: number;
}

/** Events printed before the time at which the replay stops. */
const shownEvents = 30;

export function run(argv: readonly string[]): Promise<number> {
  const program = newCommand("faultline replay")
    .description(
      "Runs a plan again. Exits with 1 when a check is violated or, with --verify, when two runs differ. With --trace, --until-ms or --files, the history is not checked, so exit code 0 does not mean that the run holds.",
    )
    .argument("<path>", "a plan file, or the directory of a run")
    .addOption(flag("--verify"))
    .option(
      "--until-ms <n>",
      "stop at this simulated time, and print the last events and the state of each node",
      wholeNumber({ min: 0, max: 2 ** 40 }),
    )
    .option(
      "--goroutines <node>",
      "with --until-ms: also print the goroutine stacks of this node, if it runs as WebAssembly",
    )
    .option(
      "--debug [node]",
      "with inProcess: wait for a JavaScript debugger; with a native node and --until-ms: write its core files, for gdb or Delve",
    )
    .option(
      "--attach",
      "with --debug: keep the node's processes stopped until Ctrl-C, so that a debugger can attach to them",
    )
    .option(
      "--files <dir>",
      "write the files of each node to this new directory, as they are at --until-ms; for a folder of test commands, the default is the moment after the last fault",
    )
    .addOption(flag("--build"))
    .addOption(targetFlag(simulatedTargets, "(default: that of the plan)"))
    .option("--trace", "print every event instead of a verdict and a report")
    .addOption(flag("--without-invariants").hideHelp())
    .addOption(
      flag("--shrink-s", `(default: 0, or ${shrinkSDefault} for a plan that tests only one part of Faultline's core)`),
    )
    .addOption(flag("--shrink-runs"))
    .addOption(flag("--no-shrink"))
    .addOption(flag("--out", "it gets the run if it fails").default(defaultOut))
    .addOption(flag("--verbose"))
    .addOption(flag("--json"))
    .addOption(Object.assign(flag("--seed"), { description: "" }).hideHelp())
    .addOption(new Option("--repeat-as <command>").hideHelp());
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
  const given = readPlan(path);
  const isRecorded = flags.build === "recorded";
  const plan = isRecorded
    ? readWithRecordedBuilds(path)
    : await withPresentBuilds(given, flags.target, readPlanFile(path).recorded.projectFiles);
  if (isGuestPlan(plan)) warnOfWithoutInvariants(flags);
  const scope = scopeOf(plan);
  const mode = { verify: flags.verify === true, invariants: flags.withoutInvariants !== true };
  const { untilMs, trace, goroutines: stacksOf, files } = flags;
  if (stacksOf !== undefined) requireGoroutines(plan, stacksOf, untilMs);
  const isInspected = flags.debug !== undefined && isGuestPlan(plan) && plan.store?.inProcess === true;
  if (isInspected && (flags.debug !== true || flags.attach))
    throw new UsageError(
      "with inProcess, one debugger sees all nodes: give --debug without a node and without --attach",
    );
  const debug = flags.debug === undefined || isInspected ? undefined : debugOf(plan, flags.debug, flags);
  if (flags.attach && debug === undefined)
    throw new UsageError("--attach needs a node: add --debug, such as --debug n1");
  if (files !== undefined) requireFiles(plan, files, untilMs);
  if (untilMs !== undefined && scope.isSmall) {
    throw new UsageError(`${path} has steps and no times: use --trace instead of --until-ms`);
  }
  process.stderr.write(`${worldLineOf(plan)}\n`);
  if (isInspected) awaitDebugger();
  if (trace || (untilMs ?? files) !== undefined) {
    const onDisks = (roots: ReadonlyMap<string, DirectoryNode>): void => {
      if (files !== undefined) writeMemberFiles(files, roots);
    };
    const eventsMax = trace ? undefined : shownEvents;
    if (isGuestPlan(plan) && (flags.debug ?? files) === undefined)
      return followTrace({ ...mode, plan, untilMs, stacksOf, eventsMax });
    const code = printTrace(await scope.trace(plan, { ...mode, untilMs, stacksOf, debug, onDisks, eventsMax }));
    if (files !== undefined)
      process.stderr.write(`files    written to ${files}; a replay without --files gives the verdict\n`);
    if (flags.attach) await untilInterrupted();
    return code;
  }
  // A cluster takes seconds to shrink, which would slow down each attempt to fix a bug.
  const isShrunk = scope.isSmall || (flags.shrinkS ?? flags.shrinkRuns) !== undefined;
  const limits = isShrunk ? shrinkLimitsOf(flags).cause : noBudget;
  const progress = new Progress();
  progress.show("running the plan");
  const runOf = async (each: AnyPlan) => scope.run(each, mode);
  const isElsewhere = flags.target === undefined && differencesOf(given, plan).length > 0;
  const ran = await (isElsewhere ? runFurtherSchedules(plan, runOf, (line) => progress.print([line])) : runOf(plan));
  // The report runs the plan again, which must not meet the breakpoints.
  if (isInspected) inspector.close();
  const result = {
    ...withRecordedCause(ran, path),
    repeat: flags.repeatAs ?? `${replayLine(path, mode, flags.target)}${isRecorded ? " --build recorded" : ""}`,
  };
  const budget = passes(result) ? noBudget : limits;
  const agreement = result.checks.find(({ name, verdict }) => name === "repeatable" && verdict === "holds");
  // A further schedule has another digest by design, and `--verify` changes that of Faultline's core.
  const isComparable = flags.target === undefined && ran.seed === plan.seed && (isGuestPlan(plan) || !flags.verify);
  const difference = isComparable ? noteOnDigest(path, result) : undefined;
  const notes = [agreement?.detail, noteOnDrill(path, plan), difference, noteOnShrunk(path, result)].flatMap((note) =>
    row("note", note),
  );
  const usual = join(flags.out, `${runNameOf(result)}-replay`);
  // The report of this replay must not replace the files that it has read.
  const directory = isWithin(path, usual) ? `${usual}-2` : usual;
  const kept = result.verdict === "holds" ? undefined : directory;
  if (kept !== undefined) moveFailureAside(kept, result);
  if (kept !== undefined && !isEmpty(budget))
    progress.print(shown(linesOfFound({ summary: writeRun(kept, result), directory: kept })));
  const summary =
    kept === undefined ? {} : await explainRun(kept, result, { mode, budget, progress, repeat: flags.repeatAs });
  progress.print(shown(linesOfRun({ ...result, ...summary }, kept, { notes }), flags.verbose));
  if (flags.json) process.stdout.write(`${JSON.stringify(jsonOfRun(result, kept))}\n`);
  return exitCodeOfVerdict(verdictForCommand(result));
}

function requireGoroutines(plan: AnyPlan, member: string, untilMs: number | undefined): void {
  const names = isGuestPlan(plan) ? plan.members.map(({ name }) => name) : [];
  if (names.length === 0)
    throw new UsageError("--goroutines needs a Go server: add --target with etcd@RELEASE or the file of a Go store");
  if (isGuestPlan(plan) && (nativeOf(plan) || plan.store?.inProcess))
    throw new UsageError("--goroutines needs a server that runs as WebAssembly; for native guests, use --debug");
  if (!names.includes(member)) throw new UsageError(`--goroutines ${member}: give one of ${names.join(", ")}`);
  if (untilMs === undefined) throw new UsageError("--goroutines needs a time: add --until-ms");
}

function debugOf(plan: AnyPlan, member: string | true, { untilMs, out, attach }: Flags): TraceOptions["debug"] {
  const names = isGuestPlan(plan) && nativeOf(plan) ? plan.members.map(({ name }) => name) : [];
  if (names.length === 0)
    throw new UsageError("--debug needs the plan of native guests; for WebAssembly, use --goroutines");
  const need = isGuestPlan(plan) ? plan.store?.need : undefined;
  const why = need === undefined ? "" : `. The plan has native guests and no JavaScript debugger, because ${need}`;
  if (member === true) throw new UsageError(`--debug needs a node: give one of ${names.join(", ")}${why}`);
  if (!names.includes(member)) throw new UsageError(`--debug ${member}: give one of ${names.join(", ")}`);
  if (untilMs === undefined) throw new UsageError("--debug needs a time: add --until-ms");
  if (attach) return { member };
  requireWritableDirectory("--out", out);
  return { member, directory: join(out, `debug-${member}-${untilMs}`) };
}

/** The stopped processes of a guest end with this one. */
function untilInterrupted(): Promise<void> {
  process.stderr.write("press Ctrl-C to end\n");
  return withAbortSignal(async (signal) => {
    // A handler of a signal does not keep Node alive.
    const timer = setInterval(() => undefined, 60_000);
    await once(signal, "abort");
    clearInterval(timer);
  });
}

function requireFiles(plan: AnyPlan, directory: string, untilMs: number | undefined): void {
  if (!isGuestPlan(plan))
    throw new UsageError("--files needs the plan of a store file or a stock etcd: add --target etcd@RELEASE");
  if (untilMs === undefined && plan.folder === undefined) throw new UsageError("--files needs a time: add --until-ms");
  requireNewDirectory(directory);
}

/** Shows the progress of a slow run. The messages are decoded only at its end, so Ctrl-C leaves the log lines. */
async function followTrace(task: TraceTask): Promise<number> {
  const [progress, slowRuns] = [new Progress(), new SlowRuns()];
  const timer = setInterval(() => progress.show(slowRuns.activity() ?? "running the plan"), 1_000);
  const trace = await withAbortSignal((signal) => traceOnThread(task, signal, slowRuns)).finally(() => {
    clearInterval(timer);
    progress.clear();
  });
  if (trace !== undefined) return printTrace(trace);
  printTrace({ parts: [{ events: slowRuns.lines.slice(-(task.eventsMax ?? Infinity)).map(traceLineOf) }] });
  const activity = slowRuns.activity();
  progress.print([
    activity === undefined ? "interrupted" : `interrupted while ${activity}; only the log lines so far are printed`,
  ]);
  return exitCodes.interrupted;
}

function printTrace({ parts, broken }: Trace): number {
  for (const { title, events } of parts) {
    const lines = title === undefined ? events : [title, ...events.map((event) => `  ${event}`)];
    for (const line of lines) process.stdout.write(`${line}\n`);
  }
  if (broken === undefined) return exitCodes.passed;
  process.stdout.write(`broken: ${broken.rule}: ${broken.text}\n`);
  return exitCodes.failed;
}
