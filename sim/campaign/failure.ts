/*
 * Decides whether two runs fail in the same way.
 */
import type { RunResult } from "../../scenarios/run.ts";

/** The first violated check and its rule, for example `linearizable: real-time`; undefined when none is violated. */
export function failureOf(result: Pick<RunResult, "checks">): string | undefined {
  const check = result.checks.find(({ verdict }) => verdict === "violated");
  return check === undefined ? undefined : `${check.name}: ${check.violations[0]?.rule ?? "violated"}`;
}
