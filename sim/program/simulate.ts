/*
 * Runs a program that uses an etcd client once for each seed, and explains the first failure.
 */

import { isDeepStrictEqual } from "node:util";
import type { ProgramFault } from "../../scenarios/generate/program-faults.ts";
import type { ProgramFailure } from "../../scenarios/program/program-failure.ts";
import type { Transport } from "../../scenarios/program/transport.ts";
import type { RunResult } from "../../scenarios/run.ts";
import type { Release } from "../cluster/clients/simulated-transport.ts";
import { redirectGrpcChannels } from "./client/channel.ts";
import { MisuseError, SimulationFailure } from "./errors.ts";
import { type Failure, failureOf } from "./failure.ts";
import { faultsOf, planOf, type Settings, type SimulateOptions, settingsOf } from "./options.ts";
import { type RealWorld, runReal } from "./real-run.ts";
import type { Program } from "./run-program.ts";
import { assertRealTimers } from "./sandbox/virtual-time.ts";
import { type Rerun, shrinkFailure } from "./shrink-failure.ts";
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
  const faultsOfSeed = (seed: number) =>
    faultsOf(settings, seed).filter((_fault, at) => selected?.includes(at) ?? true);
  const runTrial = async (seed: number, faults: readonly ProgramFault[] = faultsOfSeed(seed)) => {
    signal?.throwIfAborted();
    const trial = { program, plan: planOf(settings, seed, faults), faults, limitMs, signal, withServices };
    const done = await (real === undefined ? runSimulated(trial, release) : runReal(trial, real));
    signal?.throwIfAborted();
    return { ...done, run: { ...done.run, plan: planOf(settings, seed, done.faults) } };
  };
  const rerun: Rerun = (seed, faults) => runTrial(seed, faults).then(failureOf);
  const runs: SimulatedRun<Result>[] = [];
  for (const seed of settings.seeds) {
    const done = await runTrial(seed);
    const failure = failureOf(done);
    if (failure?.cause instanceof MisuseError) throw failure.cause;
    if (failure !== undefined) throw await errorOf(environment, settings, failure, rerun);
    if ("result" in done.outcome) runs.push({ ...done.run, result: done.outcome.result, faults: done.faults });
  }
  return runs;
}

async function errorOf(environment: Environment, settings: Settings, first: Failure, rerun: Rerun): Promise<Error> {
  const { seeds, selected } = settings;
  const shrinks = settings.shrink && settings.target === "sim" && selected === undefined;
  const laterSeeds = seeds.slice(seeds.indexOf(first.run.seed) + 1);
  const shrunk = shrinks ? await shrinkFailure(first, laterSeeds, rerun) : undefined;
  const { run, text, faults, endedMs, cause } = shrunk?.failure ?? first;
  const positions = shrunk === undefined ? selected : positionsOf(faults, faultsOf(settings, run.seed));
  const selection = positions === undefined ? `${run.seed}` : `${run.seed}:${positions.join(",") || "none"}`;
  const shrinking = !shrinks ? "off" : shrunk === undefined ? "unrepeatable" : "done";
  const faultsBefore = shrunk?.faultsBefore ?? faults.length;
  const failure = { run, text, faults, endedMs, faultsBefore, shrinking, selection } as const;
  const { message, report } = await environment.explain(failure, settings.out);
  return new SimulationFailure(message, { seed: run.seed, faults, report, cause });
}

const positionsOf = (some: readonly ProgramFault[], all: readonly ProgramFault[]): readonly number[] =>
  some.map((fault) => all.findIndex((other) => isDeepStrictEqual(fault, other)));
