/*
 * Runs a program that uses an etcd client once for each seed, and explains the first seed that fails.
 */
import type { ProgramFailure } from "../../scenarios/program/program-failure.ts";
import type { ProgramFault } from "../../scenarios/program/program-faults.ts";
import type { Transport } from "../../scenarios/program/transport.ts";
import type { RunResult } from "../../scenarios/run.ts";
import type { Release } from "../clients/simulated-transport.ts";
import { redirectGrpcChannels } from "./client/channel.ts";
import { MisuseError, SimulationFailure } from "./errors.ts";
import { type Failure, failureOf, shrinkFailure } from "./failure.ts";
import { faultsOf, planOf, type Settings, type SimulateOptions, settingsOf } from "./options.ts";
import { type RealWorld, runReal } from "./real-run.ts";
import type { Program, TrialResult } from "./run-program.ts";
import { assertRealTimers } from "./sandbox/virtual-time.ts";
import { runSimulated } from "./simulated-run.ts";

/** A run in which the program returned and all checks hold. */
export interface SimulatedRun<Result = unknown> extends RunResult {
  /** The value that the program returned. */
  readonly result: Result;
  /** The faults that began before the program ended. */
  readonly faults: readonly ProgramFault[];
}

/** The parts of `simulate` that are outside sim/. The entry point provides them. */
export interface Environment {
  readonly release: Release;
  readonly withServices: (transport: Transport) => Transport;
  readonly realWorld: (settings: Settings) => Promise<RealWorld>;
  /** Writes the report below `out`. Returns its path and the message of the error. */
  readonly explain: (
    failure: ProgramFailure,
    out: string,
  ) => Promise<{ readonly message: string; readonly report: string | undefined }>;
}

type RunTrial<Result> = (faults: readonly ProgramFault[]) => Promise<TrialResult<Result>>;

/** A simulation owns the timers and the error handlers of the process. */
let isRunning = false;

export async function simulateIn<Result>(
  environment: Environment,
  options: SimulateOptions,
  program: Program<Result>,
): Promise<readonly SimulatedRun<Result>[]> {
  if (typeof program !== "function") {
    throw new MisuseError("the program is missing; write simulate({ seeds: 100 }, async ({ connect }) => { … })");
  }
  const settings = settingsOf(options);
  if (isRunning) {
    throw new MisuseError(
      "another simulation is running in this thread; await each simulate(), and do not use test.concurrent. If an earlier test timed out, raise its timeout or pass its signal as options.signal",
    );
  }
  assertRealTimers();
  isRunning = true;
  try {
    redirectGrpcChannels();
    return await runSeeds(environment, settings, program);
  } finally {
    isRunning = false;
  }
}

async function runSeeds<Result>(
  environment: Environment,
  settings: Settings,
  program: Program<Result>,
): Promise<readonly SimulatedRun<Result>[]> {
  const { limitMs, signal, selected } = settings;
  const { withServices, release } = environment;
  const real = settings.target === "sim" ? undefined : await environment.realWorld(settings);
  const runs: SimulatedRun<Result>[] = [];
  for (const seed of settings.seeds) {
    const runTrial: RunTrial<Result> = async (faults) => {
      signal?.throwIfAborted();
      const trial = { program, plan: planOf(settings, seed, faults), faults, limitMs, signal, withServices };
      const done = await (real === undefined ? runSimulated(trial, release) : runReal(trial, real));
      signal?.throwIfAborted();
      return { ...done, run: { ...done.run, plan: planOf(settings, seed, done.faults) } };
    };
    const all = faultsOf(settings, seed);
    const done = await runTrial(all.filter((_fault, position) => selected?.includes(position) ?? true));
    const failure = failureOf(done);
    if (failure?.cause instanceof MisuseError) throw failure.cause;
    if (failure !== undefined) throw await errorOf(failure, { environment, settings, all, runTrial });
    if ("result" in done.outcome) runs.push({ ...done.run, result: done.outcome.result, faults: done.faults });
  }
  return runs;
}

interface FailedSeed {
  readonly environment: Environment;
  readonly settings: Settings;
  /** All faults of the seed. */
  readonly all: readonly ProgramFault[];
  readonly runTrial: RunTrial<unknown>;
}

async function errorOf(first: Failure, { environment, settings, all, runTrial }: FailedSeed): Promise<Error> {
  const shrinks = settings.shrink && settings.target === "sim" && settings.selected === undefined;
  const shrunk = shrinks ? await shrinkFailure(first, (faults) => runTrial(faults).then(failureOf)) : undefined;
  const { run, text, faults, endedMs, cause } = shrunk ?? first;
  const positions = shrunk?.faults.map((fault) => all.indexOf(fault)) ?? settings.selected;
  const selection = positions === undefined ? `${run.seed}` : `${run.seed}:${positions.join(",") || "none"}`;
  const shrinking = !shrinks ? "off" : shrunk === undefined ? "unrepeatable" : "done";
  const failure = { run, text, faults, endedMs, faultsBefore: first.faults.length, shrinking, selection } as const;
  const { message, report } = await environment.explain(failure, settings.out);
  return new SimulationFailure(message, { seed: run.seed, faults, report, cause });
}
