/*
 * Runs a program that uses an etcd client once for each seed, and explains the first failure.
 */

import { assert, type Request } from "../../core/index.ts";
import { messageOf } from "../../core/text.ts";
import { faultTallyOf } from "../../scenarios/findings/fault-tally.ts";
import { judge } from "../../scenarios/findings/judgement.ts";
import { basicFaultKinds } from "../../scenarios/program/seeds/program-faults.ts";
import type { ProgramFault } from "../../scenarios/program/faults.ts";
import { MisuseError, PlanError } from "../../scenarios/program/misuse.ts";
import type { ProgramFailure } from "../../scenarios/program/program-failure.ts";
import { asksForFaults, faultsOf, planOf, selectedFaultsOf, selectionOf } from "../../scenarios/program/seeds/seed-plans.ts";
import type { Transport } from "../../scenarios/program/transport.ts";
import { type Failure, failureOf, hasSameCause } from "../../scenarios/program/trial.ts";
import type { Users } from "../../scenarios/program/users.ts";
import type { RunResult } from "../../scenarios/run.ts";
import type { Release } from "../cluster/clients/simulated-transport.ts";
import { redirectGrpcChannels } from "./client/channel.ts";
import { SimulationFailure } from "./errors.ts";
import { describeThrown } from "./failure.ts";
import { type Settings, type SimulateOptions, settingsOf } from "./options.ts";
import { type RealWorld, runReal } from "./real-run.ts";
import type { Trial } from "./run-program.ts";
import { assertRealTimers } from "./sandbox/virtual-time.ts";
import { seedsMax } from "./seeds.ts";
import { type Rerun, shrinkFailure } from "./shrink-failure.ts";
import { runSimulated } from "./simulated-run.ts";
import type { Program, Simulation } from "./simulation.ts";

/** A run in which the program returned and all checks hold. */
export interface SimulatedRun<Result = unknown> extends RunResult {
  /** The value that the program returned. */
  readonly result: Result;
  /** The faults of the plan that began before the program ended. */
  readonly faults: readonly ProgramFault[];
}

/** The parts of `simulate` that are outside sim/. The entry point provides them. */
export interface Environment {
  readonly release: Release;
  readonly withServices: (transport: Transport) => Transport;
  readonly realWorld: (settings: Settings) => Promise<RealWorld>;
  /** Returns the requests that create the users. Rejects if their description is wrong. */
  readonly userRequests: (users: Users) => Promise<readonly Request[]>;
  /** Writes the report below `out`. Returns its path and the message of the error. */
  readonly explain: (
    failure: ProgramFailure,
    out: string,
  ) => Promise<{ readonly message: string; readonly report: string | undefined }>;
}

/** A simulation owns the timers and the error handlers of the process. */
let isRunning = false;

/** Further runs lose their history, unless the option `seeds` asks for them. A long search would fill the memory. */
const historiesMax = 1_000;

export async function simulateIn<Result, Fixture>(
  environment: Environment,
  options: SimulateOptions<Fixture>,
  program: Program<Result, Fixture>,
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
    const { users, seeds = 0 } = options;
    const userRequests = users === undefined ? [] : await environment.userRequests(users).catch(refuseUsers);
    const histories = Math.max(historiesMax, typeof seeds === "number" ? seeds : seeds.length);
    return await runSeeds(environment, settings, { userRequests, prepare: preparationOf(options, program) }, histories);
  } finally {
    isRunning = false;
  }
}

function refuseUsers(error: unknown): never {
  throw new MisuseError(`options.${messageOf(error)}`);
}

function preparationOf<Result, Fixture>(
  { setup }: SimulateOptions<Fixture>,
  program: Program<Result, Fixture>,
): Trial<Result>["prepare"] {
  // Without `setup`, nothing determines the type of the fixture, and the program gets none.
  if (setup === undefined) return (simulation: Simulation) => () => Reflect.apply(program, undefined, [simulation]);
  return async (simulation) => {
    const fixture = await setup(simulation);
    return () => program(simulation, fixture);
  };
}

async function runSeeds<Result>(
  environment: Environment,
  settings: Settings,
  code: Pick<Trial<Result>, "prepare" | "userRequests">,
  histories: number,
): Promise<readonly SimulatedRun<Result>[]> {
  const { seeds, limitMs, budgetMs, signal } = settings;
  const { withServices, release } = environment;
  const real = settings.target === "sim" ? undefined : await environment.realWorld(settings);
  const runTrial = async (seed: number, faults = selectedFaultsOf(settings, seed)) => {
    signal?.throwIfAborted();
    const trial = { ...code, plan: planOf(settings, seed, faults), faults, limitMs, signal, withServices };
    const done = await (real === undefined ? runSimulated(trial, release) : runReal(trial, real));
    signal?.throwIfAborted();
    return { ...done, run: { ...done.run, plan: planOf(settings, seed, done.faults) } };
  };
  const rerun: Rerun = (seed, faults) => runTrial(seed, faults).then((done) => failureOf(done, describeThrown));
  const runs: SimulatedRun<Result>[] = [];
  const runOrThrow = async (seed: number, faults?: readonly ProgramFault[]) => {
    const done = await runTrial(seed, faults);
    const failure = failureOf(done, describeThrown);
    if (failure === undefined) return done;
    if (await isPlainMisuse(failure, runs.length, real === undefined ? rerun : undefined)) throw failure.cause;
    throw await errorOf(environment, settings, failure, rerun);
  };
  let faultsMade = 0;
  const startMs = performance.now();
  for (const seed of seeds) {
    if (settings.alsoRunsBasic) await runOrThrow(seed, faultsOf({ ...settings, kinds: basicFaultKinds }, seed));
    const done = await runOrThrow(seed);
    assert("result" in done.outcome, "a run without a failure has a result");
    faultsMade += faultTallyOf(done.run.history).made;
    const history = runs.length < histories ? done.run.history : [];
    runs.push({ ...done.run, history, result: done.outcome.result, faults: done.faults });
    const elapsedMs = performance.now() - startMs;
    const total = seeds.length === seedsMax ? undefined : seeds.length;
    settings.progress({ seed, passed: runs.length, total, elapsedMs });
    if (elapsedMs >= budgetMs) break;
  }
  const [problem] = judge({ runs, ...(asksForFaults(settings) ? { faultsMade } : undefined) }).problems;
  if (problem !== undefined) throw new MisuseError(`the verdict is unknown: ${problem.text}`);
  return runs;
}

/**
 * Whether the error is a mistake in the test, which needs no seed and no report. If only some seeds or some faults lead
 * to it, it may be a bug of the program, for example an error path that opens a real socket.
 */
async function isPlainMisuse(failure: Failure, passed: number, rerun: Rerun | undefined): Promise<boolean> {
  if (failure.cause instanceof PlanError) return true;
  if (!(failure.cause instanceof MisuseError) || passed > 0) return false;
  return failure.faults.length === 0 || hasSameCause(failure, await rerun?.(failure.run.seed, []));
}

async function errorOf(environment: Environment, settings: Settings, first: Failure, rerun: Rerun): Promise<Error> {
  const { seeds, selected } = settings;
  const shrinks = settings.shrink && settings.target === "sim" && selected === undefined;
  const laterSeeds = seeds.slice(seeds.indexOf(first.run.seed) + 1);
  const shrunk = shrinks ? await shrinkFailure(first, laterSeeds, rerun) : undefined;
  const { run, text, faults, made, endedMs, cause } = shrunk?.failure ?? first;
  const selection = selectionOf(settings, run.seed, shrunk?.failure.faults);
  const shrinking = !shrinks ? "off" : shrunk === undefined ? "unrepeatable" : "done";
  const faultsBefore = shrunk?.faultsBefore ?? faults.length;
  const failure = { run, text, faults, made, endedMs, faultsBefore, shrinking, selection } as const;
  const { message, report } = await environment.explain(failure, settings.out);
  return new SimulationFailure(message, { seed: run.seed, faults, report, cause });
}
