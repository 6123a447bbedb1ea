/*
 * Counts the results of a campaign, passes the failed ones on, and shows the progress.
 */

import { join } from "node:path";
import type { Budget } from "../../reports/campaign/budget.ts";
import { Progress } from "../../reports/cli/command.ts";
import type { ListedRun } from "../../reports/explain/campaign/causes.ts";
import { RunCounter, type RunTotals } from "../../reports/explain/campaign/totals.ts";
import { jsonOfRun, linesOfRun, linesOfTested } from "../../reports/explain/verdict.ts";
import { summaryOf } from "../../reports/files/run-directory.ts";
import { moveFailureAside, runNameOf } from "../../reports/files/run-path.ts";
import { knownCausesOf, testedTooLittle } from "../../scenarios/findings/judgement.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { FailedRuns, type FailedRunsOptions, type ShrinkLimits } from "./failed-runs.ts";
import { writeRun } from "./write-run-command.ts";

export interface TallyOptions extends Omit<FailedRunsOptions, "progress"> {
  readonly planned: number;
  /** Further passed runs are only counted. */
  readonly listedMax: number;
  readonly json: boolean;
  /** True: a search follows, and goes on after a failure. */
  readonly searchesOn?: boolean;
}

/**
 * A failed run is always reported. A passed run of a search is only counted. A passed run of a small scope that
 * accompanies the planned runs is not even counted, so that `--seeds N` gives N results.
 */
export type RunOrigin = "planned" | "searched" | "accompanying";

export class Tally {
  readonly #options: TallyOptions;
  readonly #counter: RunCounter;
  readonly #progress = new Progress();
  readonly #startedMs = performance.now();
  #events = 0;
  #done = 0;
  #excused = 0;
  #lacking = 0;
  planned: number;
  /** The time and the number of runs at which a search ends. Undefined until it begins. */
  #searchEnd: Budget | undefined;
  readonly #passed: ListedRun[] = [];
  readonly failed: FailedRuns;

  constructor(options: TallyOptions) {
    this.#options = options;
    this.planned = options.planned;
    this.#counter = new RunCounter(options.listedMax);
    this.failed = new FailedRuns({ ...options, progress: this.#progress });
  }

  get runs(): readonly ListedRun[] {
    return [...this.failed.runs, ...this.#passed];
  }

  get unlisted(): readonly RunTotals[] {
    return this.#counter.totals;
  }

  beginSearch({ ms, runs }: Budget): void {
    this.#searchEnd = { ms: performance.now() + ms, runs: this.#done + runs };
  }

  /** @returns whether the run has a new violation. An undecided run ends no search, which may still find one. */
  add(result: RunResult<AnyPlan | undefined>, origin: RunOrigin): boolean {
    const holds = result.verdict === "holds";
    this.#events += result.events ?? 0;
    if (holds && origin === "accompanying") return false;
    this.#done += 1;
    if (origin !== "planned") this.planned += 1;
    const isCounted = holds && origin === "searched";
    if (isCounted) this.#counter.count(result);
    const isExcused = !isCounted && knownCausesOf(this.#report(result).summary) !== undefined;
    if (isExcused) this.#excused += 1;
    this.#showProgress();
    return result.verdict === "violated" && !isExcused;
  }

  #report(run: RunResult<AnyPlan | undefined>): ListedRun {
    const isLast = this.#done >= this.planned && this.#options.searchesOn !== true;
    const listed = this.#list(run, isLast);
    const {
      summary: { causes },
      directory,
    } = listed;
    if (this.#options.json)
      process.stdout.write(`${JSON.stringify(jsonOfRun({ ...run, ...(causes && { causes }) }, directory))}\n`);
    return listed;
  }

  /** A run that tested too little has nothing to shrink. The judgement decides whether other runs replace it. */
  #list(run: RunResult<AnyPlan | undefined>, isLast: boolean): ListedRun {
    if (run.verdict === "holds") return this.#addPassed(run);
    if (!testedTooLittle(run)) return this.failed.add(run, isLast);
    this.#lacking += 1;
    return this.#addPassed(this.planned === 1 ? run : { ...run, plan: undefined });
  }

  #failedText(): string {
    return [
      `${this.failed.runs.length - this.#excused} failed`,
      ...(this.#excused === 0 ? [] : [`${this.#excused} excused`]),
      ...(this.#lacking === 0 ? [] : [`${this.#lacking} tested too little`]),
    ].join(", ");
  }

  /** A passed run has its plan only if it is to be kept. */
  #addPassed(run: RunResult<AnyPlan | undefined>): ListedRun {
    const { plan } = run;
    const directory = plan && join(this.#options.out, runNameOf(run));
    const aside = directory && moveFailureAside(directory, run);
    if (aside !== undefined) this.#progress.print([`moved    the earlier failed run to ${aside}`]);
    if (plan !== undefined && directory !== undefined) writeRun(directory, { ...run, plan });
    if (this.planned === 1 && !this.#options.json) this.#progress.print(linesOfRun(run, directory));
    const listed = { summary: summaryOf(run), directory };
    if (!this.#counter.absorbs(listed.summary)) this.#passed.push(listed);
    return listed;
  }

  #showProgress(): void {
    const rate = this.#done / this.#seconds();
    const end = this.#searchEnd ?? { ms: Infinity, runs: this.planned };
    const leftS = Math.min((end.runs - this.#done) / rate, (end.ms - performance.now()) / 1_000);
    const runs = Number.isFinite(end.runs) ? `${this.#done}/${end.runs}` : this.#done;
    this.#progress.show(
      `${runs} runs, ${rate.toFixed(1)}/s, ${this.#failedText()}, ${Math.max(0, Math.ceil(leftS))} s left`,
    );
  }

  /** Prints the causes of the failures, then the totals. The speed does not include the time for shrinking. */
  async finish(limits: ShrinkLimits, signal: AbortSignal): Promise<void> {
    const seconds = this.#seconds();
    const rate = (this.#done / seconds).toFixed(1);
    const speed = (this.#events / seconds / 1e6).toFixed(2);
    const count = this.#done < this.planned ? `${this.#done} of ${this.planned}` : this.#done;
    const done = signal.aborted ? `interrupted after ${count}` : count;
    await this.failed.explain(limits, signal);
    const tested = this.planned === 1 ? [] : linesOfTested(this.runs.map(({ summary }) => summary));
    this.#progress.print([
      ...tested.map((line) => line.trimStart()),
      `${done} runs, ${this.#failedText()}, in ${seconds.toFixed(1)} s (${rate} runs/s, ${speed} M events/s)`,
    ]);
  }

  #seconds(): number {
    return Math.max((performance.now() - this.#startedMs) / 1_000, 0.001);
  }
}
