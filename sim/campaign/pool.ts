/*
 * Runs batches of simulations on the cores of this machine. The order in which it requests batches and returns results
 * is fixed. So neither the output nor a guided search depends on the number of threads, or on which one finishes first.
 */

import type { Piscina } from "piscina";
import { UsageError } from "../../reports/exit-code.ts";
import { unlessInterrupted } from "../../reports/interruptible.ts";
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { RunResult } from "../../scenarios/run.ts";
import type { RunMode } from "../scope.ts";
import { scenarioScope } from "../scopes.ts";
import { cpuMsMaxOf } from "./endless-run.ts";
import { setV8Flags, youngGenerationMb } from "./v8-flags.ts";
import { type Batch, type BatchOutcome, type RunTask, runBatch, type TaskOutcome } from "./worker.ts";

export interface PoolOptions {
  /** Number of threads; 1 runs everything on the current thread. */
  readonly jobs: number;
  readonly mode: RunMode;
  /** See {@link setV8Flags}. */
  readonly plannedRuns: number;
  /** When it is aborted, no batch starts, and running batches are abandoned. */
  readonly signal: AbortSignal;
}

/** A task with its result and the coverage points that it reached. */
export interface FinishedTask extends TaskOutcome {
  readonly task: RunTask;
}

/** Length of the queue. It starts short, so that a search can use its first results, and grows to keep all threads busy. */
const batchesAhead = (finished: number): number => Math.min(8 + (finished >> 2), 512);

/** The threads live until `close`, so that their code stays optimized. */
export class Pool {
  readonly #options: PoolOptions;
  #starting: Promise<Piscina<Batch, BatchOutcome>> | undefined;
  #threads: Piscina<Batch, BatchOutcome> | undefined;

  constructor(options: PoolOptions) {
    this.#options = options;
    setV8Flags(options.plannedRuns);
  }

  /** Yields the runs in the order of the batches. A batch of a small scope ends at its first failed run. */
  async *run(batches: Iterable<readonly RunTask[]>): AsyncGenerator<FinishedTask> {
    const { jobs, mode, signal } = this.#options;
    if (jobs > 1) this.#starting ??= startThreads(jobs, signal);
    this.#threads = await this.#starting;
    const source = batches[Symbol.iterator]();
    const queue: { readonly tasks: readonly RunTask[]; readonly outcome: () => Promise<BatchOutcome> }[] = [];
    for (let finished = 0; !signal.aborted; finished++) {
      while (queue.length < batchesAhead(finished)) {
        const next = source.next();
        if (next.done === true) break;
        const tasks = next.value;
        queue.push({ tasks, outcome: this.#submit({ tasks, mode, cpuMsMax: cpuMsMaxOf(tasks, jobs) }) });
      }
      const first = queue.shift();
      if (first === undefined) return;
      const outcomes = await first.outcome();
      if ("usageError" in outcomes) throw new UsageError(outcomes.usageError);
      for (const [position, task] of first.tasks.entries()) {
        const outcome = outcomes[position];
        if (outcome !== undefined) yield { task, ...outcome };
      }
    }
  }

  /** Runs one plan for etcd members, beside those of other callers. Returns undefined after an abort. */
  async runOnEtcd(plan: Plan): Promise<RunResult<AnyPlan> | undefined> {
    const { scenario, seed, builds = [] } = plan;
    for await (const { result } of this.run([
      [{ scope: scenarioScope, scenario, seed, variations: [], builds, plan }],
    ])) {
      return { ...result, plan };
    }
    return undefined;
  }

  async close(): Promise<void> {
    if (this.#threads !== undefined) await stopThreads(this.#threads);
  }

  /** @returns a function that waits for the outcome. An error is thrown there, so abandoned batches report none. */
  #submit(batch: Batch): () => Promise<BatchOutcome> {
    const { signal } = this.#options;
    if (this.#threads === undefined)
      return async () => (await unlessInterrupted(() => (signal.aborted ? [] : runBatch(batch)))) ?? [];
    const settled = Promise.allSettled([this.#threads.run(batch)]);
    return async () => {
      const [outcome] = await settled;
      if (outcome.status === "fulfilled") return outcome.value;
      if (signal.aborted) return [];
      throw outcome.reason;
    };
  }
}

async function startThreads(jobs: number, signal: AbortSignal): Promise<Piscina<Batch, BatchOutcome>> {
  const { Piscina } = await import("piscina");
  const extension = import.meta.url.endsWith(".ts") ? "ts" : "js";
  const threads = new Piscina<Batch, BatchOutcome>({
    filename: new URL(`./thread.${extension}`, import.meta.url).href,
    minThreads: jobs,
    maxThreads: jobs,
    resourceLimits: { maxYoungGenerationSizeMb: youngGenerationMb },
    // A thread starts its second batch without waiting for the main thread.
    concurrentTasksPerWorker: 2,
    // Otherwise a batch that finds all threads busy moves to the end of the queue, and all later results wait for it.
    stricterFIFO: true,
    ...(extension === "ts" ? { execArgv: ["--import", "tsx"] } : {}),
  });
  signal.addEventListener("abort", () => void stopThreads(threads));
  return threads;
}

function stopThreads(threads: Piscina<Batch, BatchOutcome>): Promise<void> {
  // The result of an abandoned batch may still arrive. Piscina reports it as an error, which would end the process.
  threads.on("error", (error: Error) => {
    if (!error.message.startsWith("Unexpected message from Worker")) throw error;
  });
  return threads.destroy();
}
