/*
 * Counts the results of a campaign, prints the failed ones, writes their run directories, and shows the progress.
 */

import { join } from "node:path";
import { Progress } from "../../reports/cli/command.ts";
import { RunCounter, type RunTotals } from "../../reports/explain/totals.ts";
import { jsonOfRun, linesOfRun } from "../../reports/explain/verdict.ts";
import type { CampaignRun } from "../../reports/files/campaign.ts";
import { runNameOf, summaryOf } from "../../reports/files/run-directory.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import type { RunResult } from "../../scenarios/run.ts";
import type { RunMode } from "../scope.ts";
import { replayLine, writeRun } from "./write-run-command.ts";

export interface TallyOptions {
  readonly planned: number;
  /** Further passed runs are only counted. */
  readonly listedMax: number;
  readonly out: string;
  readonly json: boolean;
  readonly mode: RunMode;
}

/**
 * A failed run is always reported. A passed run of a search is only counted. A passed run of a small scope that
 * accompanies the planned runs is not even counted, so that `--seeds N` gives N results.
 */
type RunOrigin = "planned" | "searched" | "accompanying";

export class Tally {
  readonly #options: TallyOptions;
  readonly #counter: RunCounter;
  readonly #progress = new Progress();
  readonly #startedMs = performance.now();
  #events = 0;
  #done = 0;
  planned: number;
  /** Set while a search runs. */
  searchEndMs: number | undefined;
  failed = 0;
  readonly runs: CampaignRun[] = [];

  constructor(options: TallyOptions) {
    this.#options = options;
    this.planned = options.planned;
    this.#counter = new RunCounter(options.listedMax);
  }

  get unlisted(): readonly RunTotals[] {
    return this.#counter.totals;
  }

  async add(result: RunResult<AnyPlan | undefined>, origin: RunOrigin): Promise<void> {
    const holds = result.verdict === "holds";
    this.#events += result.events ?? 0;
    if (holds && origin === "accompanying") return;
    this.#done += 1;
    if (origin !== "planned") this.planned += 1;
    if (!holds) this.failed += 1;
    if (holds && origin === "searched") this.#counter.count(result);
    else await this.#report(result);
    this.#showProgress();
  }

  async #report(run: RunResult<AnyPlan | undefined>): Promise<void> {
    const { out, json, mode } = this.#options;
    const { plan } = run;
    const directory = plan && join(out, runNameOf(run));
    // The seed does not repeat a plan that was shrunk or varied.
    const needsFile = directory !== undefined && (run.known !== undefined || run.varied === true);
    const result = needsFile ? { ...run, repeat: replayLine(directory, mode) } : run;
    if (result.verdict !== "holds" || (this.planned === 1 && !json)) this.#print(linesOfRun(result, directory));
    if (plan !== undefined && directory !== undefined) this.#print(await writeRun(directory, { ...result, plan }));
    const summary = summaryOf(result);
    if (!this.#counter.absorbs(summary)) this.runs.push({ summary, directory });
    if (json) process.stdout.write(`${JSON.stringify(jsonOfRun(result, directory))}\n`);
  }

  #print(lines: readonly string[]): void {
    this.#progress.clear();
    for (const line of lines) process.stderr.write(`${line}\n`);
  }

  #showProgress(): void {
    const rate = this.#done / this.#seconds();
    const { planned, searchEndMs } = this;
    const leftS = searchEndMs === undefined ? (planned - this.#done) / rate : (searchEndMs - performance.now()) / 1_000;
    const runs = searchEndMs === undefined ? `${this.#done}/${planned}` : this.#done;
    this.#progress.show(`${runs} runs, ${rate.toFixed(1)}/s, ${this.failed} failed, ${Math.ceil(leftS)} s left`);
  }

  finish(wasInterrupted: boolean): void {
    const seconds = this.#seconds();
    const rate = (this.#done / seconds).toFixed(1);
    const speed = (this.#events / seconds / 1e6).toFixed(2);
    const count = this.#done < this.planned ? `${this.#done} of ${this.planned}` : this.#done;
    const done = wasInterrupted ? `interrupted after ${count}` : count;
    this.#print([
      `${done} runs, ${this.failed} failed, in ${seconds.toFixed(1)} s (${rate} runs/s, ${speed} M events/s)`,
    ]);
  }

  #seconds(): number {
    return Math.max((performance.now() - this.#startedMs) / 1_000, 0.001);
  }
}
