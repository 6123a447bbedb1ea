/*
 * `faultline drill` without `--search-s`: runs the given plans, keeps the directory of each, and prints each result.
 */
import { exitCodes } from "../../../reports/exit-code.ts";
import { type JudgedCampaign, judgeCampaign } from "../../../reports/explain/campaign/campaign.ts";
import { type ListedRun, ToldCauses } from "../../../reports/explain/campaign/causes.ts";
import { exitCodeOfJudgement, jsonOfRun, linesOfJudgement, linesOfProblems } from "../../../reports/explain/verdict.ts";
import { writeCampaign } from "../../../reports/files/campaign.ts";
import type { KnownCauses } from "../../../reports/files/known-causes.ts";
import { findingsOf, runCauseOf } from "../../../scenarios/findings/causes.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { RunResult } from "../../../scenarios/run.ts";
import { type DrilledRun, type DrillOptions, drillSideBySide, writing } from "../record/drill-plans.ts";
import { CampaignFiles, type CampaignParts } from "./campaign-files.ts";

interface PlanRuns extends CampaignParts {
  /** The number of plans that start together. The next ones start when all of them have ended. */
  readonly jobs: number;
  readonly json: boolean;
  /** Equal for all shards of one campaign. */
  readonly config: string;
}

/** @returns the exit code for the worst verdict */
export async function runPlans(plans: readonly Plan[], options: DrillOptions, how: PlanRuns): Promise<number> {
  const { out, signal } = options;
  const { jobs, json, shard, config } = how;
  const files = new CampaignFiles(how, out);
  const runs: ListedRun[] = [];
  const told = new ToldCauses();
  const onRun = ({ run, summary, directory }: DrilledRun): void => {
    const causes = files.excused && recordCauses(run, files.excused);
    runs.push({ summary: { ...summary, ...causes }, directory });
    const shown = { ...run, ...causes };
    const text = json ? JSON.stringify(jsonOfRun(shown, directory)) : told.linesOf(shown, directory).join("\n");
    process.stdout.write(`${text}\n`);
  };
  let campaign: JudgedCampaign;
  try {
    for (let first = 0; first < plans.length && !signal.aborted; first += jobs) {
      await drillSideBySide(plans.slice(first, first + jobs), { ...options, onRun });
    }
  } finally {
    campaign = judgeCampaign({ runs, planned: plans.length, wasInterrupted: signal.aborted });
    files.finish(campaign);
    if (plans.length > 1) process.stderr.write(`report   ${writing(out, () => writeCampaign(out, campaign))}\n`);
  }
  if (!signal.aborted) files.writeShard(campaign, config);
  // A shard without any seed has done all that it was asked to do.
  const isIdle = shard !== undefined && plans.length === 0 && !signal.aborted;
  const lines = isIdle
    ? ["no seed belongs to this shard"]
    : (plans.length > 1 ? linesOfJudgement : linesOfProblems)(campaign.judgement);
  for (const line of lines) process.stderr.write(`${line}\n`);
  return isIdle ? exitCodes.passed : exitCodeOfJudgement(campaign.judgement);
}

/** Returns the causes of the run, and adds the new ones to those of `--excuse`. */
function recordCauses(run: RunResult, excused: KnownCauses): Pick<RunResult, "causes"> {
  const findings = findingsOf(run);
  for (const finding of findings) if (excused.nameOf(finding) === undefined) excused.offer(finding, run.plan);
  const causes = findings.map((finding) => runCauseOf(run, finding, excused.nameOf(finding)));
  return causes.length === 0 ? {} : { causes };
}
