/*
 * The result of a search, as the object of `--json` and `search.json`, and as lines for a terminal.
 */

import { linesOfUntested } from "../../../reports/explain/untested-text.ts";
import { linesOfHarms } from "../../../reports/explain/verdict.ts";
import { countText } from "../../../reports/html.ts";
import { causeAnchor } from "../../../reports/page/cause-sections.ts";
import { toldCausesOf } from "../../../scenarios/findings/causes.ts";
import type { Judgement } from "../../../scenarios/findings/judgement.ts";
import { skippedOf } from "../../../scenarios/findings/untested.ts";
import { testedByAll, testedText } from "../../../scenarios/history/tested.ts";
import { situations } from "../../../scenarios/plan/situations.ts";
import type { SearchedRun } from "./search.ts";

export interface CauseReport {
  readonly cause: string;
  /** The causes that only follow from it. Each has an excuse of its own. */
  readonly harms: readonly string[];
  /** It was in the directory of `--excuse` when the search began. */
  readonly isKnown: boolean;
  /** The first violation. */
  readonly check: string;
  readonly rule: string;
  readonly text: string;
  readonly foundAfterS: number;
  /** Number of runs with this cause. */
  readonly runs: number;
  /** The first of them, and its directory. */
  readonly scenario: string;
  readonly seed: number;
  readonly run: string;
  /** The command that runs the smallest plan. */
  readonly repeat: string;
  /** Sizes of the plan, and how many repeats of the reduced one had the cause. Absent: there was no time for that. */
  readonly reduced?: { readonly from: string; readonly to: string; readonly failed: number; readonly of: number };
}

interface SearchFacts {
  readonly judgement: Pick<Judgement, "verdict" | "untested">;
  readonly target: string;
  readonly searchedMs: number;
  readonly jobs: number;
  readonly causes: readonly CauseReport[];
  /** Path of the overview. */
  readonly page: string;
}

export type SearchSummary = ReturnType<typeof summaryOfSearch>;

export function summaryOfSearch(runs: readonly SearchedRun[], facts: SearchFacts) {
  const { judgement, target, searchedMs, jobs, causes, page } = facts;
  const { verdict, untested } = judgement;
  const sum = (value: (run: SearchedRun) => number): number => runs.reduce((total, run) => total + value(run), 0);
  const undecided = runs.filter(({ summary }) => summary.verdict === "unknown");
  const met: { [situation: string]: number } = {};
  for (const [name, count] of runs.flatMap(({ summary }) => Object.entries(summary.situations ?? {}))) {
    met[name] = (met[name] ?? 0) + count;
  }
  return {
    verdict,
    target,
    tested: testedByAll(runs.map(({ summary }) => summary)),
    seconds: Math.round(searchedMs / 1_000),
    runs: runs.length,
    operations: sum(({ summary }) => summary.operations),
    faults: sum(({ faults }) => faults.made),
    skippedFaults: sum(({ faults }) => faults.skipped),
    /** Share of the time that was spent on starting, settling and checking. */
    overheadPercent: Math.round(100 * (1 - sum(({ loadMs }) => loadMs) / (searchedMs * jobs))),
    situations: met,
    untested,
    skipped: skippedOf(untested),
    undecided: undecided.map(({ summary: { scenario, seed, checks }, directory }) => {
      const check = checks.find(({ verdict }) => verdict === "unknown");
      return { scenario, seed, reason: `${check?.name}: ${check?.detail}`, run: directory ?? null };
    }),
    causes,
    page,
  };
}

const textMax = 300;

/** The progress of a search: one line for each run. */
export function lineOfSearchedRun({ summary, findings, faults }: SearchedRun, atMs: number): string {
  const { verdict, scenario, seed, operations, checks } = summary;
  const undecided = checks.filter((check) => check.verdict === "unknown").map(({ name }) => name);
  const notes = verdict === "unknown" ? undecided : toldCausesOf(findings).map(({ cause }) => cause);
  const run = `${verdict.padEnd(8)} ${scenario} seed ${seed}: ${countText(operations)} calls, ${faults.made} faults`;
  return [`${String(Math.round(atMs / 1_000)).padStart(4)} s  ${run}`, ...notes].join("; ");
}

function linesOfCause(report: CauseReport): string[] {
  const { cause, isKnown, rule, text, foundAfterS, runs, scenario, seed, reduced } = report;
  const count = runs === 1 ? "" : `, ${runs} runs`;
  return [
    `${isKnown ? "known   " : "new     "} ${cause} (after ${foundAfterS} s${count})`,
    ...linesOfHarms(report.harms),
    `  ${rule}: ${text.length > textMax ? `${text.slice(0, textMax)}…` : text}`,
    `  report   ${report.run}/report.html#${causeAnchor(cause)} (${scenario} seed ${seed})`,
    ...(reduced === undefined || reduced.from === reduced.to
      ? []
      : [`  reduced  from ${reduced.from} to ${reduced.to}`]),
    `  repeat   ${report.repeat}`,
    ...(reduced === undefined ? [] : [`  repeats  ${reduced.failed} of ${reduced.of} times`]),
  ];
}

const undecidedShownMax = 3;

export function linesOfSummary(summary: SearchSummary): string[] {
  const { verdict, target, seconds, runs, operations, faults, skippedFaults, causes, undecided } = summary;
  const fresh = causes.filter(({ isKnown }) => !isKnown).length;
  // A run has no count for a situation that its target cannot show.
  const observable = Object.entries(situations).filter(([name]) => name in summary.situations);
  const met = observable.map(([name, text]) => `${countText(summary.situations[name] ?? 0)} × ${text}`);
  return [
    ...causes.flatMap(linesOfCause),
    `${verdict.padEnd(8)} search of ${seconds} s on ${target}: ${fresh} new and ${causes.length - fresh} known causes in ${runs} runs`,
    ...summary.tested.map((tested) => `  tested   ${testedText(tested)}`),
    `  load     ${countText(operations)} calls, ${countText(faults)} faults${skippedFaults === 0 ? "" : `, ${skippedFaults} more skipped`}`,
    ...met.map((text, position) => `  ${position === 0 ? "met     " : "        "} ${text}`),
    ...linesOfUntested(summary.untested).map((line) => `  ${line}`),
    ...undecided
      .slice(0, undecidedShownMax)
      .map(({ scenario, seed, reason }) => `  unknown  ${scenario} seed ${seed}: ${reason.slice(0, textMax)}`),
    ...(undecided.length > undecidedShownMax ? [`  … and ${undecided.length - undecidedShownMax} more unknown`] : []),
    `  report   ${summary.page}`,
  ];
}
