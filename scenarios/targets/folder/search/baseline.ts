/*
 * The runs that precede the faults, in both worlds. They find out how the test passes, and whether its checks can fail.
 */

import { destructions, type PlannedCommands } from "../../../plan/folder-plan.ts";
import { commandsIn, type Plan } from "../../../plan/plan.ts";
import { assertionsCheck } from "../../../run/assertions.ts";
import { hasExceededBudget } from "../../../run/budget/excess.ts";
import { testedTooLittle } from "../../../verdict/command-verdict.ts";
import type { RunResult } from "../../../verdict/run-result.ts";
import { causeOf } from "../../../verdict/signature/signatures.ts";
import { isExcepted } from "../except.ts";
import { finalChecksOf, hasOnlySuite, type TestFolder } from "../folder.ts";
import { historyCheck } from "../history/history-check.ts";
import { jobsIn, keepsEnding } from "../run/service-ends.ts";
import { withCommands } from "./plans.ts";

/** What a world returns for a plan. */
export interface BaselineRun {
  readonly result: RunResult<unknown>;
  /** A service has written `antithesis_setup`. */
  readonly reportsSetup: boolean;
}

/** Yields the plans that it needs, and takes their runs. */
export type Preparation<Run, Result> = Generator<Plan, Result, Run>;

/** A plan without faults, and its run. With an obstacle, no fault is worth trying. */
export interface Tried<Run> {
  readonly plan: Plan;
  readonly run: Run;
  readonly obstacle?: string;
}

/** Beyond `startMs`, the services have this time to report their set-up. */
const setupWaitMs = { sim: 120_000, real: 30_000 };
/** A check may wait for lost data. It counts as failed after this time, plus twice that of the run without faults. */
const checkWaitMs = 10_000;

/** One for each command. */
export class Baseline<Run extends BaselineRun> {
  /** What all further plans get. */
  learned: Partial<PlannedCommands> = {};
  readonly #folder: TestFolder;
  readonly #world: "sim" | "real";

  constructor(folder: TestFolder, world: "sim" | "real") {
    this.#folder = folder;
    this.#world = world;
  }

  /** Runs the plan until it passes, or until no way is left. */
  *pass(bare: Plan): Preparation<Run, Tried<Run>> {
    const first = yield* this.#start(bare);
    const jobs = [...new Set([...(this.learned.jobs ?? []), ...jobsIn(first.run.result, this.#folder)])];
    if (jobs.length > 0) this.learned = { ...this.learned, jobs };
    if (passes(first) || first.obstacle !== undefined) return first;
    if (keepsEnding(first.run.result)) return { ...first, obstacle: "the services do not start" };
    const ways = this.#arrangementsAfter(first.run);
    // Real runs differ, so another order must not get the credit for a failure that does not repeat.
    if (ways.length > 0 && this.#world === "real" && passes(yield* this.#try(bare))) {
      const remedy = "use faultline sim with --seeds to repeat such a failure";
      return {
        ...first,
        obstacle: `it failed in one of two runs without any fault (${causeOf(first.run.result)}); ${remedy}`,
      };
    }
    for (const way of ways) {
      for (const changes of way) {
        const tried = yield* this.#try(bare, changes);
        if (!passes(tried)) break;
        if (changes === way.at(-1)) return this.#learn(changes, tried);
      }
    }
    return { ...first, obstacle: "the test does not pass without faults" };
  }

  /**
   * Takes from the services all that the drivers have given them. A check that still passes may be right, as one that only
   * looks for duplicates is, so the result only says it. One baseline whose checks can fail is enough.
   */
  *undoWork({ plan, run }: Tried<Run>): Preparation<Run, void> {
    if (this.learned.hasUnprovenChecks === false || hasOnlySuite(this.#folder)) return;
    const timesMs = run.result.history.flatMap((event) => (event.type === "program" ? event.atMs : []));
    const commandMs = checkWaitMs + 2 * Math.ceil((timesMs.at(-1) ?? 0) - (timesMs[0] ?? 0));
    const undone = yield withCommands(plan, { destruction: "undone", commandMs });
    this.learned = { ...this.learned, hasUnprovenChecks: failedChecksOf(undone).length === 0 };
  }

  /**
   * Destroys the data of a crash test. Returns each arrangement of the checks that gets faults, or none if they cannot fail.
   * No recovery brings destroyed data back. So if a check notices that only on its own copy, an earlier one hides losses.
   *
   * @param destroyedFiles those that the drivers change. A check may repair them only while the other files are intact
   */
  *destroyData(tried: Tried<Run>, destroyedFiles: readonly string[] = []): Preparation<Run, Tried<Run>[]> {
    const { plan } = tried;
    const mayHide = this.mayCopy && commandsIn(plan).sharesFiles;
    let [canFail, hides] = [false, false];
    const partial = mayHide ? [{ destruction: "overwritten", destroyedFiles } as const] : [];
    for (const way of [...destructions.map((destruction) => ({ destruction })), ...partial]) {
      const run = yield withCommands(plan, way);
      canFail ||= run.result.verdict === "violated" || hasExceededBudget(run.result);
      if (canFail && !mayHide) break;
      const onCopies = mayHide ? failedChecksOf(yield withCommands(plan, { ...way, sharesFiles: false })) : [];
      hides ||= onCopies.some((name) => !failedChecksOf(run).includes(name));
    }
    const separate = hides ? [yield* this.#try(plan, { sharesFiles: false })] : [];
    return [...(canFail ? [tried] : []), ...separate.filter(passes)];
  }

  /** The report of the set-up may come from a program that the folder does not name. Only a failure is worth that wait. */
  *#start(bare: Plan): Preparation<Run, Tried<Run>> {
    const { services, startMs, mayReportSetup } = this.#folder;
    if (services.length === 0 || this.learned.setupMs !== undefined) return yield* this.#try(bare);
    const wait = { setupMs: startMs + setupWaitMs[this.#world] };
    const first = yield* this.#try(bare, mayReportSetup ? wait : {});
    const { result, reportsSetup } = first.run;
    if (reportsSetup) return this.#learn(wait, mayReportSetup ? first : yield* this.#try(bare, wait));
    if (hasExceededBudget(result) || keepsEnding(result) || (!mayReportSetup && result.verdict !== "violated"))
      return first;
    const second = yield* this.#try(bare, mayReportSetup ? {} : wait);
    const [prompt, patient] = mayReportSetup ? [second, first] : [first, second];
    if (patient.run.reportsSetup) return this.#learn(wait, patient);
    const obstacle = "the test passes only after a longer wait for its services; raise the setting startMs";
    return passes(patient) && !passes(prompt) ? { ...prompt, obstacle } : prompt;
  }

  /**
   * The other ways to run the checks, if their order can have made that run fail. A way works if the plan passes with each
   * of its changes. No copy brings the data of a service back, so the last way gives each run only one check.
   */
  #arrangementsAfter({ result }: Run): Partial<PlannedCommands>[][] {
    const names = finalChecksOf(this.#folder);
    // An assertion of an SDK does not name its command.
    const others = result.checks.flatMap(({ name, violations }) => (name === assertionsCheck ? [] : violations));
    const mayBeOrder = result.verdict === "violated" && others.every(({ command = "" }) => names.indexOf(command) > 0);
    if (names.length < 2 || !mayBeOrder || this.#folder.checks === "shared") return [];
    const copies = this.mayCopy ? [{ sharesFiles: false }] : [];
    return [copies, names.map((_, soleCheck) => ({ ...copies[0], soleCheck }))];
  }

  /** Whether the folder leaves it open that each check gets its own copy of the files. */
  get mayCopy(): boolean {
    const { services, checks } = this.#folder;
    const isOpen = checks === undefined && !isExcepted(this.#folder, "separateChecks");
    return this.#world === "sim" && services.length === 0 && isOpen && finalChecksOf(this.#folder).length > 1;
  }

  *#try(bare: Plan, changes: Partial<PlannedCommands> = {}): Preparation<Run, Tried<Run>> {
    const plan = withCommands(bare, { ...this.learned, ...changes });
    return { plan, run: yield plan };
  }

  #learn(changes: Partial<PlannedCommands>, tried: Tried<Run>): Tried<Run> {
    this.learned = { ...this.learned, ...changes };
    return tried;
  }
}

/** A run without faults has no evidence, so it cannot hold. */
const passes = ({ run }: Tried<BaselineRun>): boolean => testedTooLittle(run.result);

/** The failed commands, assertions and histories. A service that cannot start any more says nothing about the checks. */
const failedChecksOf = ({ result }: BaselineRun): string[] =>
  result.checks.flatMap(({ name, verdict, violations }) =>
    name === historyCheck && verdict === "violated"
      ? name
      : violations.flatMap(({ command, identity = name }) => command ?? (name === assertionsCheck ? identity : [])),
  );
