/*
 * Writes the page and the JUnit file of a run again, from the other files of its directory.
 */

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { unknownResult } from "../../scenarios/check/verdict.ts";
import { verdictOfRun } from "../../scenarios/verdict/run-verdict.ts";
import type { ExplainableRun } from "../explain/explanation.ts";
import { replaceTextFile } from "../host/output.ts";
import { simulatorOfPage } from "../page/document.ts";
import { pageOf } from "../page/page.ts";
import { junitOf } from "./junit.ts";
import { readRun } from "./read-run.ts";
import { explainedSummaryOf, RunDirectory } from "./run-directory.ts";

export interface RewrittenReport {
  readonly run: ExplainableRun;
  /** What the directory lacks. If it lacks anything, the run does not hold, and verdict.json stays as it is. */
  readonly missing: readonly string[];
}

/**
 * The page keeps its simulator, because that is the code that made the run.
 *
 * @param simulator for a page that has none
 * @param added what became known after the run
 * @throws UsageError if the directory is not that of a run
 */
export function rewriteReport(
  path: string,
  simulator: string,
  added: Pick<ExplainableRun, "drill" | "reduced"> = {},
): RewrittenReport {
  const { run: stored, shrunk, steps, missing } = readRun(path);
  const run = { ...stored, ...added };
  const page = join(path, "report.html");
  const kept = existsSync(page) ? simulatorOfPage(readFileSync(page, "latin1")) : undefined;
  const extras = { shrunk, steps, simulator: kept ?? simulator };
  if (missing.length === 0) return { run: { ...run, ...new RunDirectory(path).writeVerdict(run, extras) }, missing };
  const checks = [...run.checks, unknownResult("files", 0, "the directory of the run is incomplete")];
  const incomplete = { ...run, ...verdictOfRun({ checks, history: [], untested: run.untested }) };
  const summary = explainedSummaryOf(incomplete, shrunk);
  replaceTextFile(page, pageOf(incomplete, { ...extras, steps: steps?.trace, missing }));
  replaceTextFile(join(path, "junit.xml"), junitOf([summary]));
  return { run: { ...incomplete, ...summary }, missing };
}
