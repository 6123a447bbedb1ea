/*
 * Writes the page and the JUnit file of a run again, from the other files of its directory.
 */
import type { ExplainableRun } from "../explain/explanation.ts";
import { RunDirectory, readRunDirectory, readShrunk } from "./run-directory.ts";
import { isStepDirectory, rewriteStepReport } from "./step-directory.ts";

/** @throws UsageError when a file is missing or malformed */
export function rewriteReport(path: string): ExplainableRun {
  const shrunk = readShrunk(path);
  if (isStepDirectory(path)) return rewriteStepReport(path, shrunk);
  const run = readRunDirectory(path);
  return { ...run, ...new RunDirectory(path).writeVerdict(run, shrunk) };
}
