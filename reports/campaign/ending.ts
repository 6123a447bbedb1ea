/*
 * What a campaign prints: one line for each finding when it appears, and its result in the layout of explain/screen.ts.
 */

import { join } from "node:path";
import { verdictForCommand } from "../../scenarios/check/expected-violation.ts";
import { isTrial } from "../../scenarios/targets/store/trial/trial.ts";
import { testedTooLittle } from "../../scenarios/verdict/command-verdict.ts";
import type { RunCause } from "../../scenarios/verdict/run-result.ts";
import { hasOnlyDoubts } from "../../scenarios/verdict/run-verdict.ts";
import { linesOfAccount } from "../explain/account-text.ts";
import {
  caughtRunsOf,
  caughtText,
  causesOfCampaign,
  failingCausesOf,
  failureNamesOf,
  heldRunsOf,
  type JudgedCampaign,
} from "../explain/campaign/campaign.ts";
import { type Cause, type ListedRun, runsText } from "../explain/campaign/causes.ts";
import { linesOfCoverage } from "../explain/campaign/coverage.ts";
import { linesOfCause, linesOfFailingCause } from "../explain/campaign/entry-text.ts";
import { countOfDoubts, linesOfDoubts } from "../explain/doubt-text.ts";
import { hasRecord, linesOfRecord } from "../explain/drill-record.ts";
import { explanationOf, shortened } from "../explain/explanation.ts";
import { linesOfHeld } from "../explain/held-text.ts";
import { linesOfImpacts } from "../explain/impact-table.ts";
import { repeatLine } from "../explain/repeat-line.ts";
import { linesOfRun, linesOfTested, otherMachineText, schedulesText } from "../explain/run-text.ts";
import { details, firstNames, type Line, linesOfScreen, row } from "../explain/screen.ts";
import { linesOfGaps, untoldOf } from "../explain/untested-text.ts";
import { linesOfProblems } from "../explain/verdict.ts";
import { amountText, countText, durationText } from "../host/html.ts";
import { causeAnchor } from "../page/cause-sections.ts";

/** The notice of a failed run, before it is shrunk. @param causes those that no earlier run has shown */
export function linesOfFound({ summary, directory }: ListedRun, causes: readonly RunCause[] = []): Line[] {
  const place = directory === undefined ? repeatLine(summary) : join(directory, "report.html");
  return [
    ...row(
      "found",
      `${explanationOf(summary)?.name ?? (hasOnlyDoubts(summary) ? "a doubt" : "an undecided run")}: ${place}`,
    ),
    ...details(causes.flatMap(({ cause }) => row("cause", shortened(cause)))),
  ];
}

/** What a command knows about its campaign besides the runs. */
export interface Ending {
  /** The time of the whole command, with builds and shrinking. A merge has the number of its shards instead. */
  readonly commandMs?: number;
  readonly shards?: number;
  /** The command's own lines, which precede the verdict. */
  readonly notes?: readonly Line[];
  /** The path of the overview. */
  readonly page?: string | undefined;
  /** The target and the seeds, as the command knows them. A search lists none of its passed runs. */
  readonly subject?: { readonly name: string; readonly seeds: string } | undefined;
  /** An error has ended the command, so it cannot hold. */
  readonly hasError?: boolean;
  /** Returns the command that accepts these signatures, if there is one. */
  readonly acceptOf?: ((causes: readonly RunCause[]) => string | undefined) | undefined;
}

/** The result of a campaign. */
export function linesOfEnding(campaign: JudgedCampaign, ending: Ending): Line[] {
  const { runs, coverage, judgement, isSearch = false } = campaign;
  const { shards, acceptOf, page, hasError, subject, commandMs } = ending;
  const causes = causesOfCampaign(campaign);
  const [only] = runs;
  const notes = [...linesOfAgreement(campaign), ...(ending.notes ?? [])];
  const isSingle = judgement.total === 1 && !isSearch && shards === undefined && judgement.problems.length === 0;
  const verdict = hasError && judgement.verdict === "holds" ? "unknown" : judgement.verdict;
  if (isSingle && only && verdictForCommand(only.summary) === verdict && causes.length <= 1)
    return linesOfRun(only.summary, only.directory, {
      notes,
      commandMs,
      accept: acceptOf?.(only.summary.causes ?? []),
    });
  const failing = causes.filter(({ excuse, example }) => excuse === undefined && !hasOnlyDoubts(example.summary));
  // The verdict counts the runs that others have replaced.
  const excused = causes.filter(({ excuse, example }) => excuse !== undefined && !testedTooLittle(example.summary));
  const untested = untoldOf({ ...judgement, checks: failing.flatMap(({ example }) => example.summary.checks) });
  const summaries = runs.map(({ summary }) => summary);
  const isRecord = hasRecord(summaries);
  return linesOfScreen({
    head: isRecord
      ? linesOfRecord(summaries)
      : runs.length === 0
        ? row("run", subject && `${subject.name}, ${subject.seeds}`)
        : linesOfTested(summaries, (isSearch && subject?.seeds) || seedsTextOf(campaign)),
    failures: failing.map((entry) => [
      ...linesOfFailingCause(entry, failing),
      ...row("accept", acceptOf?.(entry.causes)),
      ...row("report", pageOf(entry)),
    ]),
    summary: [
      ...linesOfEvidence(campaign, isRecord),
      ...(judgement.total === 1 && !isSearch && !isRecord ? linesOfImpacts(...summaries) : []),
      ...details(coverage === undefined ? [] : linesOfCoverage(coverage), judgement.verdict === "violated"),
      ...linesOfGaps({ ...judgement, untested }, campaign),
      ...excused.flatMap(linesOfCause),
      ...linesOfCaught(campaign),
      ...summaries.flatMap((run) =>
        row("tried", run.known !== undefined && run.schedules !== undefined && `${run.known}: ${schedulesText(run)}`),
      ),
      ...summaries.flatMap((run) =>
        row("note", run.recordedOnMachine !== undefined && `${run.known}: ${otherMachineText(run)}`),
      ),
      ...linesOfDoubts(judgement),
      ...notes,
      ...linesOfProblems(judgement),
      ...row("note", verdict !== judgement.verdict && "no run has failed, but the command has ended with an error"),
      ...linesOfOverview(page, failing),
    ],
    page: undefined,
    verdict,
    figures: figuresOf(campaign, ending),
  });
}

/** The result of `faultline run`. It has explained each failure when it occurred, so this only lists their pages. */
export function linesOfProgramEnding(campaign: JudgedCampaign, { notes = [], page }: Ending): Line[] {
  const { judgement } = campaign;
  const failing = failingCausesOf(campaign);
  const listed = failing.flatMap((entry) => [
    ...row("cause", `${shortened(entry.key.trim())} (${runsText(entry)})`),
    ...(pageOf(entry) ? row("report", pageOf(entry)) : row("repeat", repeatLine(entry.example.summary))),
  ]);
  return linesOfScreen({
    head: [],
    failures: [],
    summary: [
      ...linesOfEvidence(campaign),
      ...linesOfGaps(judgement, { wantsEachFault: true }),
      ...details(listed, failing.length === 1 && page === undefined),
      ...linesOfDoubts(judgement),
      ...notes,
      ...linesOfProblems(judgement),
      ...linesOfOverview(page, failing),
    ],
    page: undefined,
    verdict: judgement.verdict,
    figures: figuresOf(campaign, {}),
  });
}

/** A single failure has named its own page, which is the one to open. */
const linesOfOverview = (page: string | undefined, [first, second]: readonly Cause[]): readonly Line[] =>
  details(row("report", page), first?.example.directory !== undefined && second === undefined);

function linesOfEvidence(campaign: JudgedCampaign, isRecord = false): Line[] {
  const { account, verdict } = campaign.judgement;
  return [
    ...details(linesOfHeld(heldRunsOf(campaign)), verdict === "violated" && !isRecord),
    ...linesOfAccount(account, verdict),
  ];
}

const linesOfCaught = (campaign: JudgedCampaign): Line[] =>
  caughtRunsOf(campaign).flatMap(({ summary }) => [
    ...row("excused", caughtText(summary)),
    ...details(row("repeat", repeatLine(summary))),
  ]);

/** The result of `--verify`, if the campaign holds. */
function linesOfAgreement({ runs, judgement }: JudgedCampaign): string[] {
  const agrees = ({ summary }: ListedRun): boolean =>
    summary.checks.some(({ name, verdict }) => name === "repeatable" && verdict === "holds");
  if (judgement.verdict !== "holds" || runs.length === 0 || !runs.every(agrees)) return [];
  return row("checked", `the two runs of ${judgement.total === 1 ? "the" : "each"} plan were equal`);
}

const namedFailuresMax = 3;

/** For example "seeds 1 to 20". Undefined if only kept plans have run. */
function seedsTextOf({ runs, unlisted = [] }: JudgedCampaign): string | undefined {
  const seeded = runs.filter(({ summary }) => summary.known === undefined && !isTrial(summary));
  const seeds = [...new Set(seeded.map(({ summary }) => summary.seed))].sort((a, b) => a - b);
  const [first, last = 0] = [seeds[0], seeds.at(-1)];
  if (first === undefined) return undefined;
  if (unlisted.length > 0 || last - first >= seeds.length) return `from seed ${first}`;
  return first === last ? `seed ${first}` : `seeds ${first} to ${last}`;
}

/** `--seeds` also runs the small scopes, whose passed runs only the coverage counts. */
function runCountText({ planned = 0, runs, coverage, judgement: { total } }: JudgedCampaign): string {
  if (total < planned) return `${countText(total)} of ${amountText(planned, "run")}`;
  const { scopes = [] } = coverage ?? {};
  const clusters = scopes.find(({ name }) => name === "cluster")?.runs ?? 0;
  const parts = scopes.reduce((sum, scope) => sum + scope.runs, 0) - clusters;
  if (clusters === 0 || parts === 0) return amountText(total, "run");
  const kept = runs.filter(({ summary }) => summary.known !== undefined).length;
  return `${amountText(clusters, "run")} of clusters and ${countText(parts)} of their parts${kept === 0 ? "" : `, ${amountText(kept, "kept plan")}`}`;
}

/** For example "12 runs, 3 failed, 1 excused, in 14.0 s: stale read". */
function figuresOf(campaign: JudgedCampaign, { commandMs, shards }: Ending): string {
  const { judgement } = campaign;
  const { failed, excuses } = judgement;
  const lacking = [...failed, ...excuses.keys()].filter(testedTooLittle).length;
  const countOf = (runs: Iterable<(typeof failed)[number]>): number =>
    [...runs].filter((it) => !testedTooLittle(it)).length;
  const unknown = failed.filter((run) => verdictForCommand(run) === "unknown");
  // The doubts have their own count.
  const undecided = countOf(unknown.filter((run) => !hasOnlyDoubts(run)));
  const [failures, excused] = [countOf(failed) - countOf(unknown), countOf(excuses.keys())];
  const runs = runCountText(campaign);
  const names = firstNames(failureNamesOf(campaign), namedFailuresMax);
  const replaced = judgement.verdict === "holds" ? " (other runs had the evidence)" : "";
  const figures = [
    shards === undefined ? runs : `${runs} of ${amountText(shards, "shard")}`,
    ...(failures === 0 ? [] : [`${countText(failures)} failed`]),
    ...(undecided === 0 ? [] : [`${countText(undecided)} undecided`]),
    ...(judgement.expected === 0 ? [] : [`${countText(judgement.expected)} violated as expected`]),
    ...countOfDoubts(judgement),
    ...(excused === 0 ? [] : [`${countText(excused)} excused`]),
    ...(lacking === 0 ? [] : [`${countText(lacking)} tested too little${replaced}`]),
    ...(commandMs === undefined ? [] : [`in ${durationText(commandMs)}`]),
  ];
  return `${figures.join(", ")}${names && `: ${names}`}`;
}

function pageOf({ example: { summary, directory } }: Cause): string | undefined {
  const [cause] = summary.causes ?? [];
  // The top of a page has another cause of the same run.
  const anchor = cause !== undefined && summary.explanation === undefined ? `#${causeAnchor(cause.cause)}` : "";
  return directory && `${join(directory, "report.html")}${anchor}`;
}
