/*
 * Runs work on this thread, and stops it when the thread has spent a limit of CPU time on it. The `timeout` of node:vm
 * counts real time, so a busy machine or Ctrl-Z would stop correct work, and stopped work cannot go on.
 *
 * Only the inspector lets another thread decide when to stop this one. The work runs inside `Runtime.evaluate`, which
 * catches a termination. If it lasts long, watching-thread.ts interrupts it to call `mustStop`, and then terminates it.
 */
import assert from "node:assert";
import { existsSync, readlinkSync } from "node:fs";
import { url as inspectorUrl, Session } from "node:inspector";
import { createContext } from "node:vm";
import { threadId, Worker } from "node:worker_threads";
import { type WatchedThread, watchThread } from "./watching-thread.ts";

export interface TimeLimits {
  readonly cpuMs: number;
  /** For work that blocks, and so uses no CPU time. The time for which the whole process is stopped does not count. */
  readonly realMs: number;
}

/** The `realMs` of work that cannot block. */
export const noLimitMs = 2 ** 31 - 1;

export class TimeLimitError extends Error {
  /** Such as "10 s of CPU time". */
  readonly limit: string;

  constructor(limitMs: number, clock: "CPU" | "real") {
    const limit = `${Math.floor(limitMs / 1_000)} s of ${clock} time`;
    super(`a step of the simulation has not ended within ${limit}`);
    this.limit = limit;
  }
}

interface Attempt {
  readonly work: () => void;
  readonly limits: TimeLimits;
  beganCpuMs: number;
  state: "new" | "running" | "ended";
  failure?: { readonly thrown: unknown };
  overrun?: TimeLimitError;
  /** With a limit for each step: the number of the present step, and its value at the last look. */
  readonly steps: { readonly now: () => number; last: number } | undefined;
}

// A sandbox replaces these later.
const { nextTick, threadCpuUsage } = process;
const { wait } = Atomics;

/** The CPU time of this thread. */
export function cpuNowMs(): number {
  const { user, system } = threadCpuUsage();
  return (user + system) / 1_000;
}

const ownStatFile = (): string | undefined =>
  existsSync("/proc/thread-self/stat") ? `/proc/${readlinkSync("/proc/thread-self")}/stat` : undefined;

const newCell = (): Int32Array => new Int32Array(new SharedArrayBuffer(4));

/** It starts a thread that lives as long as this one, so create only one. */
export class CpuLimit {
  readonly #session = new Session();
  readonly #context: object;
  readonly #watched: WatchedThread;
  #attempt: Attempt | undefined;

  /** @param usesProc false: behaves as on a system without /proc */
  constructor(usesProc = true) {
    const name = "faultline watchdog";
    // The inspector holds back the promise jobs of the context in which it evaluates, so this one has its own queue.
    this.#context = createContext({}, { name, microtaskMode: "afterEvaluate" });
    Object.assign(this.#context, {
      work: () => this.#work(),
      mustStop: (count: number, realMs: number) => this.#mustStop(count, realMs),
    });
    this.#session.connect();
    this.#watched = {
      threadId,
      contextId: newestContextId(this.#session, name),
      statFile: usesProc ? ownStatFile() : undefined,
      count: newCell(),
      cpuMsMax: newCell(),
      realMsMax: newCell(),
      isStopping: newCell(),
    };
    // The thread gets neither the preloaded modules nor the streams of this one.
    const options = { eval: true, workerData: this.#watched, execArgv: [], env: {}, stdout: true, stderr: true };
    new Worker(`(${watchThread})(require("node:worker_threads").workerData)`, options).unref();
  }

  /**
   * @param now returns another number after each step. The CPU limit then applies to each step, which may get twice as much
   * @throws TimeLimitError, or the error of the work
   */
  run(work: () => void, limits: TimeLimits, now?: () => number): void {
    assert(this.#attempt === undefined, "limits do not nest");
    const { contextId, count, cpuMsMax, realMsMax } = this.#watched;
    const attempt: Attempt = { work, limits, beganCpuMs: cpuNowMs(), state: "new", steps: now && { now, last: -1 } };
    this.#attempt = attempt;
    cpuMsMax[0] = limits.cpuMs;
    realMsMax[0] = limits.realMs;
    Atomics.add(count, 0, 1);
    this.#session.post("Runtime.evaluate", { expression: "work()", contextId });
    this.end();
    if (attempt.overrun !== undefined) throw attempt.overrun;
    assert(attempt.state === "ended", "only a limit terminates work");
    if (attempt.failure !== undefined) throw attempt.failure.thrown;
  }

  /**
   * Limits each step of work that goes on over many turns of the event loop. A step must run inside a promise job, because
   * a termination ends there. Its error is then thrown as an uncaught one.
   *
   * @returns a function that ends the limit
   */
  watch(cpuMs: number, now: () => number): () => void {
    assert(this.#attempt === undefined, "limits do not nest");
    const { count, cpuMsMax, realMsMax } = this.#watched;
    const [limits, steps] = [
      { cpuMs, realMs: noLimitMs },
      { now, last: -1 },
    ];
    this.#attempt = { work: () => undefined, limits, beganCpuMs: 0, state: "running", steps };
    // It looks early, to learn which step is running.
    cpuMsMax[0] = 0;
    realMsMax[0] = limits.realMs;
    Atomics.add(count, 0, 1);
    return () => this.end();
  }

  /** Ends the present limit, if there is one. Call it after node:vm has terminated the work, because `run` then cannot. */
  end(): void {
    const { count } = this.#watched;
    Atomics.add(count, 0, Atomics.load(count, 0) % 2);
    this.#attempt = undefined;
  }

  /** The work has made progress, so its CPU time counts from now. */
  renew(): void {
    if (this.#attempt !== undefined) this.#attempt.beganCpuMs = cpuNowMs();
  }

  #work(): void {
    const attempt = this.#attempt;
    assert(attempt !== undefined, "only `run` evaluates this");
    try {
      attempt.state = "running";
      attempt.work();
    } catch (thrown) {
      attempt.failure = { thrown };
    }
    attempt.state = "ended";
    // A termination that is on its way must arrive here, where the inspector catches it.
    wait(this.#watched.isStopping, 0, 1);
  }

  /** Runs in the middle of any code of this thread. */
  #mustStop(count: number, realMs: number): boolean {
    const attempt = this.#attempt;
    if (attempt?.state !== "running" || attempt.overrun !== undefined || count !== this.#watched.count[0]) return false;
    const { steps } = attempt;
    if (steps !== undefined && steps.last !== steps.now()) {
      steps.last = steps.now();
      this.renew();
    }
    const { limits, beganCpuMs } = attempt;
    if (cpuNowMs() - beganCpuMs >= limits.cpuMs) attempt.overrun = new TimeLimitError(limits.cpuMs, "CPU");
    else if (realMs >= limits.realMs) attempt.overrun = new TimeLimitError(limits.realMs, "real");
    else return false;
    Atomics.store(this.#watched.isStopping, 0, 1);
    // If the work runs promise jobs, V8 ends the termination with them. Node runs the ticks next.
    const { overrun } = attempt;
    nextTick(() => {
      // The later steps have their own limits.
      if (steps !== undefined) delete attempt.overrun;
      if (this.#attempt === attempt) throw overrun;
    });
    return true;
  }
}

let cpuLimit: CpuLimit | undefined;

/** The first call starts a thread, which a client's sandbox refuses. So call it before the sandbox is set up. */
export function startWatchdog(): CpuLimit {
  cpuLimit ??= new CpuLimit();
  return cpuLimit;
}

/** As `CpuLimit.run`. Under a debugger there is no limit, because the work may rest at a breakpoint for any time. */
export const runWithin = (limits: TimeLimits, work: () => void, now?: () => number): void =>
  inspectorUrl() === undefined ? startWatchdog().run(work, limits, now) : work();

/** As `CpuLimit.end`. */
export const endLimit = (): void => cpuLimit?.end();

/** As `CpuLimit.watch`, and without a limit under a debugger. */
export const watchSteps = (cpuMs: number, now: () => number): (() => void) =>
  inspectorUrl() === undefined ? startWatchdog().watch(cpuMs, now) : () => undefined;

function newestContextId(session: Session, name: string): number {
  const ids: number[] = [];
  session.on("Runtime.executionContextCreated", ({ params: { context } }) => {
    if (context.name === name) ids.push(context.id);
  });
  session.post("Runtime.enable");
  session.post("Runtime.disable");
  assert(ids.length > 0, "the inspector lists each context");
  return Math.max(...ids);
}
