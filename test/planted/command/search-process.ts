/*
 * The program that `faultline bugs` bundles with a planted bug. It runs the search of `faultline sim --search-s` on one
 * thread, and shrinks the failure. It knows nothing about the bug.
 */

import type { AnyPlan } from "../../../scenarios/plan/any-plan.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import type { RunMode } from "../../../sim/scopes/scope.ts";
import { GuidedSearch, type SearchOptions } from "../../../sim/search/guided/guided-search.ts";
import { Pool } from "../../../sim/search/pool.ts";
import { shrinkFailure } from "../../../sim/search/shrink-failure.ts";
import type { RunTask } from "../../../sim/search/worker.ts";

/** What `faultline bugs` asks of the program with the planted bug. */
export interface SearchOrder {
  readonly search: SearchOptions;
  readonly mode: RunMode;
  /** The search ends at the limit that it reaches first. */
  readonly wallMs: number;
  readonly cpuMs: number | undefined;
  /** CPU time if `cpuMs` is given. */
  readonly shrinkMs: number;
}

/** Printed as a JSON line about once a second, at the end of the search, and after shrinking. */
export interface SearchStatus {
  readonly runs: number;
  /** Both since the program was loaded. CPU time includes the threads of V8's compiler and garbage collector. */
  readonly wallMs: number;
  readonly cpuMs: number;
  /** CPU time of the shrinking. */
  readonly shrinkCpuMs?: number;
  /** A run that never ended has no plan. */
  readonly failure?: Pick<RunResult<AnyPlan | undefined>, "plan" | "checks"> & { readonly task: RunTask };
}

/** @param argv one argument: a SearchOrder as JSON */
export async function run([text = ""]: readonly string[]): Promise<number> {
  const order: SearchOrder = JSON.parse(text);
  const { mode } = order;
  const elapsed = stopwatch();
  const search = new GuidedSearch(order.search);
  const pool = new Pool({ jobs: 1, mode, signal: new AbortController().signal });
  let status: SearchStatus = { runs: 0, ...elapsed() };
  let printedMs = 0;
  for await (const { task, result, reached } of pool.run(search.batches())) {
    search.learn(task, reached, result.events ?? 0);
    status = { runs: status.runs + 1, ...elapsed() };
    const { verdict, checks, plan } = result;
    if (verdict === "violated") {
      const failure = { task, checks, plan };
      status = { ...status, failure };
      if (plan === undefined) break;
      await print(status);
      const shrinking = stopwatch();
      const mayGoOn = timeLimit(order.shrinkMs, () => shrinking()[order.cpuMs === undefined ? "wallMs" : "cpuMs"]);
      const shrunk = await shrinkFailure({ ...result, plan }, { mode, mayGoOn });
      status = { ...status, shrinkCpuMs: shrinking().cpuMs, failure: { ...failure, plan: shrunk.plan } };
      break;
    }
    if (status.wallMs >= order.wallMs || status.cpuMs >= (order.cpuMs ?? Number.POSITIVE_INFINITY)) break;
    if (status.wallMs - printedMs < 1_000) continue;
    printedMs = status.wallMs;
    await print(status);
  }
  await print(status);
  return 0;
}

/** Waits until the line is written, because the bug may cause an endless loop in the next run. */
const print = (status: SearchStatus): Promise<unknown> =>
  new Promise((resolve) => process.stdout.write(`${JSON.stringify(status)}\n`, resolve));

/** Returns a function that is true until the limit. Reading the CPU time costs as much as a short run, so it is rare. */
function timeLimit(limitMs: number, usedMs: () => number): () => boolean {
  let nextReadMs = 0;
  return () => {
    if (performance.now() < nextReadMs) return true;
    if (usedMs() >= limitMs) return false;
    nextReadMs = performance.now() + 20;
    return true;
  };
}

function stopwatch(): () => Pick<SearchStatus, "wallMs" | "cpuMs"> {
  const startedMs = performance.now();
  const before = process.cpuUsage();
  return () => {
    const { user, system } = process.cpuUsage(before);
    return { wallMs: Math.round(performance.now() - startedMs), cpuMs: Math.round((user + system) / 1_000) };
  };
}
