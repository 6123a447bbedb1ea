/*
 * Writes what many runs have in common: one page and one JUnit file. All commands that run or merge more than one run
 * use it.
 */

import { existsSync } from "node:fs";
import { join, relative, sep } from "node:path";
import { causesOfCampaign, type JudgedCampaign } from "../explain/campaign/campaign.ts";
import type { ListedRun } from "../explain/campaign/causes.ts";
import { replaceTextFile, requireWritableDirectory } from "../host/output.ts";
import type { PicturedRun } from "../page/diagram/picture.ts";
import { overviewOf } from "../page/overview.ts";
import { picturesMax } from "../page/overview-causes.ts";
import { isReplayable } from "../page/overview-rows.ts";
import { simulatorScript } from "../page/scripts.ts";
import { junitOfCampaign } from "./junit.ts";
import { readRun } from "./read-run.ts";

/**
 * Writes the page and `junit.xml` into the directory `out`.
 *
 * @param page file name of the page
 * @returns path of the page
 */
export function writeCampaign(out: string, campaign: JudgedCampaign, page = "overview.html"): string {
  requireWritableDirectory("--out", out);
  const linkOf = ({ directory }: ListedRun): string | undefined =>
    directory && relative(out, join(directory, "report.html")).split(sep).map(encodeURIComponent).join("/");
  const causes = causesOfCampaign(campaign).map((cause, position) => ({
    ...cause,
    link: linkOf(cause.example),
    pictured: position < picturesMax ? storedRunOf(cause.example) : undefined,
  }));
  const simulator = campaign.runs.some(({ summary }) => isReplayable(summary)) ? simulatorScript() : undefined;
  const path = join(out, page);
  replaceTextFile(path, overviewOf(campaign, { linkOf, causes, simulator, writtenAt: new Date() }));
  replaceTextFile(join(out, "junit.xml"), junitOfCampaign(campaign));
  return path;
}

/** Returns the shrunk run if there is one. The directories of a shard may be missing on the machine that merges. */
function storedRunOf({ summary, directory }: ListedRun): PicturedRun | undefined {
  if (summary.verdict !== "violated" || directory === undefined || !existsSync(join(directory, "verdict.json")))
    return undefined;
  const { run, shrunk } = readRun(directory);
  // The summary has the checks in the order of its cause. Without an explanation, the run was shrunk for another one.
  return (summary.explanation && shrunk) ?? { ...run, checks: summary.checks };
}
