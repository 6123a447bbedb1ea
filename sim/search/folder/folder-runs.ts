/*
 * Makes the runs of both searches of a folder. The runs without faults come first, and list the points.
 */

import { unknownResult } from "../../../scenarios/check/verdict.ts";
import { crashStatesMax } from "../../../scenarios/disk/crash-states.ts";
import { commandsIn, type Plan } from "../../../scenarios/plan/plan.ts";
import { hasExceededBudget } from "../../../scenarios/run/budget/excess.ts";
import { noChange } from "../../../scenarios/targets/folder/copy/old-or-new.ts";
import { comparesFiles, type TestFolder } from "../../../scenarios/targets/folder/folder.ts";
import type { Point } from "../../../scenarios/targets/folder/run/port.ts";
import {
  Baseline,
  type BaselineRun,
  type Preparation,
  type Tried,
} from "../../../scenarios/targets/folder/search/baseline.ts";
import { faultsAt } from "../../../scenarios/targets/folder/search/faults-at.ts";
import { baselinesOf, withCommands } from "../../../scenarios/targets/folder/search/plans.ts";
import {
  differentFirst,
  type Foresight,
  type Inquiry,
  type Survey,
} from "../../../scenarios/targets/folder/search/points.ts";
import { suiteWorkMax, unfitnessOf } from "../../../scenarios/targets/folder/suite/fitness.ts";
import { faultsCheck } from "../../../scenarios/verdict/run-verdict.ts";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import { scenarioScope } from "../../scopes/scopes.ts";
import type { GuestSubject } from "../../targets/subject.ts";
import { subjectOf } from "../../targets/subject-of.ts";
import type { GuestTarget } from "../../world/target.ts";
import type { FinishedTask, Pool } from "../pool.ts";
import type { RunTask } from "../worker.ts";
import { Extent, effortOf } from "./extent.ts";

/** What the search needs of its campaign. */
export interface PointSearchOptions {
  readonly guest: GuestTarget;
  readonly pool: Pick<Pool, "run">;
  /** Each seed gives the programs other random numbers and schedules, and so has its own points. */
  readonly seeds: { readonly from: number; readonly to: number };
  /** `index` counts from 1. */
  readonly shard: { readonly index: number; readonly count: number };
  /** The caller ends the search, so the default extent does not apply. With services, rounds follow the points. */
  readonly hasBudget: boolean;
  /** The default extent does not apply, and no point is left out. */
  readonly isExhaustive: boolean;
  readonly takesShortCuts: boolean;
  /** Whether the time of the search is up. The search must ask, because the caller sees only the reported runs. */
  isOver?(): boolean;
  /** Receives each run without faults, and the reason if no fault follows. With short cuts, no other run may start the drivers. */
  onBaseline?(finished: FinishedTask, obstacle: string | undefined, folder: TestFolder): void;
}

/** A plan that has passed, and the points at which a further fault can hit it. */
export interface Origin {
  readonly plan: Plan;
  /** Those of this shard, in the order of `differentFirst`. */
  readonly points: readonly Point[];
  readonly finished: FinishedTask;
}

/** Yields the runs that count. */
export type Runs<Result = void> = AsyncGenerator<FinishedTask, Result>;

type Prepared = FinishedTask & BaselineRun;

/** The most states of one power loss, unless the search is exhaustive. */
const usualStatesMax = 256;

/** Makes the runs of one command, and counts their effort. */
export class FolderRuns {
  readonly options: PointSearchOptions;
  readonly folder: TestFolder;
  readonly subject: GuestSubject;
  readonly extent: Extent;
  readonly baseline: Baseline<Prepared>;
  /** What the search leaves out. Each later run lists it. */
  readonly untested: Untested[] = [];
  /** The time is up, or the pool makes no more runs, as after Ctrl-C. */
  isAborted = false;
  /** The baselines of services whose checks have not been tried on lost data. */
  readonly #unproven: Tried<Prepared>[] = [];

  /** @param defaultEffort the extent of each seed in a default search */
  constructor(options: PointSearchOptions, folder: TestFolder, defaultEffort: number) {
    const { guest, seeds, hasBudget, isExhaustive } = options;
    this.options = options;
    this.folder = folder;
    this.baseline = new Baseline(folder, "sim");
    this.subject = subjectOf(guest);
    const effortOfSeed = hasBudget || isExhaustive ? Infinity : defaultEffort;
    this.extent = new Extent({ effortOfSeed, seeds: seeds.to - seeds.from + 1 });
  }

  /** Begins a seed with its runs without faults. Returns those in which faults can show something. */
  async *baselines(seed: number): Runs<Origin[]> {
    this.extent.beginSeed();
    const origins: Origin[] = [];
    for (const plan of baselinesOf(this.folder, seed))
      origins.push(...(yield* this.#trial(this.subject.complete(plan))));
    return origins.map((it) => ({ ...it, plan: withCommands(it.plan, this.baseline.learned) }));
  }

  /** Finds out whether the checks of services can fail. The answer enters `baseline.learned`. */
  async proveChecks(): Promise<void> {
    for (const passed of this.#unproven.splice(0)) await this.#prepare(this.baseline.undoWork(passed));
  }

  /** Keeps the order. The pool takes at least eight tasks ahead, so look at the extent between short lists. */
  async *all(tasks: Iterable<RunTask>): Runs {
    let [isListed, open] = [false, 0];
    function* batches() {
      for (const task of tasks) {
        open += 1;
        yield [task];
      }
      isListed = true;
    }
    for await (const finished of this.options.pool.run(batches())) {
      open -= 1;
      this.extent.spend(effortOf(finished));
      this.isAborted ||= this.options.isOver?.() === true;
      const untested = [...(finished.result.untested ?? []), ...this.untested];
      yield { ...finished, result: { ...finished.result, untested } };
    }
    this.isAborted ||= !isListed || open > 0;
  }

  /** The result has its plan and its history. Returns undefined after Ctrl-C. */
  async one(plan: Plan, inquiry?: Inquiry): Promise<FinishedTask | undefined> {
    for await (const finished of this.all([{ ...this.taskOf(plan, inquiry), keep: true }])) return finished;
    return undefined;
  }

  /** Returns one answer for each crash, or undefined after Ctrl-C. */
  async foresee(plan: Plan, crashes: readonly Foresight[]): Promise<Survey["foreseen"]> {
    const statesMax = this.options.isExhaustive ? crashStatesMax : usualStatesMax;
    // The run ends early, so a second one would differ from it.
    const task = { ...this.taskOf(plan, { foresees: { crashes, statesMax } }), verify: false };
    for await (const { feedback } of this.all([task])) return feedback?.survey?.foreseen ?? [];
    return undefined;
  }

  /** The part of these points that this shard tries. */
  ofShard(points: readonly Point[]): Point[] {
    const { index, count } = this.options.shard;
    return points.filter((_, position) => position % count === index - 1);
  }

  taskOf(plan: Plan, inquiry: Inquiry = {}): RunTask {
    const { scenario, seed } = plan;
    // Only a baseline wants that state.
    const programs = inquiry.wantsLastState ? "recorded" : "remembered";
    return { scope: scenarioScope, scenario, seed, variations: [], guest: this.options.guest, plan, inquiry, programs };
  }

  /** Runs the plan without faults. Returns the points of this shard, unless faults could show nothing. */
  async *#trial(bare: Plan): Runs<Origin[]> {
    const { baseline, folder, options } = this;
    const tried = await this.#prepare(baseline.pass(bare));
    if (tried === undefined) return [];
    const { run, obstacle: reason = unfitnessOf(folder, run.feedback?.survey) } = tried;
    options.onBaseline?.(run, reason, folder);
    // The search of services first looks for late steps.
    const isAlone = folder.services.length === 0;
    const isUndecided = folder.copy !== undefined && run.result.verdict === "unknown";
    const obstacle = reason
      ? `no fault was tried${isUndecided ? "" : `, because ${reason}`}`
      : isAlone && this.whyNoFaultAt(pointsOf(run, "drivers"));
    if (obstacle) {
      yield !isAlone && hasExceededBudget(run.result) ? run : undecided(run, obstacle);
      return [];
    }
    const largeBudgets = [...new Set([baseline.learned, run.result.baseline].flatMap((it) => it?.largeBudgets ?? []))];
    if (largeBudgets.length > 0) baseline.learned = { ...baseline.learned, largeBudgets };
    const passed = { run, plan: withCommands(tried.plan, baseline.learned) };
    if (!isAlone) this.#unproven.push(passed);
    const shortCut = options.takesShortCuts && run.feedback?.survey?.lastState;
    const changed = [...new Set(pointsOf(run, "drivers").flatMap(({ paths, subject }) => paths ?? (subject || [])))];
    const ways =
      isAlone && !comparesFiles(folder)
        ? await this.#prepare(baseline.destroyData(passed, changed), shortCut ? { shortCut } : {})
        : [passed];
    // Only a whole run is reported, because a replay repeats it.
    const unfailing = ways?.length === 0 && (await this.one(withCommands(passed.plan, { destruction: "removed" })));
    if (unfailing && unfailing.result.verdict !== "violated") yield unfailing;
    return (ways?.length ? ways : [passed]).map(({ plan, run: finished }) => {
      return { plan, finished, points: this.ofShard(differentFirst(pointsOf(finished, "drivers"))) };
    });
  }

  /** Only the first run tells of the ends of services. @param ofDestruction the inquiry of each run that destroys data */
  async #prepare<Result>(steps: Preparation<Prepared, Result>, ofDestruction?: Inquiry): Promise<Result | undefined> {
    let step = steps.next();
    while (!step.done) {
      const usual: Inquiry = {
        wantsLastState: true,
        ...(this.folder.services.length > 0 && { keepsMessages: true }),
        ...(this.extent.efforts.spent === 0 && { tellsEnds: true }),
        ...(this.folder.isSuite && Number.isFinite(this.extent.left) && { workMax: suiteWorkMax }),
      };
      const finished = await this.one(step.value, commandsIn(step.value).destruction ? ofDestruction : usual);
      if (finished === undefined) return undefined;
      step = steps.next({ ...finished, reportsSetup: finished.feedback?.survey?.reportsSetup === true });
    }
    return step.value;
  }

  /** Returns undefined if faults at these points can show something. */
  whyNoFaultAt(points: readonly Point[]): string | undefined {
    if (points.every(({ call }) => call === "end")) {
      if (this.folder.copy !== undefined) return noChange;
      return this.folder.services.length === 0
        ? "the drivers change no file, so no fault can hit them; let your program keep its files in /data"
        : "no service sends anything or changes a file while the drivers run; let them call a service by its name";
    }
    return points.some((point) => faultsAt(point, this.folder).length > 0)
      ? undefined
      : "except names each possible fault; remove one";
  }
}

/** The points of one phase of a run, in their order. */
export const pointsOf = ({ feedback }: FinishedTask, phase: Point["during"]): Point[] =>
  feedback?.survey?.points.filter(({ during }) => during === phase) ?? [];

/** Adds an unknown check, which neither another run nor an accepted cause can excuse. */
export function undecided(finished: FinishedTask, reason: string): FinishedTask {
  const { result } = finished;
  const checks = [
    ...result.checks.filter(({ lacksEvidence }) => !lacksEvidence),
    unknownResult(faultsCheck, 0, reason),
  ];
  return {
    ...finished,
    result: { ...result, checks, verdict: result.verdict === "violated" ? "violated" : "unknown" },
  };
}
