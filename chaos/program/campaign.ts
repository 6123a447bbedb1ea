/*
 * The runs of one `faultline run`: a calm one, one for each situation that applies, and one for each seed, until one
 * fails. A failed seed is repeated with fewer faults for a limited time. Timing is real, so a repeat can pass by chance:
 * the result is a plan that failed, and not the shortest one.
 *
 * Without --checks, only the seeds decide the verdict. They run first. The main situations follow until the first
 * finding, which is a warning.
 */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../core/text.ts";
import { SmallestPlan } from "../../scenarios/findings/smallest-plan.ts";
import type { Aim } from "../../scenarios/program/aim/lessons.ts";
import type { ProgramFault } from "../../scenarios/program/faults.ts";
import { MisuseError } from "../../scenarios/program/misuse.ts";
import {
  type AimedRunName,
  aimedSeed,
  calmRun,
  type ProgramChecks,
  wantedAims,
} from "../../scenarios/program/program-checks.ts";
import type { ProgramFailure } from "../../scenarios/program/program-failure.ts";
import type { ProgramTally } from "../../scenarios/program/program-tally.ts";
import type { Use } from "../../scenarios/program/rules/activity.ts";
import { CommandFailed, HostError } from "../../scenarios/program/run-errors.ts";
import type { Observation, ObserverSettings, Purpose } from "../../scenarios/program/run-observer.ts";
import { type PlanSettings, planOf, selectedFaultsOf, selectionOf } from "../../scenarios/program/seeds/seed-plans.ts";
import { shrinkRealRun } from "../../scenarios/program/shrink-real-run.ts";
import {
  type ErrorDescription,
  type Failure,
  hasSameCause,
  type JudgedTrial,
  judgeTrial,
  unshrunk,
} from "../../scenarios/program/trial.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { ClusterError } from "../cluster/cluster-error.ts";
import type { Job } from "./processes/job.ts";
import { discardLogs } from "./real-world.ts";
import type { PooledRun, RunPool } from "./run-pool.ts";
import { obstacleOf, type TrialRunner } from "./trial-runner.ts";

export interface CampaignOptions {
  readonly job: Job;
  readonly plans: PlanSettings;
  readonly seeds: readonly number[];
  /** False: only the seeds run. A name: only the calm run and that one. */
  readonly aims: boolean | AimedRunName;
  readonly checks: ProgramChecks;
  /** Receives what each run has tested. */
  readonly tally: ProgramTally;
  readonly observing: ObserverSettings;
  readonly runner: TrialRunner;
  readonly pool: RunPool;
  /** No further repeat of a failed seed begins after this time. */
  readonly shrinkMs: number;
  /** Each run gets a directory in this one. */
  readonly scratch: string;
  readonly signal: AbortSignal;
  /** Receives each run but the failed one. The logs of its members are removed afterwards. */
  readonly onRun: (finished: FinishedRun) => void;
  /** Receives sentences about the progress. */
  readonly onNote: (text: string) => void;
  readonly onShrinking: (failure: Failure) => void;
}

export interface FinishedRun {
  readonly run: RunResult;
  readonly aimed: AimedRunName | undefined;
  /** The value of `FAULTLINE_SEED` that repeats it. */
  readonly selection: string;
  /** False: the verdict does not depend on it. */
  readonly counts: boolean;
  readonly warnings: readonly ProgramFailure[];
}

type Trial = JudgedTrial & { readonly observation: Observation };

export class Campaign {
  readonly #options: CampaignOptions;
  #failed: { readonly failure: Failure; readonly aimed: AimedRunName | undefined } | undefined;
  /** What the program has used in the seeds, and in the calm run. */
  readonly #uses = new Set<Use>();
  #calmUses: readonly Use[] = [];
  #hasPassed = false;

  constructor(options: CampaignOptions) {
    this.#options = options;
  }

  /** Returns undefined if no run fails. @throws MisuseError for a command that cannot be tested */
  async run(): Promise<(ProgramFailure & Failure) | undefined> {
    const { plans, shrinkMs } = this.#options;
    await this.#runAll();
    if (this.#failed === undefined) return undefined;
    const { failure: first, aimed } = this.#failed;
    const whole = unshrunk(first, aimed ?? selectionOf(plans, first.run.seed, undefined), aimed);
    if (aimed !== undefined || shrinkMs === 0 || plans.selected !== undefined || first.faults.length === 0)
      return whole;
    const shrunk = await this.#shrink(first);
    if (shrunk === first) return whole;
    const selection = selectionOf(plans, first.run.seed, shrunk.faults);
    return { ...shrunk, faultsBefore: first.faults.length, shrinking: "done", selection };
  }

  async #runAll(): Promise<void> {
    const { aims, seeds, checks, job, pool } = this.#options;
    const seedRuns = seeds.map((seed) => () => this.#runSeed(seed));
    if (typeof aims === "string") return pool.all(await this.#aimedRuns(aims), { mayOverlap: false });
    if (checks.enforced.length > 0) {
      await pool.all([...(aims ? await this.#aimedRuns() : []), ...seedRuns], { mayOverlap: true });
      return aims ? this.#learnAgain() : undefined;
    }
    // A script for an earlier release may share a file that no probe finds, and its exit code must not change.
    await pool.all(seedRuns, { mayOverlap: job.portNames.length > 0 });
    if (aims && this.#uses.size > 0 && this.#failed === undefined) await this.#seekWarnings();
  }

  /** A slow start can outlast the calm run. The verdict must not then leave out situations that apply. */
  async #learnAgain(): Promise<void> {
    const { pool, onNote } = this.#options;
    const missed = [...this.#uses].filter((use) => !this.#calmUses.includes(use));
    if (missed.length === 0 || this.#failed !== undefined) return;
    onNote(`the seeds had ${missed.join(" and ")}, but the calm run had none; a longer one follows`);
    await pool.all(await this.#aimedRuns(), { mayOverlap: true });
  }

  /** The seeds have decided the verdict, so an error of a further run must not change it. */
  async #seekWarnings(): Promise<void> {
    const { pool, onNote } = this.#options;
    onNote("the seeds hold. Runs with aimed faults follow, which can only warn; --ignore situations saves their time");
    try {
      await pool.all(await this.#aimedRuns(), { mayOverlap: true });
    } catch (error) {
      if (!(error instanceof ClusterError || error instanceof HostError)) throw error;
      onNote(`the runs with aimed faults ended early: ${error.message}`);
    }
  }

  async #runSeed(seed: number): Promise<void> {
    const trial = await this.#runTrial(seed, selectedFaultsOf(this.#options.plans, seed), { type: "seed" });
    for (const use of trial.observation.uses) this.#uses.add(use);
    this.#finish(trial, undefined);
  }

  /** Makes the calm run, and returns the runs that follow from it. */
  async #aimedRuns(only?: AimedRunName): Promise<readonly PooledRun[]> {
    const { plans, checks, tally } = this.#options;
    const calm = await this.#runTrial(aimedSeed, [], { type: "calm", kinds: plans.kinds, awaits: [...this.#uses] });
    this.#calmUses = calm.observation.uses;
    this.#finish(calm, calmRun);
    const lessons = calm.failure === undefined ? calm.observation.lessons : undefined;
    tally.lessons = lessons;
    if (lessons === undefined) return [];
    const reason = lessons.leftOut.find(({ situation }) => situation === only)?.reason;
    if (reason !== undefined) throw new MisuseError(`the situation ${only} does not apply: ${reason}`);
    const isNew = (aim: Aim): boolean => !tally.situations.some(({ situation }) => situation === aim.situation);
    return wantedAims(lessons, checks, only)
      .filter(isNew)
      .map((aim) => async () => {
        const run = (): Promise<Trial> => this.#runTrial(aimedSeed, [], { type: "situation", ...aim });
        let trial = await run();
        // Real timing can make a run miss its situation by chance.
        const hasMissed =
          trial.failure === undefined && trial.warnings.length === 0 && trial.observation.situation?.miss !== undefined;
        if (hasMissed && checks.enforced.length > 0) {
          discardLogs(trial.run);
          trial = await run();
        }
        const { observation, failure } = trial;
        const isReached = observation.situation !== undefined && observation.situation.miss === undefined;
        const situation = { situation: aim.situation, miss: "the program failed first" };
        if (failure !== undefined && !isReached) trial = { ...trial, observation: { ...observation, situation } };
        this.#finish(trial, aim.situation);
      });
  }

  #finish({ run, failure, warnings, observation }: Trial, aimed: AimedRunName | undefined): void {
    const { checks, plans, pool, tally, onRun } = this.#options;
    const counts = aimed === undefined || checks.enforced.length > 0;
    tally.add(observation, { counts, run });
    if (failure !== undefined && counts) {
      // After a run has passed, the command line is right. A start that then fails is the program's, and needs a report.
      const isMisuse = failure.cause instanceof MisuseError && !this.#hasPassed;
      if (isMisuse || this.#failed !== undefined) discardLogs(run);
      if (isMisuse) throw new MisuseError([failure.text, ...omissionsOf(run)].join("\n"));
      this.#failed ??= { failure, aimed };
      pool.end();
      return;
    }
    this.#hasPassed ||= failure === undefined;
    const selection = aimed ?? selectionOf(plans, run.seed, undefined);
    const found = failure === undefined ? warnings : [failure];
    const explained = found.map((warning) => unshrunk(warning, selection, aimed));
    onRun({ run, aimed, selection, counts, warnings: explained });
    discardLogs(run);
    if (!counts && (failure !== undefined || warnings.some(({ concern }) => concern !== undefined))) pool.end();
  }

  async #shrink(first: Failure): Promise<Failure> {
    const { onShrinking, onNote, shrinkMs, signal } = this.#options;
    onShrinking(first);
    const endMs = performance.now() + shrinkMs;
    let smallest = first;
    for (const attempt of shrinkRealRun(new SmallestPlan(first.faults))) {
      if (performance.now() >= endMs || signal.aborted) break;
      // After Ctrl-C or an error, the failure that is known by then still gets its report.
      const trial = await this.#runTrial(first.run.seed, attempt.plan, { type: "seed" }, signal).catch(
        (error: unknown) => {
          if (!signal.aborted) onNote(`shrinking ended early: ${messageOf(error)}`);
        },
      );
      if (trial === undefined) break;
      const again = trial.failure;
      if (hasSameCause(first, again)) {
        discardLogs(smallest.run);
        smallest = again;
        attempt.plan = again.faults;
        attempt.fails = true;
      } else discardLogs(trial.run);
    }
    return smallest;
  }

  async #runTrial(
    seed: number,
    faults: readonly ProgramFault[],
    purpose: Purpose,
    signal = AbortSignal.any([this.#options.signal, this.#options.pool.signal]),
  ): Promise<Trial> {
    const { job, plans, checks, observing, runner, scratch, pool } = this.#options;
    const directory = mkdtempSync(join(scratch, "seed-"));
    const awaitsRecovery = purpose.type === "situation" || checks.enforced.length > 0;
    const plan = planOf(plans, seed, faults);
    const request = { job, purpose, observing, awaitsRecovery, probes: pool.needsProbe, faults, directory, plan };
    const result = await runner(request, signal);
    const { shares, ...done } = result;
    const { run } = done;
    pool.learn(shares);
    const obstacle = obstacleOf(result);
    if (signal.aborted || obstacle !== undefined) {
      discardLogs(run);
      throw signal.aborted ? signal.reason : obstacle?.error;
    }
    const judged = judgeTrial({ ...done, run: { ...run, plan: planOf(plans, seed, done.faults) } }, checks, describe);
    return { ...judged, observation: done.observation };
  }
}

/** A Go package makes no call if all its tests are skipped or left out. */
const omissionsOf = ({ untested = [] }: RunResult): string[] =>
  untested.flatMap(({ kind, name, reason }) =>
    kind === "test" || kind === "file" ? `untested ${kind} ${name}: ${reason}` : [],
  );

function describe(error: unknown): ErrorDescription {
  const text = messageOf(error);
  return { rule: "CommandFailed", place: error instanceof CommandFailed ? error.kind : text, text };
}
