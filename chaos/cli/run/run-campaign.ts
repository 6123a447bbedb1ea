/*
 * Executes the campaign of one `faultline run`: several runs at a time, and shrinking for a limited time.
 */

import { messageOf } from "../../../core/text.ts";
import { Campaign, type CampaignSettings, type Task } from "../../../scenarios/targets/client/campaign.ts";
import { MisuseError } from "../../../scenarios/targets/client/misuse.ts";
import type { ProgramFailure } from "../../../scenarios/targets/client/program-failure.ts";
import type { ProgramTally } from "../../../scenarios/targets/client/program-tally.ts";
import { CommandFailed, KeepsRunning } from "../../../scenarios/targets/client/run-errors.ts";
import type { ErrorDescription, TrialRequest } from "../../../scenarios/targets/client/trial.ts";
import type { Job } from "../../targets/client/processes/job.ts";
import { discardLogs } from "../../targets/client/real-world.ts";
import { obstacleOf, type TrialRunner } from "../../targets/client/trial-runner.ts";
import { pairsDefault, type RunFlags } from "./options.ts";
import type { RunPrinter } from "./printer.ts";
import type { RunPool } from "./run-pool.ts";

interface CommandCampaign {
  readonly job: Job;
  readonly flags: RunFlags;
  readonly settings: CampaignSettings;
  readonly tally: ProgramTally;
  readonly printer: RunPrinter;
  readonly runner: TrialRunner;
  readonly pool: RunPool;
  /** Each run gets a directory in this one. */
  readonly scratch: string;
  readonly signal: AbortSignal;
}

/** By the history of its run, which all copies of a result share. */
const requests = new WeakMap<object, TrialRequest>();

/** @returns the exit code @throws MisuseError for a command that cannot be tested */
export async function runCampaign(parts: CommandCampaign): Promise<number> {
  const { job, flags, settings, tally, printer, pool, signal } = parts;
  const aimsCount = settings.checks.enforced.length > 0;
  const campaign = new Campaign<undefined>({
    settings,
    aims: flags.faults.length > 0 && (flags.seed === undefined || flags.seeds !== undefined),
    aimsCount,
    aimKinds: settings.kinds,
    pairsMax: flags.pairs ?? (settings.isSimulated ? pairsDefault : 0),
    isCalmTimed: true,
    shrinking: flags.shrinkS > 0 ? "quick" : "off",
    tally,
    describe,
    onRun: printer.printRun,
    ...(flags.keepGoing && { onFurtherFailure: printer.printFurtherFailure }),
    discard: discardLogs,
  });
  const runInPool = (task: Task) => async () => {
    await runTask(campaign, task, { ...parts, signal: AbortSignal.any([signal, pool.signal]) });
    if (campaign.failure !== undefined) printer.printFound(campaign.failure);
    if (campaign.isOver) pool.end();
  };
  for (const { goal, tasks, note } of campaign.stages()) {
    if (note !== undefined) printer.printNote(note);
    try {
      // A script may share a file that no probe finds, and would then get a false violation.
      const mayOverlap = aimsCount || job.portNames.length > 0;
      if (goal !== "shrinking") await pool.all(tasks.map(runInPool), { mayOverlap });
      else for (const task of tasks) await shrink(campaign, task, parts);
    } catch (error) {
      const what = goal === "verdict" ? "the other runs" : goal;
      if (campaign.failure === undefined) throw error;
      // After Ctrl-C or an error, the failure that is known by then still gets its report.
      if (!signal.aborted) printer.printNote(`${what} ended early: ${messageOf(error)}`);
    }
  }
  const { failure, work } = campaign;
  if (failure?.cause instanceof KeepsRunning && failure.made.length === 0) {
    discardLogs(failure.run);
    throw new MisuseError(`without any fault, ${failure.cause.withoutFaults}`);
  }
  // A rule or a check of the store judges only the history of its own run.
  if (pool.hasOverlapped && failure?.cause !== undefined)
    printer.printNote("runs overlapped; if their commands share a port or a file, give --jobs 1");
  if (failure === undefined) signal.throwIfAborted();
  const located = failure && { ...failure, places: await placesOf(failure, parts) };
  return printer.printEnd({ ...work, failure: located, reached: tally.reached, remarks: tally.remarks });
}

/** Reading the stacks at each call would slow all runs down. So a run in virtual time is repeated up to its last marked call. */
async function placesOf(
  failure: ProgramFailure,
  { job, runner, scratch, signal, printer }: CommandCampaign,
): Promise<ProgramFailure["places"]> {
  const [{ run }, marks] = [failure, printer.marksOf(failure)];
  const request = requests.get(run.history);
  if (run.world !== "sim" || request === undefined || marks.length === 0 || signal.aborted) return undefined;
  try {
    return (await runner({ ...request, job, marks, probes: false, directory: scratch }, signal)).places;
  } catch (error) {
    if (!signal.aborted) printer.printNote(`the lines of the calls are missing: ${messageOf(error)}`);
    return undefined;
  }
}

function shrink(campaign: Campaign<undefined>, task: Task, parts: CommandCampaign): Promise<void> {
  if (campaign.failure !== undefined) parts.printer.printShrinking();
  return runTask(campaign, task, parts, performance.now() + parts.flags.shrinkS * 1_000);
}

/** @param endMs no further run begins after this time */
async function runTask(
  campaign: Campaign<undefined>,
  task: Task,
  { job, runner, pool, printer, scratch, signal }: CommandCampaign,
  endMs = Number.POSITIVE_INFINITY,
): Promise<void> {
  // The lines of faults do not name their run, and shrinking would repeat them many times.
  const printFault = pool.isParallel || Number.isFinite(endMs) ? undefined : printer.printFault;
  for (const pending of campaign.runsOf(task)) {
    signal.throwIfAborted();
    if (performance.now() >= endMs) return;
    const result = await runner(
      { ...pending.request, job, probes: pool.needsProbe, directory: scratch },
      signal,
      printFault,
    );
    pool.learn(result.shares);
    const obstacle = obstacleOf(result);
    if (signal.aborted || obstacle !== undefined) {
      discardLogs(result.run);
      throw signal.aborted ? signal.reason : obstacle?.error;
    }
    requests.set(result.run.history, pending.request);
    pending.result = result;
  }
}

function describe(error: unknown): ErrorDescription {
  const text = messageOf(error);
  return { rule: "CommandFailed", place: error instanceof CommandFailed ? error.kind : text, text };
}
