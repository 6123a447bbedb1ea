/*
 * The runs of one simulation: one for each seed, until one fails. With the option `checks`, a calm run and one run for
 * each situation that applies come first.
 */

import { assert, type Request } from "../../core/index.ts";
import { causeOf } from "../../scenarios/findings/causes.ts";
import { type Judgement, judge, type Problem, testedTooLittle } from "../../scenarios/findings/judgement.ts";
import type { Untested } from "../../scenarios/findings/untested.ts";
import type { Lessons } from "../../scenarios/program/aim/lessons.ts";
import type { Transport } from "../../scenarios/program/calls/transport.ts";
import { CalmComparison } from "../../scenarios/program/calm-comparison.ts";
import type { ProgramFault } from "../../scenarios/program/faults.ts";
import { MisuseError, PlanError } from "../../scenarios/program/misuse.ts";
import {
  type AimedRunName,
  aimedSeed,
  allSituations,
  calmRun,
  wantedAims,
} from "../../scenarios/program/program-checks.ts";
import { type ProgramFailure, seedVariable } from "../../scenarios/program/program-failure.ts";
import { demandsOf, noDemands, ProgramTally } from "../../scenarios/program/program-tally.ts";
import { HostError } from "../../scenarios/program/run-errors.ts";
import type { Purpose } from "../../scenarios/program/run-observer.ts";
import { basicFaultKinds, programFaultKinds } from "../../scenarios/program/seeds/program-faults.ts";
import { faultsOf, planOf, selectedFaultsOf, selectionOf } from "../../scenarios/program/seeds/seed-plans.ts";
import {
  type Failure,
  hasSameCause,
  type JudgedTrial,
  judgeTrial,
  type TrialResult,
  unshrunk,
} from "../../scenarios/program/trial.ts";
import type { Users } from "../../scenarios/program/users.ts";
import type { RunResult } from "../../scenarios/run.ts";
import type { Release } from "../cluster/clients/simulated-transport.ts";
import { SimulationFailure } from "./errors.ts";
import { describeThrown } from "./failure.ts";
import { compilePackage, UnbuiltPackage } from "./go/packages.ts";
import type { Settings } from "./options.ts";
import { type RealWorld, runReal } from "./real-run.ts";
import type { Trial } from "./run-program.ts";
import { seedsMax } from "./seeds.ts";
import { type Rerun, shrinkFailure } from "./shrink-failure.ts";
import { runSimulated } from "./simulated-run.ts";

/** A run in which the program returned and no check failed. It is unknown if the program never called the store. */
export interface SimulatedRun<Result = unknown> extends RunResult {
  /** The value that the program returned. */
  readonly result: Result;
  /** The faults of the plan that began before the program ended. */
  readonly faults: readonly ProgramFault[];
  /** The findings that do not count, because the option `checks` or `ignore` says so. */
  readonly warnings: readonly string[];
  /** For the runs that the option `checks` adds: "calm", or the situation that the run has reached. */
  readonly situation?: AimedRunName;
  /** In the calm run: the situations that do not apply. */
  readonly leftOut?: Lessons["leftOut"];
  /** With the option `reportAll`: the path of report.html. */
  readonly report?: string;
}

/** The runs in their order, and all that none of them has tested. */
export type SimulatedRuns<Result = unknown> = readonly SimulatedRun<Result>[] & {
  readonly untested: readonly Untested[];
};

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
  /** Writes the report of a run that has passed, and returns its path. */
  readonly writeReport: (
    run: RunResult,
    place: { readonly selection: string; readonly out: string },
  ) => Promise<string>;
  readonly linesOfUntested: (untested: readonly Untested[]) => Promise<readonly string[]>;
  /** Removes the logs of real members. */
  readonly discardLogs: (run: RunResult) => Promise<void>;
}

interface CampaignOptions<Result> {
  readonly environment: Environment;
  readonly settings: Settings;
  readonly code: Pick<Trial<Result>, "prepare" | "userRequests">;
  readonly real: RealWorld | undefined;
  /** The number of runs that keep their histories. */
  readonly histories: number;
}

type Finished<Result> = TrialResult<Result> & JudgedTrial;

export class Campaign<Result> {
  readonly #options: CampaignOptions<Result>;
  readonly #settings: Settings;
  readonly #runs: SimulatedRun<Result>[] = [];
  /** The rules and checks that have given a warning. Each is printed once. */
  readonly #warned = new Set<string | undefined>();
  readonly #comparison = new CalmComparison();
  readonly #tally: ProgramTally;
  #hasEndedDuringFaults = false;

  constructor(options: CampaignOptions<Result>) {
    this.#options = options;
    this.#settings = options.settings;
    this.#tally = new ProgramTally(options.settings.checks);
  }

  /** @throws SimulationFailure, or MisuseError also if the verdict is unknown */
  async run(): Promise<SimulatedRuns<Result>> {
    const { checks, aimed, isRepeat } = this.#settings;
    const aims =
      aimed !== undefined || (checks.enforced.length > 0 && !isRepeat && !checks.ignored.includes(allSituations));
    if (aims) await this.#runSituations();
    await this.#runSeeds();
    const runs = this.#runs;
    const demands = demandsOf(this.#settings);
    const judgement = judge({ runs, ...this.#tally.workOf(demands) });
    const { verdict, untested } = judgement;
    if (verdict !== "holds") {
      const [first] = untested.filter(({ isRequired }) => isRequired);
      const reason = `the verdict is unknown: ${judgement.problems[0]?.text ?? first?.reason}`;
      if (this.#isAccepted(judgement)) process.stderr.write(`simulate: warning: ${reason}\n`);
      else throw new MisuseError([reason, ...(await this.#options.environment.linesOfUntested(untested))].join("\n"));
    }
    // Not enumerable, so that the result still equals a plain list of its runs.
    return Object.defineProperty(Object.assign(runs, { untested }), "untested", { enumerable: false });
  }

  /**
   * Released versions accept two programs that test too little, so these only get a warning: one that uses virtual time
   * without the store, and one that outlasts the faults and so has met all that can hit it.
   */
  #isAccepted({ failed, problems }: Judgement): boolean {
    const isHarmless = ({ name }: Problem): boolean => name === "faults" && !this.#hasEndedDuringFaults;
    return failed.every(testedTooLittle) && problems.every(isHarmless);
  }

  async #runSituations(): Promise<void> {
    const { checks, aimed, kinds } = this.#settings;
    const purpose = { type: "calm", kinds: kinds.length > 0 ? kinds : programFaultKinds } as const;
    const calm = await this.#runOrThrow(aimedSeed, [], purpose);
    const { lessons } = calm.observation;
    assert(lessons !== undefined, "a calm run that has passed has learned");
    this.#tally.lessons = lessons;
    await this.#keep(calm, { situation: calmRun, leftOut: lessons.leftOut });
    const reason = lessons.leftOut.find(({ situation }) => situation === aimed)?.reason;
    if (reason !== undefined) throw new MisuseError(`the situation ${aimed} does not apply: ${reason}`);
    for (const aim of wantedAims(lessons, checks, aimed)) {
      const done = await this.#runOrThrow(aimedSeed, [], { type: "situation", ...aim });
      await this.#keep(done, { situation: aim.situation });
    }
  }

  async #runSeeds(): Promise<void> {
    const settings = this.#settings;
    const { seeds, budgetMs } = settings;
    const total = seeds.length === seedsMax ? undefined : seeds.length;
    const startMs = performance.now();
    for (const [position, seed] of seeds.entries()) {
      if (settings.alsoRunsBasic) await this.#runOrThrow(seed, faultsOf({ ...settings, kinds: basicFaultKinds }, seed));
      await this.#keep(await this.#runOrThrow(seed, selectedFaultsOf(settings, seed)), {});
      const elapsedMs = performance.now() - startMs;
      settings.progress({ seed, passed: position + 1, total, elapsedMs });
      if (elapsedMs >= budgetMs) break;
    }
  }

  async #keep(done: Finished<Result>, more: Pick<SimulatedRun, "situation" | "leftOut">): Promise<void> {
    const { environment, histories } = this.#options;
    const { reportAll, out } = this.#settings;
    const { run, outcome, faults } = done;
    assert("result" in outcome, "a run without a failure has a result");
    const selection = more.situation ?? selectionOf(this.#settings, run.seed, undefined);
    for (const { run: failed, text } of done.warnings) {
      const cause = causeOf(failed);
      if (!this.#warned.has(cause))
        process.stderr.write(`simulate: warning with ${seedVariable}=${selection}: ${text}\n`);
      this.#warned.add(cause);
    }
    const report = reportAll ? { report: await environment.writeReport(run, { selection, out }) } : undefined;
    await environment.discardLogs(run);
    this.#tally.add(done.observation, { counts: true, run });
    this.#hasEndedDuringFaults ||= done.endedMs < this.#settings.faultsForMs;
    const history = this.#runs.length < histories ? run.history : [];
    const warnings = done.warnings.map(({ text }) => text);
    this.#runs.push({ ...run, history, result: outcome.result, faults, warnings, ...more, ...report });
  }

  async #runOrThrow(seed: number, faults: readonly ProgramFault[], purpose?: Purpose): Promise<Finished<Result>> {
    const done = await this.#runTrial(seed, faults, purpose);
    const { failure } = done;
    if (failure === undefined) return done;
    if (await this.#isPlainMisuse(failure)) throw failure.cause;
    const aimed = purpose?.type === "situation" ? purpose.situation : purpose?.type === "calm" ? calmRun : undefined;
    const explained =
      aimed === undefined ? await this.#shrunk(failure) : { ...unshrunk(failure, aimed, aimed), cause: failure.cause };
    const { environment } = this.#options;
    this.#tally.add(done.observation, { counts: true, run: failure.run });
    const { untested } = judge({ runs: [...this.#runs, explained.run], ...this.#tally.workOf(noDemands) });
    const listed = { ...explained, run: { ...explained.run, untested } };
    const { message, report } = await environment.explain(listed, this.#settings.out);
    await environment.discardLogs(explained.run);
    throw new SimulationFailure(message, {
      seed: explained.run.seed,
      faults: explained.faults,
      report,
      cause: explained.cause,
    });
  }

  async #runTrial(
    seed: number,
    faults: readonly ProgramFault[],
    purpose: Purpose = { type: "seed" },
  ): Promise<Finished<Result>> {
    const { checks, observing } = this.#settings;
    const awaitsRecovery = purpose.type === "situation" || checks.enforced.length > 0;
    const asked = { faults, purpose, observing, awaitsRecovery };
    const first = await this.#runProgram(seed, asked);
    const runs = [first.run];
    const steps = this.#comparison.confirmed(first);
    let step = steps.next();
    while (!step.done) {
      const { purpose: comparing, calm } = step.value;
      const withoutFaults = comparing && { purpose: comparing, faults: [] };
      const further = await this.#runProgram(seed, { ...asked, observing: { ...observing, calm }, ...withoutFaults });
      runs.push(further.run);
      step = steps.next(further);
    }
    const done = step.value;
    for (const other of runs) if (other !== done.run) await this.#options.environment.discardLogs(other);
    const run = { ...done.run, plan: planOf(this.#settings, seed, done.faults) };
    return { ...done, ...judgeTrial({ ...done, run }, checks, describeThrown) };
  }

  async #runProgram(
    seed: number,
    asked: Pick<Trial<Result>, "faults" | "purpose" | "observing" | "awaitsRecovery">,
  ): Promise<TrialResult<Result>> {
    const { environment, code, real } = this.#options;
    const { limitMs, signal } = this.#settings;
    const { withServices, release } = environment;
    signal?.throwIfAborted();
    const trial = {
      ...code,
      ...asked,
      plan: planOf(this.#settings, seed, asked.faults),
      limitMs,
      signal,
      withServices,
    };
    const done = await (real === undefined ? runSimulated(trial, release) : runReal(trial, real));
    signal?.throwIfAborted();
    const error = "error" in done.outcome ? done.outcome.error : undefined;
    if (error instanceof HostError) throw error;
    if (!(error instanceof UnbuiltPackage)) return done;
    await compilePackage(error.path, signal);
    return this.#runProgram(seed, asked);
  }

  readonly #rerun: Rerun = async (seed, faults = selectedFaultsOf(this.#settings, seed)) =>
    (await this.#runTrial(seed, faults)).failure;

  /**
   * Whether the error is a mistake in the test, which needs no seed and no report. If only some seeds or some faults lead
   * to it, it may be a bug of the program, for example an error path that opens a real socket.
   */
  async #isPlainMisuse(failure: Failure): Promise<boolean> {
    if (failure.cause instanceof PlanError) return true;
    if (!(failure.cause instanceof MisuseError) || this.#runs.length > 0) return false;
    if (failure.faults.length === 0) return true;
    return this.#options.real === undefined && hasSameCause(failure, await this.#rerun(failure.run.seed, []));
  }

  async #shrunk(first: Failure): Promise<ProgramFailure & Failure> {
    const settings = this.#settings;
    const { seeds, selected } = settings;
    const shrinks = settings.shrink && settings.isSimulated && selected === undefined;
    const laterSeeds = seeds.slice(seeds.indexOf(first.run.seed) + 1);
    const shrunk = shrinks ? await shrinkFailure(first, laterSeeds, this.#rerun) : undefined;
    const failure = shrunk?.failure ?? first;
    return {
      ...failure,
      selection: selectionOf(settings, failure.run.seed, shrunk?.failure.faults),
      shrinking: !shrinks ? "off" : shrunk === undefined ? "unrepeatable" : "done",
      faultsBefore: shrunk?.faultsBefore ?? failure.faults.length,
    };
  }
}
