/*
 * The runs of one command with their judgement. All reports about several runs show this value.
 */
import { type Judgement, judge, type Work } from "../../scenarios/findings/judgement.ts";
import { countText } from "../html.ts";
import { type ListedRun, seedsText } from "./causes.ts";
import { type Coverage, missedPoints } from "./coverage.ts";
import type { ExplainedSummary } from "./explanation.ts";
import { groupBy } from "./groups.ts";
import type { RunTotals } from "./totals.ts";

export interface CampaignRuns extends Omit<Work, "runs" | "missedPoints"> {
  readonly runs: readonly ListedRun[];
  readonly unlisted?: readonly RunTotals[];
  readonly coverage?: Coverage;
}

export type JudgedCampaign = CampaignRuns & { readonly judgement: Judgement<ExplainedSummary> };

export function judgeCampaign(campaign: CampaignRuns): JudgedCampaign {
  const runs = campaign.runs.map(({ summary }) => summary);
  const missed = campaign.coverage === undefined ? [] : missedPoints(campaign.coverage);
  return { ...campaign, judgement: judge({ ...campaign, runs, missedPoints: missed }) };
}

/** The listed runs that fail the command. */
export const failedRunsOf = ({ runs, judgement }: JudgedCampaign): ListedRun[] =>
  runs.filter(({ summary }) => summary.verdict !== "holds" && !judgement.excuses.has(summary));

/** The listed runs that do not hold, but let the command pass. */
export const excusedRunsOf = ({ runs, judgement }: JudgedCampaign): ListedRun[] =>
  runs.filter(({ summary }) => judgement.excuses.has(summary));

/** One line for each excuse, with its runs. */
export const linesOfExcuses = (campaign: JudgedCampaign): string[] =>
  groupBy(excusedRunsOf(campaign), ({ summary }) => campaign.judgement.excuses.get(summary)).map(
    ([excuse, runs]) => `excused  ${excuse}: ${seedsText(runs)}`,
  );

/** For example "7 of 10 runs hold, 2 with known causes, 1 unknown". */
export function tallyText({ planned = 0, judgement: { holding, total, failed, excuses } }: JudgedCampaign): string {
  const known = [...excuses.keys()].filter(({ verdict }) => verdict === "violated").length;
  const unknown = excuses.size - known + failed.filter(({ verdict }) => verdict === "unknown").length;
  return [
    `${countText(holding)} of ${countText(Math.max(planned, total))} runs hold`,
    ...(known === 0 ? [] : [`${countText(known)} with known causes`]),
    ...(unknown === 0 ? [] : [`${countText(unknown)} unknown`]),
  ].join(", ");
}
