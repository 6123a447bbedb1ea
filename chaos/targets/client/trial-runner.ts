/*
 * Makes one run of a campaign. This file does so on real processes, and `virtual/threads.ts` in virtual time.
 */

import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { assert, type Random } from "../../../core/index.ts";
import { showProgramFaults } from "../../../reports/explain/live-faults.ts";
import { CalmComparison } from "../../../scenarios/targets/client/calm-comparison.ts";
import { MisuseError, PlanError } from "../../../scenarios/targets/client/misuse.ts";
import { CommandFailed, RunStopped } from "../../../scenarios/targets/client/run-errors.ts";
import type { PendingRun } from "../../../scenarios/targets/client/trial.ts";
import { type CommandResult, CommandRun, type CommandTrial } from "./command-run.ts";
import { localLauncher } from "./processes/launcher.ts";
import { discardLogs, type RealCluster, type RealWorld } from "./real-world.ts";

/** Plain data, so that it can go to another thread. */
export type CommandRequest = Omit<CommandTrial, "random" | "signal">;

/** @param printFault on real processes, gets a line for each fault when it happens */
export type TrialRunner = (
  request: CommandRequest,
  signal: AbortSignal,
  printFault?: (line: string) => void,
) => Promise<CommandResult>;

/** Any other error is a failure of Faultline, of the machine or of the command line, and never a violation. */
const isAboutTheRun = (error: unknown): boolean =>
  error instanceof CommandFailed ||
  error instanceof RunStopped ||
  (error instanceof MisuseError && !(error instanceof PlanError));

/** The error of a run that has no verdict. */
export const obstacleOf = ({ outcome }: CommandResult): { readonly error: unknown } | undefined =>
  "error" in outcome && !isAboutTheRun(outcome.error) ? outcome : undefined;

/** Returns a runner that confirms each finding by a run without faults. Each run gets a new directory in the given one. */
export function confirming(runner: TrialRunner): TrialRunner {
  const comparison = new CalmComparison(discardLogs);
  return async (request, signal, printFault) => {
    const confirmed: PendingRun<undefined> = { request };
    let shares: string | undefined;
    let places: CommandResult["places"];
    for (const pending of comparison.confirm(confirmed)) {
      const directory = mkdtempSync(join(request.directory, "seed-"));
      const result = await runner({ ...request, ...pending.request, directory }, signal, printFault);
      if (obstacleOf(result) !== undefined) return result;
      shares ??= result.shares;
      if (pending.request.purpose.type !== "comparison") places = result.places;
      pending.result = result;
    }
    assert(confirmed.result !== undefined, "a comparison that has ended has a result");
    return { ...confirmed.result, shares, ...(places && { places }) };
  };
}

export const realRunner =
  (world: RealWorld, randomOf: (seed: number) => Random): TrialRunner =>
  async (request, signal, printFault) => {
    const { plan } = request;
    let commandRun: CommandRun | undefined;
    const memberFaults = plan.faults.map(({ fault }) => fault);
    const runCommand = async (cluster: RealCluster): Promise<boolean> => {
      commandRun = new CommandRun({ ...request, signal, random: randomOf(plan.seed) }, cluster, localLauncher(cluster));
      await commandRun.run();
      return false;
    };
    const onEvent = printFault && showProgramFaults(plan, () => commandRun?.madeFaults ?? [], printFault);
    const run = await world(plan, memberFaults, runCommand, onEvent);
    assert(commandRun !== undefined, "a world that returns a result has run the command");
    return commandRun.resultWith(run);
  };
