/*
 * `faultline shrink` looks, within a budget, for the smallest plan that still violates the same check by the
 * same rule. It writes the plan next to the run.
 */

import { existsSync, readFileSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { counted } from "../../core/text.ts";
import { budgetOf } from "../../reports/campaign/budget.ts";
import { linesOfFound } from "../../reports/campaign/ending.ts";
import { flag, simulatedTargets, targetFlag, targetsHelp } from "../../reports/campaign/flags.ts";
import { linesOfRun, otherMachineText } from "../../reports/explain/run-text.ts";
import { row, shown } from "../../reports/explain/screen.ts";
import { exitCodeOfVerdict } from "../../reports/explain/verdict.ts";
import { readPlanFile } from "../../reports/files/plan-file.ts";
import { rewriteReport } from "../../reports/files/rewrite-report.ts";
import {
  explainedSummaryOf,
  RunDirectory,
  recordedPlanOf,
  summaryOf,
  writeShrunk,
} from "../../reports/files/run-directory.ts";
import { withAbortSignal } from "../../reports/host/abort-signal.ts";
import { newCommand, Progress, runVerb } from "../../reports/host/command.ts";
import { exitCodes, UsageError } from "../../reports/host/exit-code.ts";
import { addHelp, type HelpText } from "../../reports/host/help.ts";
import { replaceTextFile, requireOutputFile } from "../../reports/host/output.ts";
import { printResult } from "../../reports/host/print.ts";
import { simulatorScript } from "../../reports/page/scripts.ts";
import { firstRuleOf, verdictForCommand } from "../../scenarios/check/verdict.ts";
import { type AnyPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { planFileText } from "../../scenarios/plan/plan-format.ts";
import { toolVersion } from "../../scenarios/version.ts";
import { changeOfNode, noteOnDrill, readPlan, recordedDigest, withRecordedCause } from "../search/read-plan.ts";
import { readWithRecordedBuilds } from "../search/recorded-builds.ts";
import { showingCauseOf } from "../search/shrink-failure.ts";
import { warnOfWithoutInvariants, withPresentBuilds } from "../targets/guest-targets.ts";
import { changeOfArchitecture } from "../targets/other-system.ts";
import { scopeOf } from "../targets/scope-of-plan.ts";
import { defaultShrinking, replayLine, shrinkRunsNote, shrunkRunOf } from "./write-run-command.ts";

interface Flags {
  readonly target?: string;
  readonly build?: "current" | "recorded";
  readonly shrinkS?: number;
  readonly shrinkRuns?: number;
  readonly withoutInvariants?: true;
  readonly verbose?: true;
  readonly json?: true;
}

const secondsDefault = 60;

const help: HelpText = {
  examples: ["faultline shrink reports/out/RUN", "faultline shrink reports/out/RUN --shrink-s 600"],
  details: { Targets: targetsHelp(simulatedTargets) },
};

export function run(argv: readonly string[]): Promise<number> {
  const program = newCommand("faultline shrink")
    .description(
      "Looks for the smallest plan that still fails in the same way, and writes it to shrunk.json next to the given plan. In the directory of a run that still repeats exactly, it continues from shrunk.json. An old shrunk.json is kept as shrunk-before.json. Ctrl-C keeps the smallest plan so far. Exits with 1, because that plan still fails.",
    )
    .argument("<path>", "the directory of a failed run, or a plan file")
    .optionsGroup("Limits:")
    .addOption(flag("--shrink-s", `(default: ${secondsDefault})`))
    .addOption(flag("--shrink-runs", shrinkRunsNote))
    .optionsGroup("What to run:")
    .addOption(targetFlag(simulatedTargets, "(default: that of the plan)"))
    .addOption(flag("--build"))
    .addOption(flag("--without-invariants").hideHelp())
    .optionsGroup("Output:")
    .addOption(flag("--verbose"))
    .addOption(flag("--json"));
  addHelp(program, argv, help);
  return runVerb(program, argv, shrink);
}

const sizeOf = (plan: AnyPlan): number => scopeOf(plan).sizeOf(plan);

const planAt = async (path: string, { build, target }: Flags): Promise<AnyPlan> =>
  build === "recorded"
    ? readWithRecordedBuilds(path)
    : withPresentBuilds(readPlan(path), target, readPlanFile(path).recorded.projectFiles);

/** Returns the size of the plan that an earlier shrinking has left. Undefined if the file is absent or damaged. */
function sizeOfEarlier(file: string): number | undefined {
  try {
    return existsSync(file) ? sizeOf(readPlan(file)) : undefined;
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    process.stderr.write(
      `${file} is not a valid plan; shrinking starts again, and keeps that file as shrunk-before.json\n`,
    );
    return undefined;
  }
}

async function shrink(path: string, flags: Flags): Promise<number> {
  // The unchanged plan would replace a shrunk one.
  const empty = flags.shrinkS === 0 ? "--shrink-s" : flags.shrinkRuns === 0 ? "--shrink-runs" : undefined;
  if (empty !== undefined) throw new UsageError(`${empty} 0 shrinks nothing: give more, or use faultline replay`);
  const plan = await planAt(path, flags);
  if (isGuestPlan(plan)) warnOfWithoutInvariants(flags);
  const mode = { verify: false, invariants: flags.withoutInvariants !== true };
  const progress = new Progress();
  progress.show("running the plan");
  const failed = withRecordedCause(await scopeOf(plan).run(plan, mode), path);
  progress.clear();
  const failure = firstRuleOf(failed);
  if (failure === undefined) {
    const { otherMachine } = readPlanFile(path);
    const why =
      noteOnDrill(path, plan) ??
      changeOfArchitecture(readPlan(path)) ??
      (otherMachine === undefined ? undefined : otherMachineText({ recordedOnMachine: otherMachine })) ??
      "shrinking needs a plan that violates a check";
    const node = noteOnDrill(path, plan) === undefined ? changeOfNode(readPlanFile(path).node) : undefined;
    throw new UsageError(`the plan in ${path} does not fail: ${why}${node === undefined ? "" : `; ${node}`}`);
  }
  const isDirectory = statSync(path).isDirectory();
  const file = join(isDirectory ? path : dirname(path), "shrunk.json");
  requireOutputFile("the result", file);
  // The report of a drill, or of other code, may describe another failure.
  const isRepeated = isDirectory && recordedDigest(path) === failed.digest;
  const summary = summaryOf({ ...failed, repeat: replayLine(path, mode, flags.target) });
  progress.print(shown(linesOfFound({ summary, directory: isRepeated ? path : undefined })));
  const sizeBefore = sizeOfEarlier(file);
  const earlier = isRepeated && sizeBefore !== undefined ? await planAt(file, flags) : undefined;
  const from = earlier && showingCauseOf(failed, await scopeOf(earlier).run(earlier, mode));
  const budget = budgetOf({ seconds: flags.shrinkS, runs: flags.shrinkRuns });
  const how = {
    mode,
    budget: budget ?? defaultShrinking(isGuestPlan(plan) ? plan.target : undefined, secondsDefault),
    progress,
  };
  const { shrunk, tries, isInterrupted } = await withAbortSignal(async (signal) => ({
    ...(await shrunkRunOf(failed, { file, continuesAt: isRepeated ? path : file }, { ...how, signal }, from)),
    isInterrupted: signal.aborted,
  }));
  if (isInterrupted && sizeBefore !== undefined && sizeBefore <= sizeOf(shrunk.plan)) {
    process.stderr.write(`interrupted before a smaller plan was found; ${file} stays as it is\n`);
    return exitCodes.interrupted;
  }
  if (existsSync(file)) replaceTextFile(join(dirname(file), "shrunk-before.json"), readFileSync(file, "utf8"));
  if (isRepeated) {
    writeShrunk(path, shrunk);
    rmSync(join(path, "members"), { recursive: true, force: true });
    new RunDirectory(path).writeLogs(shrunk.trace ?? shrunk.logLines ?? []);
    rewriteReport(path, simulatorScript());
  } else replaceTextFile(file, planFileText(recordedPlanOf(shrunk), process.versions.node));
  const [partsBefore, partsAfter] = [sizeOf(plan), sizeOf(shrunk.plan)];
  const { scenario, seed } = failed;
  if (flags.json) {
    process.stdout.write(
      `${JSON.stringify({ scenario, seed, failure, tries, partsBefore, partsAfter, plan: file, tool: toolVersion })}\n`,
    );
  }
  const notes = [
    ...row("note", isInterrupted && "interrupted; this is the smallest plan so far"),
    ...row(
      "note",
      isDirectory &&
        !isRepeated &&
        `the page in ${path} stays, because it shows another run; the replay of this plan writes its own`,
    ),
    ...row("wrote", `${file} after ${counted(tries, "try", "tries")}; still ${failure}`),
  ];
  const told = { ...explainedSummaryOf(shrunk), repeat: replayLine(path, mode, flags.target) };
  printResult(linesOfRun(told, isRepeated ? path : undefined, { notes, commandMs: performance.now() }), flags);
  return exitCodeOfVerdict(verdictForCommand(told));
}
