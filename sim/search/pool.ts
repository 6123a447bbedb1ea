/*
 * Runs batches of simulations on the cores of this machine. The order in which it requests batches and returns results
 * is fixed. So neither the output nor a guided search depends on the number of threads, or on which one finishes first.
 */

import type { Piscina } from "piscina";
import { UsageError } from "../../reports/host/exit-code.ts";
import { interruptibleSeries } from "../../reports/host/interruptible.ts";
import { knownSecrets } from "../../reports/host/secrets.ts";
import type { AnyPlan, GuestPlan } from "../../scenarios/plan/any-plan.ts";
import { isTimeUp } from "../../scenarios/run/time-up.ts";
import type { RunResult, Trace } from "../../scenarios/verdict/run-result.ts";
import { reapCopiesOf } from "../linux/remembered/copies.ts";
import type { RunMode } from "../scopes/scope.ts";
import { scenarioScope } from "../scopes/scopes.ts";
import { rememberingOn } from "../targets/remembered-runs.ts";
import type { GuestChoice } from "../targets/store/store-guests.ts";
import { stepLimitMsOf } from "./endless-run.ts";
import { SlowRuns } from "./slow-runs.ts";
import { setV8Flags, youngGenerationMb } from "./v8-flags.ts";
import {
  type Batch,
  type BatchOutcome,
  type loadStore,
  type Refusal,
  type RunTask,
  runBatch,
  type TaskOutcome,
  type TraceTask,
} from "./worker.ts";

export interface PoolOptions {
  /** Number of threads; 1 runs short runs on the current thread. */
  readonly jobs: number;
  readonly mode: RunMode;
  /** A run takes seconds. Absent: milliseconds. */
  readonly areRunsLong?: boolean;
  /** When it is aborted, no batch starts, and running batches are abandoned. */
  readonly signal: AbortSignal;
  /** Receives each batch that was running at the time limit, and for how long the pool had waited for it. */
  onCutOff?(tasks: readonly [RunTask, ...RunTask[]], waitedMs: number): void;
}

/** A task with its result and the coverage points that it reached. */
export interface FinishedTask extends TaskOutcome {
  readonly task: RunTask;
}

interface SubmittedBatch {
  readonly tasks: readonly RunTask[];
  /** Sends the batch to a thread. A second call does nothing. */
  start(): void;
  isFinished(): boolean;
  /** An error is thrown here, so abandoned batches report none. Undefined if an abort has ended the batch. */
  outcome(): Promise<BatchOutcome | undefined>;
}

/** Length of the queue. It starts short, so that a search can use its first results, and grows to keep all threads busy. */
const batchesAhead = (finished: number): number => Math.min(8 + (finished >> 2), 512);

/** The threads live until `close`, so that their code stays optimized. */
export class Pool {
  readonly slowRuns = new SlowRuns();
  readonly #options: PoolOptions;
  readonly #unlessInterrupted: ReturnType<typeof interruptibleSeries>;
  readonly #nextRemembering: ReturnType<typeof rememberingOn>;
  #starting: Promise<Piscina<Batch, BatchOutcome>> | undefined;
  #threads: Piscina<Batch, BatchOutcome> | undefined;
  #unfinished = 0;

  constructor(options: PoolOptions) {
    this.#options = options;
    this.#nextRemembering = rememberingOn(options.jobs);
    this.#unlessInterrupted = interruptibleSeries(options.signal);
    setV8Flags();
  }

  /**
   * Yields the runs in the order of the batches. A batch of a small scope ends at its first failed run.
   *
   * @param isOver when it returns true, only the finished batches and the long runs in progress follow. With this
   * parameter, the finished batches also follow after an abort, so the results can have gaps
   */
  async *run(batches: Iterable<readonly RunTask[]>, isOver?: () => boolean): AsyncGenerator<FinishedTask> {
    const { jobs, mode, signal, areRunsLong } = this.#options;
    if (signal.aborted) return;
    if (jobs > 1 || areRunsLong) this.#starting ??= startThreads(this.#options, this.slowRuns);
    this.#threads = await this.#starting;
    const source = batches[Symbol.iterator]();
    let queue: SubmittedBatch[] = [];
    let [takesMore, isAbandoned, waitedMs] = [true, false, 0];
    // One thread stays free while the caller handles a result, so a run that explains this result can start at once.
    const startMore = (): void => {
      if (isAbandoned || signal.aborted) return;
      const open = queue.filter((batch, position) => position === 0 || !batch.isFinished());
      for (const batch of open.slice(0, jobs)) batch.start();
    };
    try {
      for (let finished = 0; !signal.aborted; finished++) {
        if (takesMore && finished > 0 && isOver?.()) {
          takesMore = false;
          // One thread has not taken its next batch yet.
          const running = unfinishedOf(queue).slice(0, areRunsLong ? jobs - 1 : 0);
          queue = queue.filter((batch) => batch.isFinished() || running.includes(batch));
        }
        while (takesMore && queue.length < batchesAhead(finished)) {
          const next = source.next();
          if (next.done === true) break;
          const tasks = next.value;
          queue.push(
            this.#submit({ tasks, mode, stepLimitMs: stepLimitMsOf(tasks) }, areRunsLong ? startMore : undefined),
          );
        }
        if (areRunsLong) startMore();
        const [first] = queue;
        if (first === undefined) return;
        const beganMs = performance.now();
        const outcomes = await first.outcome();
        if (outcomes === undefined) {
          waitedMs = performance.now() - beganMs;
          break;
        }
        yield* finishedTasksOf(first, outcomes);
        queue.shift();
      }
    } finally {
      isAbandoned = true;
    }
    const cutOff = isTimeUp(signal) ? unfinishedOf(queue).slice(0, jobs) : [];
    for (const [position, { tasks }] of cutOff.entries()) {
      const [task, ...others] = tasks;
      if (task !== undefined && !task.isExplained)
        this.#options.onCutOff?.([task, ...others], position === 0 ? waitedMs : 0);
    }
    if (isOver === undefined) return;
    for (const batch of queue) if (batch.isFinished()) yield* finishedTasksOf(batch, (await batch.outcome()) ?? []);
  }

  /** Runs one plan for a Go server, beside those of other callers. Returns undefined after an abort. */
  async runOnGuests(
    plan: GuestPlan,
    how: Pick<RunTask, "isExplained" | "keep" | "programs" | "untilMs" | "verify"> = {},
  ): Promise<RunResult<AnyPlan> | undefined> {
    const { scenario, seed, fileSystem } = plan;
    const guest = { ...plan.target, ...(fileSystem && { fileSystem }) };
    const task = { scope: scenarioScope, scenario, seed, variations: [], guest, plan, ...how };
    for await (const { result } of this.run([[task]])) return { ...result, plan };
    return undefined;
  }

  /** Compiles and evaluates a store file on one of its threads. @throws UsageError */
  async loadStore(
    target: string,
    choice: GuestChoice,
  ): Promise<Exclude<Awaited<ReturnType<typeof loadStore>>, Refusal>> {
    this.#starting ??= startThreads(this.#options, this.slowRuns);
    const threads: Piscina = await this.#starting;
    const loaded: Awaited<ReturnType<typeof loadStore>> = await threads.run(
      { target, choice, secrets: knownSecrets() },
      { name: "loadStore" },
    );
    if ("usageError" in loaded) throw new UsageError(loaded.usageError);
    return loaded;
  }

  /** Its threads have started, and no batch runs or waits. */
  get isIdle(): boolean {
    return this.#threads !== undefined && this.#unfinished === 0 && !this.#options.signal.aborted;
  }

  async close(): Promise<void> {
    const threads = this.#threads;
    this.#threads = undefined;
    if (threads !== undefined) await stopThreads(threads);
  }

  /** @param onEnd absent: the batch starts at once */
  #submit(batch: Batch, onEnd: (() => void) | undefined): SubmittedBatch {
    const [{ signal }, { tasks }, threads] = [this.#options, batch, this.#threads];
    if (threads === undefined) {
      const outcome = async () => this.#unlessInterrupted(() => (signal.aborted ? undefined : runBatch(batch)));
      return { tasks, outcome, start: () => undefined, isFinished: () => false };
    }
    const remembering = tasks[0]?.programs && this.#nextRemembering();
    let isFinished = false;
    let settled: Promise<[PromiseSettledResult<BatchOutcome>]> | undefined;
    const start = () => {
      if (settled !== undefined) return settled;
      this.#unfinished += 1;
      settled = Promise.allSettled([threads.run({ ...batch, remembering })]).finally(() => {
        this.#unfinished -= 1;
        isFinished = !signal.aborted;
        if (this.#threads !== undefined) onEnd?.();
      });
      return settled;
    };
    if (onEnd === undefined) void start();
    const outcome = async (): Promise<BatchOutcome | undefined> => {
      const [result] = await start();
      if (result.status === "fulfilled") return result.value;
      if (signal.aborted) return undefined;
      throw result.reason;
    };
    return { tasks, outcome, start: () => void start(), isFinished: () => isFinished };
  }
}

const unfinishedOf = (queue: readonly SubmittedBatch[]): SubmittedBatch[] => queue.filter((it) => !it.isFinished());

/** @throws UsageError */
function finishedTasksOf({ tasks }: SubmittedBatch, outcomes: BatchOutcome): FinishedTask[] {
  if ("usageError" in outcomes) throw new UsageError(outcomes.usageError);
  return tasks.flatMap((task, position) => {
    const outcome = outcomes[position];
    return outcome === undefined ? [] : { task, ...outcome };
  });
}

/** Makes a trace on a thread, so that this one can show progress. Returns undefined after an abort. @throws UsageError */
export async function traceOnThread(
  task: TraceTask,
  signal: AbortSignal,
  slowRuns: SlowRuns,
): Promise<Trace | undefined> {
  const threads = await startThreads<TraceTask, Trace | Refusal>({ jobs: 1, signal }, slowRuns);
  try {
    signal.throwIfAborted();
    const outcome = await threads.run(task, { name: "runTrace" });
    if ("usageError" in outcome) throw new UsageError(outcome.usageError);
    return outcome;
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  } finally {
    await stopThreads(threads);
  }
}

async function startThreads<Task = Batch, Outcome = BatchOutcome>(
  { jobs, signal, areRunsLong }: Pick<PoolOptions, "jobs" | "signal" | "areRunsLong">,
  slowRuns: SlowRuns,
): Promise<Piscina<Task, Outcome>> {
  const { Piscina } = await import("piscina");
  const extension = import.meta.url.endsWith(".ts") ? "ts" : "js";
  const threads = new Piscina<Task, Outcome>({
    filename: new URL(`./thread.${extension}`, import.meta.url).href,
    minThreads: jobs,
    maxThreads: jobs,
    resourceLimits: { maxYoungGenerationSizeMb: youngGenerationMb },
    // With two, a thread need not wait for the main thread. But it may send its first result only after the second batch.
    concurrentTasksPerWorker: areRunsLong ? 1 : 2,
    // Otherwise a batch that finds all threads busy moves to the end of the queue, and all later results wait for it.
    stricterFIFO: true,
  });
  threads.on("message", slowRuns.note);
  signal.addEventListener("abort", () => void stopThreads(threads));
  return threads;
}

async function stopThreads<Task, Outcome>(threads: Piscina<Task, Outcome>): Promise<void> {
  // The result of an abandoned batch may still arrive. Piscina reports it as an error, which would end the process.
  threads.on("error", (error: Error) => {
    if (!error.message.startsWith("Unexpected message from Worker")) throw error;
  });
  const ids = threads.threads.map(({ threadId }) => threadId);
  await threads.destroy();
  reapCopiesOf(ids);
}
