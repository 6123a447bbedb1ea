/*
 * What a campaign prints: each finding when it appears, and its result. The result ends with the verdict, the causes with
 * their pages, and one line that counts what was not tested. All details come before those lines.
 */

import { join } from "node:path";
import { verdictForCommand } from "../../scenarios/check/expected-violation.ts";
import { testedTooLittle } from "../../scenarios/findings/judgement.ts";
import { isCutOff } from "../../scenarios/findings/untested.ts";
import type { RunCause } from "../../scenarios/run.ts";
import { linesOfAccount } from "../explain/account-text.ts";
import { causesOfCampaign, failingCausesOf, type JudgedCampaign } from "../explain/campaign/campaign.ts";
import { type Cause, type ListedRun, linesOfCause, runsText } from "../explain/campaign/causes.ts";
import { linesOfCoverage } from "../explain/campaign/coverage.ts";
import { countOfDoubts, linesOfDoubts } from "../explain/doubt-text.ts";
import { explanationOf, shortened, storedExplanationOf } from "../explain/explanation.ts";
import { repeatLine } from "../explain/repeat-line.ts";
import { linesOfUntestedCount, linesOfUntestedReasons } from "../explain/untested-text.ts";
import { linesOfHarms, linesOfProblems, linesOfRun, linesOfTested } from "../explain/verdict.ts";
import { amountText, countText, durationText } from "../html.ts";
import { causeAnchor } from "../page/cause-sections.ts";

/** The notice of a failed run, before it is shrunk. @param causes those that no earlier run has shown */
export function linesOfFound({ summary, directory }: ListedRun, causes: readonly RunCause[] = []): string[] {
  return [
    `found    ${explanationOf(summary)?.name ?? "an undecided run"}: ${repeatLine(summary)}`,
    ...causes.map(({ cause }) => `  cause    ${shortened(cause)}`),
    ...(directory === undefined ? [] : [`  page     ${join(directory, "report.html")}`]),
  ];
}

/** The time that the runs took, or for a merge the number of its shards. */
interface Extent {
  readonly runsMs?: number;
  readonly shards?: number;
}

/** The last lines of a campaign. @param ending.notes lines about the files that the command has written */
export function linesOfEnding(
  campaign: JudgedCampaign,
  ending: Extent & { readonly notes: readonly string[] },
): string[] {
  const { runs, coverage, judgement, isSearch = false } = campaign;
  const causes = causesOfCampaign(campaign);
  const [only] = runs;
  const notes = [...linesOfAgreement(campaign), ...ending.notes];
  const isSingle = judgement.total === 1 && !isSearch && ending.shards === undefined;
  // The lines of a single run have the same order.
  if (
    isSingle &&
    only &&
    verdictForCommand(only.summary) === judgement.verdict &&
    causes.length <= 1 &&
    judgement.problems.length === 0
  )
    return [...notes, ...linesOfRun(only.summary, only.directory)];
  const failing = causes.filter(({ excuse }) => excuse === undefined);
  return [
    ...causes.filter((cause) => needsDetails(cause, failing)).flatMap(linesOfCause),
    ...linesOfTested(runs.map(({ summary }) => summary)).map((line) => line.trimStart()),
    ...(coverage === undefined ? [] : linesOfCoverage(coverage)),
    ...linesOfUntestedReasons({ ...judgement, untested: judgement.untested.filter((it) => !isCutOff(it)) }, isSearch),
    // The required entries follow the verdict.
    ...judgement.untested.filter((it) => isCutOff(it) && !it.isRequired).map(({ reason }) => `limit    ${reason}`),
    ...notes,
    ...linesOfAccount(judgement.account),
    ...linesOfDoubts(judgement),
    ...linesOfVerdict(campaign, ending),
  ];
}

/** The result of `--verify`, if the campaign holds. */
function linesOfAgreement({ runs, judgement }: JudgedCampaign): string[] {
  const agrees = ({ summary }: ListedRun): boolean =>
    summary.checks.some(({ name, verdict }) => name === "repeatable" && verdict === "holds");
  if (judgement.verdict !== "holds" || runs.length === 0 || !runs.every(agrees)) return [];
  return [`verified the two runs of ${judgement.total === 1 ? "the" : "each"} plan were equal`];
}

/** The verdict, each cause that fails the command with its page, and the count of what was not tested. */
export function linesOfVerdict(campaign: JudgedCampaign, extent: Extent = {}): string[] {
  const { judgement } = campaign;
  return [
    `${judgement.verdict.padEnd(8)} ${figuresOf(campaign, extent)}`,
    ...linesOfProblems(judgement),
    ...failingCausesOf(campaign).flatMap(linesOfEntry),
    ...linesOfUntestedCount(judgement.untested),
  ];
}

/**
 * An entry without steps of its own is left out if another explains its run, unless it has further signatures, which only
 * its details name. The verdict counts the runs that others have replaced.
 */
function needsDetails({ example: { summary, directory }, excuse, harms }: Cause, failing: readonly Cause[]): boolean {
  if (excuse !== undefined) return !testedTooLittle(summary);
  if (harms.length > 0) return true;
  const explainsRun = ({ example }: Cause): boolean =>
    example.directory === directory && example.summary.explanation !== undefined;
  return storedExplanationOf(summary) !== undefined || directory === undefined || !failing.some(explainsRun);
}

/** For example "12 runs, 3 failed, 1 excused, in 14.0 s (1.17 s for each)". */
function figuresOf({ planned = 0, judgement }: JudgedCampaign, { runsMs, shards }: Extent): string {
  const { total, failed, excuses } = judgement;
  const lacking = [...failed, ...excuses.keys()].filter(testedTooLittle).length;
  const countOf = (runs: Iterable<(typeof failed)[number]>): number =>
    [...runs].filter((it) => !testedTooLittle(it)).length;
  const [failures, excused] = [countOf(failed), countOf(excuses.keys())];
  const runs = total < planned ? `${countText(total)} of ${amountText(planned, "run")}` : amountText(total, "run");
  return [
    shards === undefined ? runs : `${runs} of ${amountText(shards, "shard")}`,
    `${countText(failures)} failed`,
    ...(judgement.expected === 0 ? [] : [`${countText(judgement.expected)} violated as expected`]),
    ...countOfDoubts(judgement),
    ...(excused === 0 ? [] : [`${countText(excused)} excused`]),
    ...(lacking === 0 ? [] : [`${countText(lacking)} tested too little`]),
    // `runsMs` leaves out builds and trials, so it would mislead without a run.
    ...(runsMs === undefined || total === 0
      ? []
      : [`in ${durationText(runsMs)}${total > 1 ? ` (${paceText(runsMs / total)})` : ""}`]),
  ].join(", ");
}

const paceText = (runMs: number): string =>
  runMs < 100 ? `${countText(1_000 / runMs)} each second` : `${durationText(runMs)} for each`;

function linesOfEntry(entry: Cause): string[] {
  const { summary, directory } = entry.example;
  const [cause] = summary.causes ?? [];
  // The top of a page has another cause of the same run.
  const anchor = cause !== undefined && summary.explanation === undefined ? `#${causeAnchor(cause.cause)}` : "";
  return [
    `cause    ${shortened(entry.key.trim())} (${runsText(entry)})`,
    directory === undefined
      ? `  repeat   ${repeatLine(summary)}`
      : `  page     ${join(directory, "report.html")}${anchor}`,
    ...linesOfHarms(entry.sideEffects),
  ];
}
