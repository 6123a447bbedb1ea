/*
 * The simulator as the world of a campaign.
 */

import { join } from "node:path";
import type { Budget } from "../../reports/campaign/budget.ts";
import type { Failure, FailureWork, FinishedRun, World } from "../../reports/campaign/world.ts";
import type { ListedRun } from "../../reports/explain/campaign/causes.ts";
import { rewriteReport } from "../../reports/files/rewrite-report.ts";
import { readShrunk, summaryOf } from "../../reports/files/run-directory.ts";
import { moveFailureAside, runNameOf } from "../../reports/files/run-path.ts";
import type { Progress } from "../../reports/host/command.ts";
import { printNote } from "../../reports/host/print.ts";
import { simulatorScript } from "../../reports/page/scripts.ts";
import { type AnyPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { isTrial } from "../../scenarios/targets/store/trial/trial.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import type { RunMode } from "../scopes/scope.ts";
import type { FailureExchange } from "../search/failure-exchange.ts";
import { Pool } from "../search/pool.ts";
import { drillLineOf, tryAsDrill } from "../search/try-as-drill.ts";
import { scopeOf } from "../targets/scope-of-plan.ts";
import { explainRun, replayLine, shrinkLine, writeRun } from "./write-run-command.ts";

interface WorldOptions {
  readonly out: string;
  readonly mode: RunMode;
  readonly signal: AbortSignal;
  /** Its threads explain a failure while the search goes on. They have compiled the simulator, and know the baseline. */
  readonly searchPool?: Pool;
  /** The threads that shrink failures of a Go server. Absent: 1. */
  readonly shrinkJobs?: number;
  /** The most drills in which each shrunk failure of a Go server is tried. Absent: none. */
  readonly drills?: number;
  /** With `--known`: the directory, and the runs with which each of its failures is shrunk further. */
  readonly known?: { readonly exchange: FailureExchange; readonly runs: number } | undefined;
}

/** Keeps and shrinks simulated runs. `Pool` makes them. */
export class SimulatedWorld implements World {
  readonly repeatsExactly = true;
  readonly shrinkJobs: number;
  readonly #options: WorldOptions;
  readonly #explanations = new WeakMap<AnyPlan, RunResult<AnyPlan>>();
  #pool: Pool | undefined;

  constructor(options: WorldOptions) {
    this.#options = options;
    this.shrinkJobs = options.shrinkJobs ?? 1;
  }

  /** @param isWanted the run gets a directory whatever its verdict is */
  finished(run: RunResult<AnyPlan | undefined>, isWanted = false): FinishedRun {
    return {
      run,
      isWanted: isWanted || (needsFile(run) && !run.varied),
      discard: async (discarded) => summaryOf(discarded),
      keep: async (kept) => {
        const { directory, run: placed } = this.#placed(kept);
        return { summary: writeRun(directory, placed), directory };
      },
    };
  }

  sizeOf(plan: AnyPlan): number {
    return scopeOf(plan).sizeOf(plan);
  }

  /** The bug of a folder with services is in their messages, which only a further run records. */
  async explainAtOnce(failure: Failure, progress: Progress): Promise<ListedRun> {
    const { plan } = failure.run;
    if (!isGuestPlan(plan) || plan.target.kind !== "folder" || plan.members.length === 1) return failure.listed;
    return this.#explain(failure.run, { ms: 0, runs: 0 }, progress, this.#options.searchPool ?? this.pool());
  }

  /** A run on a Go server takes seconds. It gets a thread, so that this one can show progress. */
  shrink({ run }: Failure, budget: Budget, progress: Progress): Promise<ListedRun> {
    return this.#explain(run, budget, progress, isGuestPlan(run.plan) ? this.pool() : undefined);
  }

  async #explain(
    failed: Failure["run"],
    budget: Budget,
    progress: Progress,
    pool: Pool | undefined,
  ): Promise<ListedRun> {
    const { mode, signal, known } = this.#options;
    const { directory, run } = this.#placed(failed);
    const explanations = this.#explanations;
    const summary = await explainRun(directory, run, { mode, budget, progress, signal, pool, explanations });
    const shrunk = known && readShrunk(directory);
    if (shrunk !== undefined) known?.exchange.add(shrunk, run);
    return { summary, directory };
  }

  async afterShrinking(leftMs: number, progress: Progress): Promise<void> {
    const { known, signal } = this.#options;
    await known?.exchange.shrink({ ms: leftMs, runs: known.runs }, { signal, pool: this.pool }, progress);
    await this.close();
  }

  /** Returns the threads for single plans of servers. They live until `close`. */
  readonly pool = (): Pool => {
    const { mode, signal } = this.#options;
    this.#pool ??= new Pool({ jobs: this.shrinkJobs, mode, signal, areRunsLong: true });
    return this.#pool;
  };

  /** Takes over idle threads. New ones would need a second to load and compile the simulator. */
  async adopt(pool: Pool): Promise<void> {
    await this.close();
    this.#pool = pool;
  }

  async close(): Promise<void> {
    await this.#pool?.close();
    this.#pool = undefined;
  }

  commandFor(work: FailureWork, directory: string): string | undefined {
    const { mode, drills = 0 } = this.#options;
    if (work === "drill") return drills > 0 ? drillLineOf(directory) : undefined;
    if (work === "explanation") return replayLine(directory, mode);
    return shrinkLine(directory, mode);
  }

  async confirm(shrunk: ListedRun, progress: Progress): Promise<ListedRun> {
    const { signal, drills: attemptsMax = 0 } = this.#options;
    const { summary, directory: path } = shrunk;
    const drill = path === undefined ? undefined : await tryAsDrill({ path, attemptsMax, progress, signal });
    if (path === undefined || drill === undefined) return shrunk;
    rewriteReport(path, simulatorScript(), { drill });
    return { summary: { ...summary, drill }, directory: path };
  }

  /** Makes room for the directory of the run. */
  #placed(run: RunResult<AnyPlan>): { readonly directory: string; readonly run: RunResult<AnyPlan> } {
    const { out, mode } = this.#options;
    const directory = join(out, runNameOf(run));
    const aside = moveFailureAside(directory, run);
    if (aside !== undefined) printNote(`moved the earlier failed run to ${aside}`);
    return { directory, run: needsFile(run) ? { ...run, repeat: replayLine(directory, mode) } : run };
  }
}

/** No seed repeats such a run. */
const needsFile = (run: RunResult<unknown>): boolean => run.known !== undefined || run.varied === true || isTrial(run);
