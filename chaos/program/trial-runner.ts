/*
 * Makes one run of a campaign. This file does so on real processes, and `virtual/threads.ts` in virtual time.
 */
import { assert, type Random } from "../../core/index.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import { type CommandResult, CommandRun, type CommandTrial } from "./command-run.ts";
import { localLauncher } from "./processes/launcher.ts";
import type { RealWorld } from "./real-world.ts";

/** Plain data, so that it can go to another thread. */
export interface TrialRequest extends Omit<CommandTrial, "random" | "signal"> {
  readonly plan: Plan;
}

export type TrialRunner = (request: TrialRequest, signal: AbortSignal) => Promise<CommandResult>;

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
