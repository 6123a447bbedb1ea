/*
 * Replays kept plans for a test. `faultline replay` runs each, so all kinds of targets behave as on the command line.
 */

import { KnownFailures } from "../../reports/files/known-failures.ts";
import { defaultOut } from "../../reports/host/paths.ts";
import { passes } from "../../scenarios/check/expected-violation.ts";
import { runReplayCommand } from "./plan-command.ts";
import { requireReplayArguments } from "./plans.ts";
import { resultOf } from "./run-scenario.ts";
import type { ReplayedRun, ReplayOptions } from "./types.ts";

/** See the export of this name in sim.ts. */
export async function replayPlan(path: string, options: ReplayOptions): Promise<ReplayedRun> {
  requireReplayArguments(path, options);
  const { target, out = defaultOut, signal } = options;
  signal?.throwIfAborted();
  const flags = ["--out", out, "--no-shrink", ...(target === undefined ? [] : ["--target", target])];
  const { run, path: plan, ...kept } = await runReplayCommand([...flags, "--", path], signal);
  // An undecided replay has no other seed that stands in for it, and the command says what to do.
  const failure = passes(run) ? undefined : kept.printed;
  const { schedules = 1, recordedOnMachine } = run;
  return { ...resultOf(run, kept), failure, plan, schedules, ...(recordedOnMachine && { recordedOnMachine }) };
}

/** See the export of this name in sim.ts. */
export async function replayKnown(directory: string, options: ReplayOptions): Promise<ReplayedRun[]> {
  requireReplayArguments(directory, options);
  const known = new KnownFailures(directory, "replayKnown", true);
  const files = known.names().flatMap((name) => [known.smallest(name), ...known.originals(name)]);
  // A test without any plan could never fail.
  if (files.length === 0)
    throw new Error(
      `${directory} has no known failure; give a directory that faultline sim --known has filled, or give one plan to replayPlan`,
    );
  const runs: ReplayedRun[] = [];
  // An original plan has already run if it decided in place of the smallest one.
  for (const file of files) if (!runs.some(({ plan }) => plan === file)) runs.push(await replayPlan(file, options));
  return runs;
}
