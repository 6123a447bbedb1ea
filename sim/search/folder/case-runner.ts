/*
 * Judges plans with as few runs as possible. If the state that a plan's faults leave is known, only the checks run on it,
 * and only if they can tell it from the earlier states. A failure is reported from a run of the whole plan.
 */

import { assert } from "../../../core/index.ts";
import type { Violation } from "../../../scenarios/check/verdict.ts";
import { commandsIn, type Plan } from "../../../scenarios/plan/plan.ts";
import { comparesFiles } from "../../../scenarios/targets/folder/folder.ts";
import { isCrash } from "../../../scenarios/targets/folder/point-fault-table.ts";
import { withCommands } from "../../../scenarios/targets/folder/search/plans.ts";
import type { MachineState, Survey } from "../../../scenarios/targets/folder/search/points.ts";
import { causeOf, findingsOf } from "../../../scenarios/verdict/signature/signatures.ts";
import { doubtsIn } from "../../../scenarios/verdict/untested.ts";
import type { FinishedTask } from "../pool.ts";
import type { RunTask } from "../worker.ts";
import { CheckedStates } from "./checked-states.ts";
import { effortOf } from "./extent.ts";
import { type FolderRuns, type Runs, undecided } from "./folder-runs.ts";

/** What a run has shown. */
export interface Outcome {
  readonly holds: boolean;
  /** No command has failed, not even with an excuse. */
  readonly haveAllPassed: boolean;
  readonly survey: Survey | undefined;
  readonly effort: number;
  readonly violations: readonly Violation[];
}

/** A plan to judge. */
export interface Case {
  readonly plan: Plan;
  /** What its faults leave. Absent: the whole plan must run. */
  readonly state?: MachineState | undefined;
  /** Precedes the report of its run. @param hasRun false if the run of another case stands for it */
  onOutcome(outcome: Outcome, hasRun: boolean): void;
}

/** One run, and the cases that wait for it. The first one has caused it. */
interface Trial {
  readonly hasOnlyKills: boolean;
  readonly waiting: Case[];
  outcome?: Outcome;
}

/** One for each seed, because the checks get its random numbers. */
export class CaseRunner {
  readonly #runs: FolderRuns;
  readonly #checked = new Map<string, CheckedStates<Trial>>();
  /** The failures and doubts that a whole run has shown too. */
  readonly #confirmed = new Set<string>();

  constructor(runs: FolderRuns) {
    this.#runs = runs;
  }

  /** Kills must come first, so that a state which needs no power loss is reported without one. */
  async *run(cases: readonly Case[]): Runs {
    const trials: Trial[] = [];
    for await (const finished of this.#runs.all(this.#tasksOf(cases, trials))) {
      const trial = trials.shift();
      const first = trial?.waiting[0];
      assert(trial !== undefined && first !== undefined, "each run has its case");
      const [holds, survey] = [finished.result.verdict === "holds", finished.feedback?.survey];
      const hasNewDoubt = doubtsIn(finished.result).some(({ name }) => !this.#confirmed.has(name));
      const reported =
        (holds && !hasNewDoubt) || first.state === undefined ? [finished] : await this.#confirm(first.plan, finished);
      if (reported === undefined) return;
      const haveAllPassed = Object.values(finished.result.tally?.commands ?? {}).every(({ failed }) => failed === 0);
      const violations = finished.result.checks.flatMap((check) => check.violations);
      const isSettled = reported[0]?.result.verdict === "holds";
      trial.outcome = { holds: holds || isSettled, violations, haveAllPassed, survey, effort: effortOf(finished) };
      if (first.state !== undefined) this.#checkedFor(first.plan).add(first.state, trial, survey?.footprint);
      for (const each of trial.waiting.splice(0)) each.onOutcome(trial.outcome, each === first);
      yield* reported;
      if (this.#runs.isAborted) return;
    }
  }

  /** The pool asks for each task after a fixed number of results, so the choice does not depend on its threads. */
  *#tasksOf(cases: readonly Case[], trials: Trial[]): Generator<RunTask> {
    for (const each of cases) {
      const { plan, state } = each;
      const { pointFaults } = commandsIn(plan);
      const hasOnlyKills = pointFaults.every(({ by }) => by === "kill");
      const known = state && this.#checkedFor(plan).find(state);
      // The same failure after a kill has another signature than after a power loss.
      if (known !== undefined && (known.outcome?.holds || known.hasOnlyKills || !hasOnlyKills)) {
        if (known.outcome === undefined) known.waiting.push(each);
        else each.onOutcome(known.outcome, false);
        continue;
      }
      const trial = { hasOnlyKills, waiting: [each] };
      trials.push(trial);
      if (state === undefined) yield this.#runs.taskOf(plan);
      else {
        this.#checkedFor(plan).add(state, trial);
        // A comparison must know of a disk error, after which a file may vary.
        const kept = comparesFiles(this.#runs.folder) ? pointFaults : pointFaults.filter(isCrash);
        yield this.#runs.taskOf(withCommands(plan, { pointFaults: kept }), { shortCut: state });
      }
    }
  }

  #checkedFor(plan: Plan): CheckedStates<Trial> {
    const key = JSON.stringify(withCommands(plan, { starts: [], pointFaults: [] }));
    const checked = this.#checked.get(key) ?? new CheckedStates();
    this.#checked.set(key, checked);
    return checked;
  }

  /**
   * Returns the run of the whole plan, or none if such a run has shown the same signatures after the same kinds of faults.
   * Returns undefined after Ctrl-C.
   */
  async #confirm(plan: Plan, { result }: FinishedTask): Promise<FinishedTask[] | undefined> {
    const faults = commandsIn(plan).pointFaults.map(({ by, state }) => [by, state?.class]);
    const keysOf = (run: typeof result) =>
      [...findingsOf(run).map(({ cause }) => cause), ...unnamedFilesIn(run)].map((it) => JSON.stringify([it, faults]));
    const keys = result.verdict === "violated" ? keysOf(result) : [];
    if (keys.length > 0 && keys.every((key) => this.#confirmed.has(key))) return [];
    const whole = await this.#runs.one(plan);
    if (whole === undefined) return undefined;
    for (const key of keysOf(whole.result)) this.#confirmed.add(key);
    for (const { name } of doubtsIn(result)) this.#confirmed.add(name);
    if (whole.result.verdict !== "holds" || result.verdict === "holds") return [whole];
    // A state does not show when the command has written a file, so only the whole run can settle a doubt about it.
    if (result.verdict === "unknown" && doubtsIn(result).some(({ suspected }) => suspected)) return [whole];
    const problem = `the checks pass after this fault, but did not on a copy of its files (${causeOf(result)})`;
    return [
      undecided(whole, `${problem}; they may depend on process ids or times; --verify runs each plan as a whole`),
    ];
  }
}

/** Damaged files without an extension can share a signature, but the result lists them by their names. */
const unnamedFilesIn = ({ checks }: FinishedTask["result"]): string[] =>
  checks.flatMap(({ violations }) => violations.flatMap((it) => (it.complaint === "*" && it.files?.[0]) || []));
