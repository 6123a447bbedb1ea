/*
 * `faultline drill` without `--search-s`: runs the given plans, keeps the directory of each, and prints each result.
 */
import { exitCodes } from "../../../reports/exit-code.ts";
import { type JudgedCampaign, judgeCampaign } from "../../../reports/explain/campaign/campaign.ts";
import { type ListedRun, ToldCauses } from "../../../reports/explain/campaign/causes.ts";
import { exitCodeOfJudgement, jsonOfRun, linesOfJudgement, linesOfProblems } from "../../../reports/explain/verdict.ts";
import { writeCampaign } from "../../../reports/files/campaign.ts";
import { findingsOf } from "../../../scenarios/findings/causes.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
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
  const { excused } = files;
  const runs: ListedRun[] = [];
  const told = new ToldCauses();
  const onRun = ({ run, summary, directory }: DrilledRun): void => {
    for (const finding of excused ? findingsOf(run) : []) {
      if (excused?.nameOf(finding) === undefined) excused?.offer(finding, run.plan);
    }
    runs.push({ summary, directory });
    const text = json ? JSON.stringify(jsonOfRun(run, directory)) : told.linesOf(run, directory).join("\n");
    process.stdout.write(`${text}\n`);
  };
  let campaign: JudgedCampaign;
  try {
    for (let first = 0; first < plans.length && !signal.aborted; first += jobs) {
      await drillSideBySide(plans.slice(first, first + jobs), { ...options, excused, onRun });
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
