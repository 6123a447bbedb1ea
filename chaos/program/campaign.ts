/*
 * Runs a command once for each seed, until one fails. It then repeats that seed with fewer faults for a limited time.
 * Timing is real, so a repeat can pass by chance: the result is a plan that failed, and not the shortest one.
 */

import { assert } from "../../core/index.ts";
import { messageOf } from "../../core/text.ts";
import { shrinkFaults } from "../../scenarios/findings/shrink-plan.ts";
import { SmallestPlan } from "../../scenarios/findings/smallest-plan.ts";
import type { Fault } from "../../scenarios/plan/faults.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { ProgramFault } from "../../scenarios/program/faults.ts";
import { MisuseError } from "../../scenarios/program/misuse.ts";
import type { ProgramCluster } from "../../scenarios/program/program-cluster.ts";
import type { ProgramFailure } from "../../scenarios/program/program-failure.ts";
import { type PlanSettings, planOf, selectedFaultsOf, selectionOf } from "../../scenarios/program/seeds/seed-plans.ts";
import {
  type ErrorDescription,
  type Failure,
  failureOf,
  hasSameCause,
  type TrialResult,
} from "../../scenarios/program/trial.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { CommandFailed, CommandRun, type CommandTrial } from "./command-run.ts";

export interface CommandCampaign {
  readonly settings: PlanSettings & { readonly seeds: readonly number[]; readonly signal: AbortSignal | undefined };
  readonly world: (
    plan: Plan,
    faults: readonly Fault[],
    body: (cluster: ProgramCluster) => Promise<boolean>,
  ) => Promise<RunResult>;
  /** Returns the parts of a trial that do not depend on its seed. Each call gives a new shared directory. */
  readonly newTrial: () => Omit<CommandTrial, "random" | "faults">;
  /** No further repeat of a failed seed begins after this time. */
  readonly shrinkMs: number;
  readonly onPassed: (run: RunResult) => void;
  readonly onShrinking: (failure: Failure) => void;
  /** Receives each failed run that no report will show. */
  readonly discard: (run: RunResult) => void;
}

/** Returns undefined if all seeds pass. @throws MisuseError for a command that cannot be tested */
export async function runCommandSeeds(campaign: CommandCampaign): Promise<ProgramFailure | undefined> {
  const { settings } = campaign;
  for (const seed of settings.seeds) {
    const done = await runTrial(campaign, seed, selectedFaultsOf(settings, seed));
    const first = failureOf(done, describe);
    if (first === undefined) {
      campaign.onPassed(done.run);
      continue;
    }
    if (first.cause instanceof MisuseError) {
      campaign.discard(first.run);
      throw first.cause;
    }
    const shrinks = campaign.shrinkMs > 0 && settings.selected === undefined && first.faults.length > 0;
    const failure = shrinks ? await shrink(campaign, first) : first;
    return {
      ...failure,
      faultsBefore: first.faults.length,
      shrinking: failure === first ? "off" : "done",
      selection: selectionOf(settings, seed, failure === first ? undefined : failure.faults),
    };
  }
  return undefined;
}

async function shrink(campaign: CommandCampaign, first: Failure): Promise<Failure> {
  campaign.onShrinking(first);
  const endMs = performance.now() + campaign.shrinkMs;
  const { signal } = campaign.settings;
  const failures = [first];
  let smallest = first;
  for (const attempt of shrinkFaults(new SmallestPlan(first.faults))) {
    if (performance.now() >= endMs || signal?.aborted) break;
    // After Ctrl-C, the failure that is known by then still gets its report.
    const done = await runTrial(campaign, first.run.seed, attempt.plan).catch((error: unknown) => {
      if (signal?.aborted !== true) throw error;
    });
    const again = done ? failureOf(done, describe) : undefined;
    if (again !== undefined) failures.push(again);
    if (!hasSameCause(first, again)) continue;
    smallest = again;
    attempt.plan = again.faults;
    attempt.fails = true;
  }
  for (const other of failures) if (other !== smallest) campaign.discard(other.run);
  return smallest;
}

async function runTrial(
  { settings, world, newTrial, discard }: CommandCampaign,
  seed: number,
  faults: readonly ProgramFault[],
): Promise<TrialResult<undefined>> {
  let done: Omit<TrialResult<undefined>, "run"> | undefined;
  const plan = planOf(settings, seed, faults);
  const run = await world(
    plan,
    plan.faults.map(({ fault }) => fault),
    async (cluster) => {
      done = await new CommandRun({ ...newTrial(), random: settings.randomOf(seed), faults }, cluster).run();
      return "result" in done.outcome;
    },
  );
  if (settings.signal?.aborted === true) discard(run);
  settings.signal?.throwIfAborted();
  assert(done !== undefined, "a world that returns a result has run the command");
  return { ...done, run: { ...run, plan: planOf(settings, seed, done.faults) } };
}

function describe(error: unknown): ErrorDescription {
  const text = messageOf(error);
  return { rule: "CommandFailed", place: error instanceof CommandFailed ? error.kind : text, text };
}
