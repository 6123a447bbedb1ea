/*
 * The result of a search on real processes, as the object of `--json` and `search.json`.
 */
import { dirname } from "node:path";
import type { CampaignResult } from "../../../reports/campaign/campaign.ts";
import { type Cause, causesOf } from "../../../reports/explain/campaign/causes.ts";
import { type ExplainedSummary, firstViolationOf } from "../../../reports/explain/explanation.ts";
import { repeatLine } from "../../../reports/explain/repeat-line.ts";
import { textWithLosses } from "../../../scenarios/check/guarantees/lost-writes.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { testedByAll } from "../../../scenarios/history/tested.ts";
import { totalOf } from "../../../scenarios/verdict/tally.ts";
import { skippedOf } from "../../../scenarios/verdict/untested.ts";

export interface CauseReport {
  readonly cause: string;
  /** The causes that only follow from it. Each has an excuse of its own. */
  readonly harms: readonly string[];
  /** It was in the directory of `--excuse` when the search began. */
  readonly isKnown: boolean;
  /** The violation of the run below. */
  readonly check: string;
  readonly rule: string;
  readonly text: string;
  readonly foundAfterS: number;
  /** Number of runs with this cause. */
  readonly runs: number;
  /** The run that reports show for it, and its directory. */
  readonly scenario: string;
  readonly seed: number;
  readonly run: string;
  /** The command that runs the smallest plan. */
  readonly repeat: string;
  /** Absent: the plan was not reduced. */
  readonly reduced?: NonNullable<ExplainedSummary["reduced"]>;
}

/** What a search has counted in the histories of its runs. */
export class SearchLoad {
  /** Time under load and faults. The rest of a run is spent on starting, settling and checking. */
  loadMs = 0;

  add(history: readonly HistoryEvent[]): void {
    const healing = history.findLast((event) => event.type === "phase" && event.phase === "liveness");
    this.loadMs += healing?.type === "phase" ? healing.atMs : 0;
  }
}

export type SearchSummary = ReturnType<typeof summaryOfSearch>;

export function summaryOfSearch(
  { campaign, runsMs, foundAfterMs, page = "" }: CampaignResult,
  { target, jobs, load }: { readonly target: string; readonly jobs: number; readonly load: SearchLoad },
) {
  const { runs, unlisted = [], judgement } = campaign;
  const { verdict, account, untested, total } = judgement;
  const summaries = runs.map(({ summary }) => summary);
  const met: { [situation: string]: number } = {};
  for (const [name, count] of summaries.flatMap(({ situations = {} }) => Object.entries(situations))) {
    met[name] = (met[name] ?? 0) + count;
  }
  return {
    verdict,
    target,
    tested: testedByAll(summaries),
    seconds: Math.round(runsMs / 1_000),
    runs: total,
    operations: [...summaries, ...unlisted].reduce((sum, { operations }) => sum + operations, 0),
    faults: totalOf(account.faults),
    skippedFaults: account.skipped.reduce((sum, { count }) => sum + count, 0),
    /** Share of the time that was spent on starting, settling and checking. */
    overheadPercent: Math.round(100 * (1 - load.loadMs / (runsMs * jobs))),
    situations: met,
    account,
    untested,
    skipped: [...new Map([...account.skipped, ...skippedOf(untested)].map((it) => [it.text, it])).values()],
    undecided: runs
      .filter(({ summary }) => summary.verdict === "unknown")
      .map(({ summary: { scenario, seed, checks }, directory }) => {
        const check = checks.find(({ verdict }) => verdict === "unknown");
        return { scenario, seed, reason: `${check?.name}: ${check?.detail}`, run: directory ?? null };
      }),
    causes: causesOf(runs, judgement.excuses, { isSeparate: true })
      .sort((a, b) => foundAfterMs(a.key) - foundAfterMs(b.key))
      .flatMap((cause) => reportOf(cause, foundAfterMs(cause.key), dirname(page))),
    page,
  };
}

/** Returns nothing for undecided runs. */
function reportOf({ key, harms, excuse, runs, example }: Cause, foundAfterMs: number, out: string): CauseReport[] {
  const { summary, directory = out } = example;
  const [cause] = summary.causes ?? [];
  const violation = firstViolationOf(summary);
  if (cause === undefined || violation === undefined) return [];
  const { scenario, seed, shrinking, explanation, repeatPlan = repeatLine(summary), reduced } = summary;
  return [
    {
      ...{ cause: key, harms, isKnown: excuse !== undefined },
      ...{ check: cause.check, rule: violation.rule, text: textWithLosses(violation) },
      ...{ foundAfterS: Math.round(foundAfterMs / 1_000), runs: runs.length, scenario, seed, run: directory },
      repeat: shrinking !== undefined && explanation !== undefined ? explanation.repeat : repeatPlan,
      ...(reduced && { reduced }),
    },
  ];
}
