/*
 * Calls a function of a store file with a time limit.
 */

import type { Later } from "../../later.ts";
import { type Work, waitFor } from "../../run/work.ts";
import type { Invocation } from "../../workloads/workload.ts";
import type { StoreCall, StoreResult } from "./store-calls.ts";
import { plainError } from "./store-error.ts";
import type { StoreMethod } from "./store-functions.ts";

export interface CallingWorld {
  readonly call: StoreCall;
  readonly later: Later;
  /** Converts a time limit for an idle machine. Absent: the limits are exact. */
  readonly stretch?: (idleMs: number) => number;
}

/** Gives the call up after that time. Its result is then an error with `isLate`. */
export const ask = (
  { call, later }: CallingWorld,
  timeoutMs: number,
  node: number,
  { method, args, refusal }: Invocation<StoreMethod>,
): Work<StoreResult & { readonly isLate?: true }> =>
  waitFor((done) => {
    let isOver = false;
    const cancel = call(method, node, args, (result) => {
      isOver = true;
      const isRefused = refusal !== undefined && "value" in result && result.value === refusal;
      done(isRefused ? { error: plainError(method, `it returned ${JSON.stringify(refusal)}`) } : result);
    });
    later(timeoutMs, () => {
      if (isOver) return;
      cancel();
      done({ error: plainError(method, `it did not return within ${timeoutMs} ms`), isLate: true });
    });
  });
