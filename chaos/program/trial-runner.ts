/*
 * Makes one run of a campaign. This file does so on real processes, and `virtual/threads.ts` in virtual time.
 */
import { mkdtempSync } from "node:fs";
import { assert, type Random } from "../../core/index.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { CalmComparison, type FurtherRun } from "../../scenarios/program/calm-comparison.ts";
import { MisuseError, PlanError } from "../../scenarios/program/misuse.ts";
import { CommandFailed, RunStopped } from "../../scenarios/program/run-errors.ts";
import { type CommandResult, CommandRun, type CommandTrial } from "./command-run.ts";
import { localLauncher } from "./processes/launcher.ts";
import { discardLogs, type RealWorld } from "./real-world.ts";

/** Plain data, so that it can go to another thread. */
export interface TrialRequest extends Omit<CommandTrial, "random" | "signal"> {
  readonly plan: Plan;
}

export type TrialRunner = (request: TrialRequest, signal: AbortSignal) => Promise<CommandResult>;

/** Any other error is a failure of Faultline, of the machine or of the command line, and never a violation. */
const isAboutTheRun = (error: unknown): boolean =>
  error instanceof CommandFailed ||
  error instanceof RunStopped ||
  (error instanceof MisuseError && !(error instanceof PlanError));

/** The error of a run that has no verdict. */
export const obstacleOf = ({ outcome }: CommandResult): { readonly error: unknown } | undefined =>
  "error" in outcome && !isAboutTheRun(outcome.error) ? outcome : undefined;

/** Returns a runner that confirms each finding by a run without faults. */
export function confirming(runner: TrialRunner): TrialRunner {
  const comparison = new CalmComparison();
  return async (request, signal) => {
    let last = await runner(request, signal);
    const steps = comparison.confirmed(last);
    const runs = new Set([last.run]);
    try {
      let step = steps.next();
      while (!step.done && obstacleOf(last) === undefined) {
        last = await runner(changedFor(step.value, request), signal);
        runs.add(last.run);
        step = steps.next(last);
      }
      const result = step.done && obstacleOf(last) === undefined ? step.value : last;
      runs.delete(result.run);
      return result;
    } finally {
      for (const run of runs) discardLogs(run);
    }
  };
}

function changedFor({ purpose, calm }: FurtherRun, request: TrialRequest): TrialRequest {
  const withoutFaults = purpose && { purpose, faults: [], plan: { ...request.plan, faults: [] } };
  const directory = mkdtempSync(`${request.directory}-`);
  return { ...request, directory, probes: false, observing: { ...request.observing, calm }, ...withoutFaults };
}

export const realRunner =
  (world: RealWorld, randomOf: (seed: number) => Random): TrialRunner =>
  async (request, signal) => {
    const { plan } = request;
    let commandRun: CommandRun | undefined;
    const memberFaults = plan.faults.map(({ fault }) => fault);
    const run = await world(plan, memberFaults, async (cluster) => {
      commandRun = new CommandRun({ ...request, signal, random: randomOf(plan.seed) }, cluster, localLauncher(cluster));
      await commandRun.run();
      return false;
    });
    assert(commandRun !== undefined, "a world that returns a result has run the command");
    return commandRun.resultWith(run);
  };
