/*
 * Writes what many runs have in common: one page and one JUnit file. All commands that run or merge more than one run
 * use it.
 */

import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join, relative, sep } from "node:path";
import type { PicturedRun } from "../diagram/picture.ts";
import { causesOf, type ListedRun } from "../explain/causes.ts";
import type { OtherRuns } from "../explain/totals.ts";
import { junitOf } from "../page/junit.ts";
import { overviewOf } from "../page/overview.ts";
import { picturesMax } from "../page/overview-causes.ts";
import { isReplayable } from "../page/overview-rows.ts";
import { simulatorScript } from "../page/scripts.ts";
import { readRun } from "./read-run.ts";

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
  const linkOf = ({ directory }: ListedRun): string | undefined =>
    directory === undefined ? undefined : `${relative(out, directory).split(sep).join("/")}/report.html`;
  const rows = runs.map((run) => ({ summary: run.summary, link: linkOf(run) }));
  const causes = causesOf(runs).map((cause, position) => {
    return {
      ...cause,
      link: linkOf(cause.example),
      pictured: position < picturesMax ? storedRunOf(cause.example) : undefined,
    };
  });
  const simulator = runs.some(({ summary }) => isReplayable(summary)) ? simulatorScript() : undefined;
  const path = join(out, page);
  writeFileSync(path, overviewOf(rows, planned, { ...others, causes, simulator }));
  const summaries = runs.map(({ summary }) => summary);
  writeFileSync(join(out, "junit.xml"), junitOf(summaries, planned, others));
  return path;
}

/** Returns the shrunk run if there is one. The directories of a shard may be missing on the machine that merges. */
function storedRunOf({ summary, directory }: ListedRun): PicturedRun | undefined {
  if (summary.verdict !== "violated" || directory === undefined || !existsSync(join(directory, "verdict.json")))
    return undefined;
  const { run, shrunk } = readRun(directory);
  return shrunk ?? run;
}
