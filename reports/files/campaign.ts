/*
 * Writes what many runs have in common: one page and one JUnit file. All commands that run or merge more than one run
 * use it.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import { join, relative, sep } from "node:path";
import type { ListedRun } from "../explain/causes.ts";
import type { OtherRuns } from "../explain/totals.ts";
import { junitOf } from "../page/junit.ts";
import { overviewOf } from "../page/overview.ts";

/**
 * Writes the page and `junit.xml` into the directory `out`.
 *
 * @param options.planned number of runs that were requested; more than `runs` if the campaign ended early
 * @param options.page file name of the page
 * @returns path of the page
 */
export function writeCampaign(
  out: string,
  runs: readonly ListedRun[],
  {
    planned,
    page = "overview.html",
    ...others
  }: OtherRuns & { readonly planned?: number; readonly page?: string } = {},
): string {
  mkdirSync(out, { recursive: true });
  const rows = runs.map(({ summary, directory }) => ({
    summary,
    link: directory === undefined ? undefined : `${relative(out, directory).split(sep).join("/")}/report.html`,
  }));
  const path = join(out, page);
  writeFileSync(path, overviewOf(rows, planned, others));
  const summaries = runs.map(({ summary }) => summary);
  writeFileSync(join(out, "junit.xml"), junitOf(summaries, planned, others));
  return path;
}
