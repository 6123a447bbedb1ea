/*
 * The runs of one command with their judgement. All reports about several runs show this value.
 */
import { type Judgement, judge, type Work } from "../../../scenarios/findings/judgement.ts";
import { amountText, countText } from "../../html.ts";
import type { ExplainedSummary } from "../explanation.ts";
import { type Cause, causesOf, type ListedRun } from "./causes.ts";
import { type Coverage, missedPoints } from "./coverage.ts";
import type { RunTotals } from "./totals.ts";

export interface CampaignRuns extends Omit<Work, "runs" | "missedPoints" | "points"> {
  readonly runs: readonly ListedRun[];
  readonly unlisted?: readonly RunTotals[];
  readonly coverage?: Coverage;
}

export type JudgedCampaign = CampaignRuns & { readonly judgement: Judgement<ExplainedSummary> };

export function judgeCampaign(campaign: CampaignRuns): JudgedCampaign {
  const runs = campaign.runs.map(({ summary }) => summary);
  const missed = campaign.coverage === undefined ? [] : missedPoints(campaign.coverage);
  const points = campaign.coverage?.tried;
  return { ...campaign, judgement: judge({ ...campaign, runs, points, missedPoints: missed }) };
}

export const causesOfCampaign = ({ runs, judgement }: JudgedCampaign): Cause[] => causesOf(runs, judgement.excuses);

/** The causes that fail the command. */
export const failingCausesOf = (campaign: JudgedCampaign): Cause[] =>
  causesOfCampaign(campaign).filter(({ excuse }) => excuse === undefined);

/** For example "7 of 10 runs hold, 2 with known causes, 1 unknown". */
export function tallyText({
  planned = 0,
  wasInterrupted,
  judgement: { holding, expected, total, failed, excuses },
}: JudgedCampaign): string {
  const known = [...excuses.keys()].filter(({ verdict }) => verdict === "violated").length;
  const unknown = excuses.size - known + failed.filter(({ verdict }) => verdict === "unknown").length;
  if (wasInterrupted && failed.length + excuses.size === 0) return `interrupted after ${amountText(total, "run")}`;
  return [
    `${countText(holding)} of ${countText(Math.max(planned, total))} runs hold`,
    ...(expected === 0 ? [] : [`${countText(expected)} violated as expected`]),
    ...(known === 0 ? [] : [`${countText(known)} with known failures`]),
    ...(unknown === 0 ? [] : [`${countText(unknown)} unknown`]),
    ...(wasInterrupted ? ["interrupted"] : []),
  ].join(", ");
}
