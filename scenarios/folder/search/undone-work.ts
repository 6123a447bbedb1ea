/*
 * Finds out whether the checks of a folder with services can fail. One run takes from the services all that the drivers
 * have given them. A check that still passes may have nothing to look for, because no request has succeeded. It may also
 * be right, as one that only looks for duplicates is. So the result says it, but the verdict stays.
 */

import type { Plan } from "../../plan/plan.ts";
import type { RunResult } from "../../run.ts";
import { historyCheck } from "../history/history-check.ts";
import { withCommands } from "./plans.ts";

/** A check may wait for the lost data. It counts as failed after this time, plus twice that of the run without faults. */
const waitMs = 10_000;

/** A history needs this run too, because it may lack a last read. */
export function withUndoneWork(plan: Plan, baseline: Pick<RunResult, "history">): Plan {
  const timesMs = baseline.history.flatMap((event) => (event.type === "program" ? event.atMs : []));
  const durationMs = Math.ceil((timesMs.at(-1) ?? 0) - (timesMs[0] ?? 0));
  return withCommands(plan, { destruction: "undone", commandMs: waitMs + 2 * durationMs });
}

/** Whether a command, an assertion or the history has failed. A service that cannot start any more says nothing about the checks. */
export const hasFailedCheck = ({ checks }: Pick<RunResult, "checks">): boolean =>
  checks.some(({ name, verdict }) => name === historyCheck && verdict === "violated") ||
  checks.some(({ violations }) => violations.some(({ rule }) => /^(?:command-|always$|unreachable$)/.test(rule)));
