/*
 * Writes the page and the JUnit file of a run again, from the other files of its directory.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ExplainableRun } from "../explain/explanation.ts";
import { simulatorOfPage } from "../page/document.ts";
import { pageOf } from "../page/page.ts";
import { readRun } from "./read-run.ts";
import { RunDirectory } from "./run-directory.ts";

export interface RewrittenReport {
  readonly run: ExplainableRun;
  /** What the directory lacks. If it lacks anything, only the page was written. */
  readonly missing: readonly string[];
}

/**
 * The page keeps its simulator, because that is the code that made the run.
 *
 * @param simulator for a page that has none
 * @throws UsageError if the directory is not that of a run
 */
export function rewriteReport(path: string, simulator: string): RewrittenReport {
  const { run, shrunk, steps, missing } = readRun(path);
  const page = join(path, "report.html");
  const kept = existsSync(page) ? simulatorOfPage(readFileSync(page, "latin1")) : undefined;
  const extras = { shrunk, steps, simulator: kept ?? simulator };
  if (missing.length === 0) return { run: { ...run, ...new RunDirectory(path).writeVerdict(run, extras) }, missing };
  writeFileSync(page, pageOf(run, { ...extras, steps: steps?.trace, missing }));
  return { run, missing };
}
