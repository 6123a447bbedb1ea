/*
 * Counts the results of a campaign, prints the failed ones, writes their run directories, and shows the progress.
 */
import type { CampaignRun } from "../../reports/campaign.ts";
import { Progress } from "../../reports/command.ts";
import { summaryOf } from "../../reports/run-directory.ts";
import { RunCounter, type RunTotals } from "../../reports/shards/totals.ts";
import { jsonOfRun, linesOfRun } from "../../reports/verdict.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { writeRun } from "./write-run-command.ts";

export interface TallyOptions {
  readonly planned: number;
  /** Further passed runs are only counted. */
  readonly listedMax: number;
  readonly out: string;
  readonly json: boolean;
}

export class Tally {
  readonly #options: TallyOptions;
  readonly #counter: RunCounter;
  readonly #progress = new Progress();
  readonly #startedMs = performance.now();
  #events = 0;
  done = 0;
  failed = 0;
  readonly runs: CampaignRun[] = [];

  constructor(options: TallyOptions) {
    this.#options = options;
    this.#counter = new RunCounter(options.listedMax);
  }

  get unlisted(): readonly RunTotals[] {
    return this.#counter.totals;
  }

  add(result: RunResult): void {
    const { planned, out, json } = this.#options;
    this.done += 1;
    this.#events += result.events ?? 0;
    const holds = result.verdict === "holds";
    if (!holds) this.failed += 1;
    const kept = !holds || result.history.length > 0 ? writeRun(result, out) : undefined;
    const summary = summaryOf(result);
    if (!this.#counter.absorbs(summary)) this.runs.push({ summary, directory: kept });
    if (json) process.stdout.write(`${JSON.stringify(jsonOfRun(result, kept))}\n`);
    if (!holds || (planned === 1 && !json)) {
      this.#progress.clear();
      process.stderr.write(`${linesOfRun(result, kept).join("\n")}\n`);
    }
    const rate = this.done / this.#seconds();
    const left = Math.ceil((planned - this.done) / rate);
    this.#progress.show(`${this.done}/${planned} runs, ${rate.toFixed(1)}/s, ${this.failed} failed, ${left} s left`);
  }

  finish(): void {
    this.#progress.clear();
    const { planned } = this.#options;
    const seconds = this.#seconds();
    const rate = (this.done / seconds).toFixed(1);
    const speed = (this.#events / seconds / 1e6).toFixed(2);
    const done = this.done < planned ? `interrupted after ${this.done} of ${planned}` : `${this.done}`;
    process.stderr.write(
      `${done} runs, ${this.failed} failed, in ${seconds.toFixed(1)} s (${rate} runs/s, ${speed} M events/s)\n`,
    );
  }

  #seconds(): number {
    return Math.max((performance.now() - this.#startedMs) / 1_000, 0.001);
  }
}
