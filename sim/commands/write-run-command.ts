/*
 * Writes the directory of a simulated run. The simulator keeps the history in memory until the run ends.
 */
import { join } from "node:path";
import { fileNameOf, RunDirectory, runNameOf } from "../../reports/run-directory.ts";
import type { RunResult } from "../../scenarios/run.ts";

export const defaultOut = join("reports", "out");

/** Writes the run below `out` and returns its directory. @param suffix distinguishes it from other runs of the seed */
export function writeRun(result: RunResult, out: string, suffix = ""): string {
  const path = join(out, fileNameOf(`${runNameOf(result)}${suffix}`));
  const directory = RunDirectory.create(path, result.plan);
  directory.writeHistory(result.history);
  directory.writeVerdict(result);
  return path;
}
