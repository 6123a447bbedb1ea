/*
 * Runs many simulations on the cores of this machine. Results are reported in the order of the tasks, so the output
 * does not depend on which thread finishes first.
 */
import { setFlagsFromString } from "node:v8";
import { UsageError } from "../../reports/exit-code.ts";
import type { RunResult } from "../../scenarios/run.ts";
import runTask, { type RunTask, type TaskOutcome } from "./worker.ts";

export interface PoolOptions {
  /** Number of threads; 1 runs everything on the current thread. */
  readonly jobs: number;
  readonly onResult: (result: RunResult) => void;
  /** When it is aborted, no task starts, and running tasks are abandoned. */
  readonly signal: AbortSignal;
}

/** Inlining makes V8's optimizing compiler much slower. It pays only after about this many runs on a thread. */
const inliningRunsMin = 30;

/** Resolves when every task has a result, or when the signal ends the work early. */
export async function runTasks(tasks: readonly RunTask[], options: PoolOptions): Promise<void> {
  if (tasks.length < inliningRunsMin * options.jobs) setFlagsFromString("--no-turbo-inlining");
  if (options.jobs === 1 || tasks.length === 1) await runHere(tasks, options);
  else await runOnThreads(tasks, options);
}

async function runHere(tasks: readonly RunTask[], { onResult, signal }: PoolOptions): Promise<void> {
  for (const task of tasks) {
    // Lets the process handle signals between two runs.
    await new Promise((resolve) => setImmediate(resolve));
    if (signal.aborted) return;
    onResult(resultOf(runTask(task)));
  }
}

async function runOnThreads(tasks: readonly RunTask[], { jobs, onResult, signal }: PoolOptions): Promise<void> {
  const { Piscina } = await import("piscina");
  const extension = import.meta.url.endsWith(".ts") ? "ts" : "js";
  const pool = new Piscina<RunTask, TaskOutcome>({
    filename: new URL(`./worker.${extension}`, import.meta.url).href,
    minThreads: jobs,
    maxThreads: jobs,
    ...(extension === "ts" ? { execArgv: ["--import", "tsx"] } : {}),
  });
  const waiting = new Map<number, TaskOutcome>();
  let nextOut = 0;
  let nextIn = 0;
  const runOne = async (): Promise<void> => {
    while (nextIn < tasks.length && !signal.aborted) {
      const position = nextIn++;
      const task = tasks[position];
      if (task === undefined) return;
      waiting.set(position, await pool.run(task, { signal }));
      for (let result = waiting.get(nextOut); result !== undefined; result = waiting.get(nextOut)) {
        waiting.delete(nextOut);
        onResult(resultOf(result));
        nextOut += 1;
      }
    }
  };
  try {
    await Promise.all(Array.from({ length: jobs }, runOne));
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    await pool.destroy();
  }
}

function resultOf(outcome: TaskOutcome): RunResult {
  if ("usageError" in outcome) throw new UsageError(outcome.usageError);
  return outcome;
}
