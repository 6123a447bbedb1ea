/*
 * The runs of one command with their judgement. All reports about several runs show this value.
 */

import { failsAsExpected } from "../../../scenarios/check/expected-violation.ts";
import { type Judgement, judge, type Work } from "../../../scenarios/verdict/command-verdict.ts";
import { type Counts, sumCounts } from "../../../scenarios/verdict/tally.ts";
import { amountText, countText } from "../../host/html.ts";
import { type OfScenario, shownCheckName, shownChecksOf } from "../check-names.ts";
import { countOfDoubts } from "../doubt-text.ts";
import { type ExplainedSummary, explanationOf } from "../explanation.ts";
import { type Cause, causesOf, type ListedRun } from "./causes.ts";
import { type Coverage, missedPoints } from "./coverage.ts";
import { heldCountsOf, type RunTotals } from "./totals.ts";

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

/** What the failed runs have shown, such as "lost write". */
export const failureNamesOf = (campaign: JudgedCampaign): string[] => [
  ...new Set(failingCausesOf(campaign).flatMap(({ example }) => explanationOf(example.summary)?.name ?? [])),
];

/** For each scenario that expects a violation: the first listed run that has it. */
export const caughtRunsOf = ({ runs }: CampaignRuns): ListedRun[] =>
  [
    ...Map.groupBy(
      runs.filter(({ summary }) => failsAsExpected(summary)),
      ({ summary }) => summary.scenario,
    ),
  ].map(([, [first]]) => first);

/** Describes such a run. */
export function caughtText(run: ExplainedSummary): string {
  const told = explanationOf(run);
  if (told === undefined) throw new Error("a run with its expected violation has no explanation");
  return `${told.name}, which ${run.scenario} causes on purpose to show that the check ${told.check} can fail`;
}

/**
 * For each check, by its shown name: the runs in which it held with evidence. A check that fails the command is left out.
 * The shards of earlier releases count only their listed runs.
 */
export function heldRunsOf({ runs, unlisted = [], judgement }: JudgedCampaign): Counts {
  const failing = judgement.failed.flatMap(shownChecksOf).filter(({ verdict }) => verdict !== "holds");
  const renamed = (held: Counts, of: OfScenario): Counts =>
    Object.fromEntries(Object.entries(held).map(([name, count]) => [shownCheckName(name, of), count]));
  const names = new Set(failing.map(({ name }) => name));
  const all = sumCounts([
    ...runs.map(({ summary }) => renamed(heldCountsOf(summary), summary)),
    ...unlisted.map((totals) => renamed(totals.held ?? {}, totals)),
  ]);
  return Object.fromEntries(Object.entries(all).filter(([name]) => !names.has(name)));
}

/** For example "7 of 10 runs hold, 2 with known causes, 1 unknown". */
export function tallyText({
  planned = 0,
  wasInterrupted,
  judgement: { holding, expected, total, failed, excuses, untested },
}: JudgedCampaign): string {
  const known = [...excuses.keys()].filter(({ verdict }) => verdict === "violated").length;
  const unknown = excuses.size - known + failed.filter(({ verdict }) => verdict === "unknown").length;
  if (wasInterrupted && failed.length + excuses.size === 0) return `interrupted after ${amountText(total, "run")}`;
  return [
    `${countText(holding)} of ${countText(Math.max(planned, total))} runs hold`,
    ...(expected === 0 ? [] : [`${countText(expected)} violated as expected`]),
    ...(known === 0 ? [] : [`${countText(known)} with known failures`]),
    ...(unknown === 0 ? [] : [`${countText(unknown)} unknown`]),
    ...countOfDoubts({ untested }),
    ...(wasInterrupted ? ["interrupted"] : []),
  ].join(", ");
}
