/*
 * Executes the campaign of one `simulate`, one run after the other, and turns its end into a result or an error.
 */

import { assert, type Request } from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import { masked, printMasked } from "../../../reports/host/secrets.ts";
import type { Lessons } from "../../../scenarios/targets/client/aim/lessons.ts";
import type { Transport } from "../../../scenarios/targets/client/calls/transport.ts";
import { CalmComparison } from "../../../scenarios/targets/client/calm-comparison.ts";
import { Campaign, type FinishedRun, type Stage } from "../../../scenarios/targets/client/campaign.ts";
import type { ProgramFault } from "../../../scenarios/targets/client/faults.ts";
import { CallPlaces } from "../../../scenarios/targets/client/go/call-places.ts";
import { MisuseError } from "../../../scenarios/targets/client/misuse.ts";
import type { AimedRunName } from "../../../scenarios/targets/client/program-checks.ts";
import { type ProgramFailure, seedVariable } from "../../../scenarios/targets/client/program-failure.ts";
import { ProgramTally } from "../../../scenarios/targets/client/program-tally.ts";
import { HostError } from "../../../scenarios/targets/client/run-errors.ts";
import { programFaultKinds } from "../../../scenarios/targets/client/seeds/program-faults.ts";
import type { Failure, TrialRequest, TrialResult } from "../../../scenarios/targets/client/trial.ts";
import type { Users } from "../../../scenarios/targets/client/users.ts";
import { type Judgement, judge, type Problem, testedTooLittle } from "../../../scenarios/verdict/command-verdict.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { causeOf } from "../../../scenarios/verdict/signature/signatures.ts";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import { asOnlyRun } from "../../node/sandbox/run-scope.ts";
import type { Release } from "../../scopes/cluster/clients/simulated-transport.ts";
import { followPromises } from "./client/call-origins.ts";
import { SimulationFailure } from "./errors.ts";
import { describeThrown } from "./failure.ts";
import { compilePackage, UnbuiltPackage } from "./go/packages.ts";
import type { Settings } from "./options.ts";
import { type RealWorld, runReal } from "./real-run.ts";
import type { Trial } from "./run-program.ts";
import { seedsMax } from "./seeds.ts";
import { runSimulated } from "./simulated-run.ts";

/** A run in which the program returned and no check failed. It is unknown if the program never called the store. */
export interface SimulatedRun<Result = unknown> extends RunResult {
  /** The value that the program returned. */
  readonly result: Result;
  /** The faults of the plan that began before the program ended. */
  readonly faults: readonly ProgramFault[];
  /** The findings of the checks of the store that the option `ignore` names. */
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
  readonly realWorld: (settings: Settings) => Promise<RealMembers>;
  /** Returns the requests that create the users. Rejects if their description is wrong. */
  readonly userRequests: (users: Users) => Promise<readonly Request[]>;
  /** Writes the report below `out`. Returns its path and the message of the error. */
  readonly explain: (
    failure: ProgramFailure,
    out: string,
  ) => Promise<{ readonly message: string; readonly report: string | undefined }>;
  /** Returns the command that repeats the failed run. */
  readonly repeatOf: (failure: ProgramFailure) => string;
  /** Writes the report of a run that has passed, and returns its path. */
  readonly writeReport: (
    run: RunResult,
    place: { readonly selection: string; readonly out: string },
  ) => Promise<string>;
  readonly linesOfUntested: (untested: readonly Untested[]) => Promise<readonly string[]>;
}

interface RealMembers {
  readonly world: RealWorld;
  readonly discardLogs: (run: RunResult) => void;
}

interface RunnerOptions<Result> {
  readonly environment: Environment;
  readonly settings: Settings;
  readonly code: Pick<Trial<Result>, "prepare" | "userRequests">;
  readonly real: RealMembers | undefined;
  /** The number of runs that keep their histories. */
  readonly histories: number;
  readonly property: ProgramFailure["property"];
}

const say = (text: string): void => printMasked(`simulate: ${text}`);

export class SimulationRunner<Result> {
  readonly #options: RunnerOptions<Result>;
  readonly #campaign: Campaign<Result>;
  readonly #discard = (run: RunResult): void => this.#options.real?.discardLogs(run);
  readonly #comparison = new CalmComparison(this.#discard);
  /** The runs that the current task has passed. */
  readonly #finished: FinishedRun<Result>[] = [];
  readonly #runs: SimulatedRun<Result>[] = [];
  /** The checks that have given a warning. Each is printed once. */
  readonly #warned = new Set<string | undefined>();
  /** By the history of their run. */
  readonly #requests = new WeakMap<object, TrialRequest>();
  #hasEndedDuringFaults = false;
  #hasClient = false;
  #hasAnnounced = false;

  constructor(options: RunnerOptions<Result>) {
    const { settings } = options;
    this.#options = options;
    this.#campaign = new Campaign({
      settings,
      aims: settings.checks.enforced.length > 0,
      aimsCount: true,
      aimKinds: settings.kinds.length > 0 ? settings.kinds : programFaultKinds,
      isCalmTimed: false,
      shrinking: settings.shrink && settings.isSimulated ? "exact" : "off",
      tally: new ProgramTally(settings.checks),
      describe: describeThrown,
      onRun: (finished) => this.#finished.push(finished),
      discard: this.#discard,
    });
  }

  /** @throws SimulationFailure, or MisuseError also if the verdict is unknown */
  async run(): Promise<SimulatedRuns<Result>> {
    const { signal } = this.#options.settings;
    for (const stage of this.#campaign.stages()) {
      if (stage.goal === "shrinking") this.#announce("is now being shrunk");
      await this.#runStage(stage).catch((error: unknown) => {
        if (stage.goal === "verdict") throw error;
        say(`${stage.goal} ended early: ${messageOf(error)}`);
      });
    }
    const { failure, work } = this.#campaign;
    if (failure !== undefined) this.#announce("its report is now being written");
    const runs = this.#runs;
    const judgement = judge({ runs: failure === undefined ? runs : [...runs, failure.run], ...work });
    const { verdict, untested } = judgement;
    if (failure !== undefined) throw await this.#errorOf(failure);
    signal?.throwIfAborted();
    if (verdict !== "holds") {
      const first = untested.find(({ isRequired, kind }) => isRequired || kind === "doubt");
      const reason = `the verdict is unknown: ${judgement.problems[0]?.text ?? first?.reason}`;
      if (this.#usesOnlyVirtualTime(judgement)) say(`warning: ${reason}`);
      else
        throw new MisuseError(
          masked([reason, ...(await this.#options.environment.linesOfUntested(untested))].join("\n")),
        );
    }
    // Not enumerable, so that the result still equals a plain list of its runs.
    return Object.defineProperty(Object.assign(runs, { untested }), "untested", { enumerable: false });
  }

  /** Prints the failure once. It awaits nothing, because a test runner may end the test or the process at any time. */
  #announce(next: string): void {
    if (this.#hasAnnounced) return;
    this.#hasAnnounced = true;
    const { failure } = this.#campaign;
    assert(failure !== undefined, "only a failure is announced");
    const repeat = this.#options.environment.repeatOf(failure);
    say(`seed ${failure.run.seed} fails, and ${next}: ${failure.text}\nrepeat   ${repeat}`);
  }

  async #runStage({ tasks }: Stage): Promise<void> {
    const { seeds, budgetMs, progress } = this.#options.settings;
    const total = seeds.length === seedsMax ? undefined : seeds.length;
    let passed = 0;
    let startMs: number | undefined;
    for (const task of tasks) {
      if (typeof task === "number") startMs ??= performance.now();
      for (const confirmed of this.#campaign.runsOf(task))
        for (const pending of this.#comparison.confirm(confirmed))
          pending.result = await this.#execute(pending.request);
      for (const finished of this.#finished.splice(0)) await this.#keep(finished);
      if (this.#campaign.isOver) return;
      if (typeof task !== "number" || startMs === undefined) continue;
      const elapsedMs = performance.now() - startMs;
      progress({ seed: task, passed: ++passed, total, elapsedMs });
      if (elapsedMs >= budgetMs) return;
    }
  }

  async #execute(request: TrialRequest & Pick<Trial<Result>, "withPlaces">): Promise<TrialResult<Result>> {
    const { environment, code, real, settings } = this.#options;
    const { limitMs, signal } = settings;
    const { withServices, release } = environment;
    signal?.throwIfAborted();
    const trial = { ...code, ...request, limitMs, signal, withServices };
    const done = await asOnlyRun(() =>
      real === undefined ? runSimulated(trial, release) : runReal(trial, real.world),
    );
    const error = "error" in done.outcome ? done.outcome.error : undefined;
    // A run that has ended before the abort still counts.
    if (error instanceof HostError || (signal?.aborted && error === signal.reason)) throw error;
    this.#requests.set(done.run.history, request);
    if (!(error instanceof UnbuiltPackage)) return done;
    await compilePackage(error.path, signal);
    return this.#execute(request);
  }

  async #keep({ run, outcome, faults, aimed, selection, ...done }: FinishedRun<Result>): Promise<void> {
    const { environment, histories, settings } = this.#options;
    const { reportAll, out, faultsForMs } = settings;
    assert("result" in outcome, "a run without a failure has a result");
    for (const { run: failed, text } of done.warnings) {
      const cause = causeOf(failed);
      if (!this.#warned.has(cause)) say(`warning with ${seedVariable}=${selection}: ${text}`);
      this.#warned.add(cause);
    }
    const report = reportAll ? { report: await environment.writeReport(run, { selection, out }) } : undefined;
    this.#discard(run);
    this.#hasEndedDuringFaults ||= done.endedMs < faultsForMs;
    this.#hasClient ||= done.observation.hasClient;
    const history = this.#runs.length < histories ? run.history : [];
    const warnings = done.warnings.map(({ text }) => text);
    const { lessons } = done.observation;
    const more = { ...(aimed && { situation: aimed }), ...(lessons && { leftOut: lessons.leftOut }), ...report };
    this.#runs.push({ ...run, history, result: outcome.result, faults, warnings, ...more });
  }

  /** Following all promises would slow each run down. So a failure that shrinking has shown to repeat runs once more. */
  async #placesOf({ run, shrinking }: ProgramFailure): Promise<ProgramFailure["places"]> {
    const request = this.#requests.get(run.history);
    if (request === undefined || shrinking !== "done") return undefined;
    const { placeNow, stop } = followPromises();
    let places: CallPlaces | undefined;
    const withPlaces = (history: RunResult["history"]) => {
      const own = new CallPlaces({ history });
      places = own;
      return (recorded: Transport) => own.following(recorded, placeNow);
    };
    const again = await this.#execute({ ...request, withPlaces }).finally(stop);
    return again.run.digest === run.digest ? places?.found : undefined;
  }

  async #errorOf(failure: ProgramFailure & Failure): Promise<SimulationFailure> {
    const { run, faults, cause } = failure;
    const { signal } = this.#options.settings;
    const places = await this.#placesOf(failure).catch((error: unknown) => {
      if (!signal?.aborted) say(`the lines of the calls are not known: ${messageOf(error)}`);
      return undefined;
    });
    const { message, report } = await this.#options.environment.explain(
      { ...failure, places, property: this.#options.property },
      this.#options.settings.out,
    );
    this.#discard(run);
    // After a timeout, a test runner ignores what the test throws.
    if (signal?.aborted) say(message);
    return new SimulationFailure(message, { seed: run.seed, faults, report, cause });
  }

  /** A program that never asks for a client tests no use of the store. It must still outlast its faults. */
  #usesOnlyVirtualTime({ failed, problems }: Judgement): boolean {
    const isHarmless = ({ name }: Problem): boolean => name === "faults" && !this.#hasEndedDuringFaults;
    return !this.#hasClient && failed.every(testedTooLittle) && problems.every(isHarmless);
  }
}
