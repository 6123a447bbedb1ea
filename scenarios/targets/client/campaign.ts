/*
 * The runs of a program in any world: a calm one, one for each situation that applies, one for each seed, and one for
 * each pair of situations, until one fails. A failed seed is then shrunk. The campaign chooses the runs, and makes none:
 *
 *     for (const { tasks } of campaign.stages())
 *       for (const task of tasks) // several at a time, or until a budget is spent
 *         for (const pending of campaign.runsOf(task)) pending.result = await execute(pending.request);
 */

import type { Work } from "../../verdict/command-verdict.ts";
import type { RunResult } from "../../verdict/run-result.ts";
import { causeOf } from "../../verdict/signature/signatures.ts";
import type { Aim } from "./aim/lessons.ts";
import { nameOfAim, pairsOf } from "./aim/pairs.ts";
import type { ProgramFault } from "./faults.ts";
import { MisuseError, NoCallError, PlanError } from "./misuse.ts";
import {
  type AimedRunName,
  aimedSeed,
  allSituations,
  calmRun,
  type ProgramChecks,
  wantedAims,
} from "./program-checks.ts";
import type { ProgramFailure } from "./program-failure.ts";
import { demandsOf, noDemands, type ProgramTally } from "./program-tally.ts";
import type { Use } from "./rules/activity.ts";
import type { ObserverSettings, Purpose } from "./run-observer.ts";
import type { ProgramFaultKind } from "./seeds/program-faults.ts";
import { type PlanSettings, planOf, selectedFaultsOf, selectionOf } from "./seeds/seed-plans.ts";
import { type Shrinker, shrinkExactly, shrinkQuickly } from "./shrink-failure.ts";
import {
  type ErrorDescription,
  type Failure,
  hasSameCause,
  type JudgedTrial,
  judgeTrial,
  type Runs,
  resultOf,
  type TrialResult,
  unshrunk,
} from "./trial.ts";

export interface CampaignSettings extends PlanSettings {
  readonly seeds: readonly number[];
  /** True: the environment names one run. */
  readonly isRepeat?: true;
  /** That run, if it is not a seed's. */
  readonly aimed?: AimedRunName;
  readonly checks: ProgramChecks;
  readonly observing: ObserverSettings;
}

export interface CampaignOptions<Result> {
  readonly settings: CampaignSettings;
  /** False: only the seeds run, unless the environment names a situation. */
  readonly aims: boolean;
  /** False: the situations follow the seeds, and their runs count only if they fail. */
  readonly aimsCount: boolean;
  /** The kinds of faults that situations may use. */
  readonly aimKinds: readonly ProgramFaultKind[];
  /** The limit for the runs with two situations. Absent: the world offers none. */
  readonly pairsMax?: number;
  /** True: a time ends the calm run, and not the program. A slow start can outlast it. */
  readonly isCalmTimed: boolean;
  readonly shrinking: "exact" | "quick" | "off";
  /** Receives what each run has tested. */
  readonly tally: ProgramTally;
  readonly describe: (error: unknown) => ErrorDescription;
  /** Receives each run of the result but the failed one, and becomes the owner of its logs. */
  readonly onRun: (finished: FinishedRun<Result>) => void;
  /** Receives each failed run but the first, and becomes the owner of its logs. Absent: the first ends the campaign. */
  readonly onFurtherFailure?: (failure: ProgramFailure, isNewCause: boolean) => void;
  /** Receives each other run but the failed one. */
  readonly discard: (run: RunResult) => void;
}

type Trial<Result> = TrialResult<Result> & JudgedTrial;

export interface FinishedRun<Result = unknown> extends TrialResult<Result> {
  readonly aimed: AimedRunName | undefined;
  /** The value of `FAULTLINE_SEED` that repeats it. */
  readonly selection: string;
  /** False: the verdict does not need it, so it may miss its situation. */
  readonly counts: boolean;
  readonly warnings: readonly ProgramFailure[];
}

/** A number is a seed. */
export type Task = number | typeof calmRun | Aim | { readonly shrink: Failure };

export interface Stage {
  /** The verdict is known before "shrinking", so an error in that stage must not change it. */
  readonly goal: "verdict" | "shrinking";
  /** They may overlap. */
  readonly tasks: readonly Task[];
  /** Tells the user why the stage follows. */
  readonly note?: string;
}

const aimedNote =
  "the seeds hold. Runs with aimed faults follow; --jobs shortens them, and --ignore situations omits them";

export class Campaign<Result> {
  /** The first failure that counts. Shrinking replaces it step by step, so a world may stop that at any run. */
  failure: (ProgramFailure & Failure) | undefined;
  /** True: the other tasks of this stage are not needed. */
  isOver = false;
  readonly #options: CampaignOptions<Result>;
  readonly #settings: CampaignSettings;
  /** What the program has used in the seeds, and in the calm run. */
  readonly #uses = new Set<Use>();
  #calmUses: readonly Use[] = [];
  /** The situations that were reached and have held. Only these can show something new in a pair. */
  readonly #held: Aim[] = [];
  readonly #causes = new Set<string | undefined>();
  #hasPassed = false;

  constructor(options: CampaignOptions<Result>) {
    this.#options = options;
    this.#settings = options.settings;
  }

  /** What `judge` needs besides the runs. */
  get work(): Pick<Work, "faultsMade" | "noFaultRemedy" | "untested"> {
    return this.#options.tally.workOf(this.failure === undefined ? demandsOf(this.#settings) : noDemands);
  }

  /** @throws MisuseError if the environment names a situation that does not apply */
  *stages(): Generator<Stage, void, undefined> {
    const { seeds, aimed, isRepeat, checks, selected } = this.#settings;
    const { aimsCount, isCalmTimed, shrinking, pairsMax, tally } = this.#options;
    const aims = this.#options.aims && !isRepeat && !checks.ignored.includes(allSituations);
    if (aimed !== undefined || (aims && aimsCount)) yield* this.#aimedStages(seeds);
    else yield { goal: "verdict", tasks: seeds };
    const missed = [...this.#uses].filter((use) => !this.#calmUses.includes(use));
    if (aims && missed.length > 0 && !this.isOver) {
      const note = `the seeds had ${missed.join(" and ")}, but the baseline run had none; a longer one follows`;
      if (!aimsCount) yield* this.#aimedStages([], aimedNote);
      else if (isCalmTimed) yield* this.#aimedStages([], note);
    }
    if (aims && aimsCount && pairsMax !== undefined && !this.isOver) {
      const pairs = pairsOf(this.#held);
      tally.possiblePairs = pairs.length;
      if (Math.min(pairs.length, pairsMax) > 0) yield { goal: "verdict", tasks: pairs.slice(0, pairsMax) };
    }
    const { failure } = this;
    if (failure === undefined || failure.aimed !== undefined || selected !== undefined) return;
    // Without faults, an exact repeat still shows whether the program keeps state between runs.
    if (shrinking === "exact" || (shrinking === "quick" && failure.faults.length > 0))
      yield { goal: "shrinking", tasks: [{ shrink: failure }] };
  }

  /** @throws MisuseError for a program that cannot be tested */
  runsOf(task: Task): Runs<Result> {
    if (typeof task === "number") return this.#runSeed(task);
    if (task === calmRun) return this.#runCalm();
    return "shrink" in task ? this.#shrink(task.shrink) : this.#runSituation(task);
  }

  /** The calm run, and then the situations that follow from it together with the seeds. */
  *#aimedStages(seeds: readonly number[], note?: string): Generator<Stage, void, undefined> {
    const { checks, aimed } = this.#settings;
    yield { goal: "verdict", tasks: [calmRun], ...(note && { note }) };
    const { lessons, situations } = this.#options.tally;
    const reason = lessons?.leftOut.find(({ situation }) => aimed?.split("+").includes(situation))?.reason;
    if (reason !== undefined) throw new MisuseError(`the situation ${aimed} does not apply: ${reason}`);
    if (lessons === undefined || this.isOver) return;
    const isNew = (aim: Aim): boolean => !situations.some(({ situation }) => situation === aim.situation);
    yield { goal: "verdict", tasks: [...wantedAims(lessons, checks, aimed).filter(isNew), ...seeds] };
  }

  *#runSeed(seed: number): Runs<Result> {
    const trial = yield* this.#run(seed);
    for (const use of trial.observation.uses) this.#uses.add(use);
    yield* this.#finish(trial, undefined);
  }

  *#runCalm(): Runs<Result> {
    const { aimKinds: kinds, tally } = this.#options;
    const calm = yield* this.#run(aimedSeed, [], { type: "calm", kinds, awaits: [...this.#uses] });
    this.#calmUses = calm.observation.uses;
    tally.lessons = calm.failure === undefined ? calm.observation.lessons : undefined;
    yield* this.#finish(calm, calmRun);
  }

  *#runSituation(aim: Aim): Runs<Result> {
    const purpose = { type: "situation", ...aim } as const;
    const isReached = ({ observation: { situation } }: Trial<Result>): boolean =>
      situation !== undefined && situation.miss === undefined;
    let trial = yield* this.#run(aimedSeed, [], purpose);
    // Real timing can make a run miss its situation by chance.
    const hasMissed = trial.failure === undefined && trial.warnings.length === 0 && !isReached(trial);
    if (hasMissed && aim.next === undefined && this.#options.aimsCount && !this.#settings.isSimulated) {
      this.#options.discard(trial.run);
      trial = yield* this.#run(aimedSeed, [], purpose);
    }
    const situation = { situation: nameOfAim(aim), miss: "the program failed first" };
    if (trial.failure !== undefined && !isReached(trial))
      trial = { ...trial, observation: { ...trial.observation, situation } };
    if (trial.failure === undefined && isReached(trial) && aim.next === undefined) this.#held.push(aim);
    yield* this.#finish(trial, situation.situation);
  }

  *#finish({ failure, ...trial }: Trial<Result>, aimed: AimedRunName | undefined): Runs<Result> {
    const { aimsCount, tally, onRun, onFurtherFailure, discard } = this.#options;
    const { run, observation } = trial;
    const counts = aimed === undefined || aimsCount || failure !== undefined || this.#settings.aimed !== undefined;
    const selection = aimed ?? selectionOf(this.#settings, run.seed, undefined);
    tally.add(observation, { counts, run });
    if (failure === undefined) {
      this.#hasPassed = true;
      const warnings = trial.warnings.map((it) => unshrunk(it, selection, aimed));
      return onRun({ ...trial, aimed, selection, counts, warnings });
    }
    const isMisuse = yield* this.#isPlainMisuse(failure);
    if (isMisuse) {
      discard(run);
      throw misuseOf(failure);
    }
    const [found, cause] = [unshrunk(failure, selection, aimed), causeOf(failure.run)];
    if (this.failure === undefined) this.failure = found;
    else if (onFurtherFailure === undefined) discard(run);
    else onFurtherFailure(found, !this.#causes.has(cause));
    this.#causes.add(cause);
    // A program that fails without any fault would fail in each further run too.
    this.isOver ||= onFurtherFailure === undefined || aimed === calmRun;
  }

  /**
   * Whether the error is a mistake in the test, which needs no seed and no report. If only some seeds or some faults lead
   * to it, it may be a bug of the program, for example an error path that opens a real socket.
   */
  *#isPlainMisuse(failure: Failure): Runs<Result, boolean> {
    if (failure.cause instanceof PlanError) return true;
    if (!(failure.cause instanceof MisuseError) || this.#hasPassed) return false;
    if (failure.faults.length === 0) return true;
    return this.#settings.isSimulated && hasSameCause(failure, (yield* this.#run(failure.run.seed, [])).failure);
  }

  *#shrink(first: Failure): Runs<Result> {
    const { discard, shrinking } = this.#options;
    const { seeds } = this.#settings;
    const shrinker: Shrinker<Result> = {
      rerun: (seed, faults) => this.#rerun(first, seed, faults),
      keep: (failure, faultsBefore) => {
        if (this.failure !== undefined && failure !== first) discard(this.failure.run);
        const selection = selectionOf(this.#settings, failure.run.seed, failure.faults);
        this.failure = { ...failure, faultsBefore, shrinking: "done", selection };
      },
    };
    if (shrinking === "quick") return yield* shrinkQuickly(first, shrinker);
    const isRepeatable = yield* shrinkExactly(first, seeds.slice(seeds.indexOf(first.run.seed) + 1), shrinker);
    if (!isRepeatable) this.failure &&= { ...this.failure, shrinking: "unrepeatable" };
  }

  *#rerun(first: Failure, seed: number, faults?: readonly ProgramFault[]): Runs<Result, Failure | undefined> {
    const { run, failure } = yield* this.#run(seed, faults);
    if (hasSameCause(first, failure)) return failure;
    this.#options.discard(run);
    return undefined;
  }

  *#run(
    seed: number,
    faults = selectedFaultsOf(this.#settings, seed),
    purpose: Purpose = { type: "seed" },
  ): Runs<Result, Trial<Result>> {
    const settings = this.#settings;
    const { checks, observing } = settings;
    const awaitsRecovery = purpose.type === "situation" || checks.enforced.length > 0;
    const plan = planOf(settings, seed, faults);
    const done = yield* resultOf<Result>({ plan, faults, purpose, observing, awaitsRecovery });
    const run = { ...done.run, plan: planOf(settings, seed, done.faults) };
    return { ...done, ...judgeTrial({ ...done, run }, checks, this.#options.describe) };
  }
}

/** A Go package makes no call if all its tests are skipped or left out. */
function misuseOf({ run: { untested = [] }, text, cause }: Failure): unknown {
  const omissions = untested.filter(({ kind }) => kind === "test" || kind === "file");
  const lines = omissions.map(({ kind, name, reason }) => `untested ${kind} ${name}: ${reason}`);
  // A file that is left out may have the tests that call the store.
  const lacksFile = omissions.some(({ kind, isRequired }) => kind === "file" && isRequired);
  const Misuse = cause instanceof NoCallError && !lacksFile ? NoCallError : MisuseError;
  return lines.length === 0 ? cause : new Misuse([text, ...lines].join("\n"));
}
