/*
 * Many runs as one HTML page: the causes of failure, what was tested, and all runs with the failed ones first.
 */

import { failsAsExpected } from "../../scenarios/check/expected-violation.ts";
import type { VerdictWord } from "../../scenarios/check/verdict.ts";
import { callsOfRuns } from "../explain/account-text.ts";
import { failureNamesOf, type JudgedCampaign, tallyText } from "../explain/campaign/campaign.ts";
import type { ListedRun } from "../explain/campaign/causes.ts";
import { type Coverage, limitsText, mixText, rarestFirst } from "../explain/campaign/coverage.ts";
import { type RunTotals, runsIn } from "../explain/campaign/totals.ts";
import { shownChecksOf } from "../explain/check-names.ts";
import { hasRecord } from "../explain/drill-record.ts";
import { repeatLine } from "../explain/repeat-line.ts";
import { amountText, countText, durationText, escapeHtml, htmlTable, numberColumns } from "../host/html.ts";
import { markupText } from "../host/markup.ts";
import { shortNote } from "./account-section.ts";
import { verdictBadge } from "./diagram/picture.ts";
import { documentOf } from "./document.ts";
import { quietNote, testedNote, warning } from "./notes.ts";
import { causeSection, type PicturedCause } from "./overview-causes.ts";
import { buttonOf, isReplayable, type OverviewRow, openerOf } from "./overview-rows.ts";
import { evidenceSection, testedSection } from "./overview-tested.ts";
import { replaySection } from "./replay-section.ts";
import { impactSection, recordSection } from "./run-sections.ts";
import { testSection } from "./test-section.ts";
import { untestedSection } from "./untested-section.ts";

export interface OverviewExtras {
  /** Returns the relative address of a run's page. */
  readonly linkOf?: (run: ListedRun) => string | undefined;
  readonly causes?: readonly PicturedCause[];
  /** The result of `simulatorScript()`. Absent: the page replays no run. */
  readonly simulator?: string | undefined;
  /** Absent: the page has no date. */
  readonly writtenAt?: Date;
}

/** Runs that the second table lists. The page says how many it leaves out. */
const rowsShownMax = 2_000;
const order = { violated: 0, unknown: 1, holds: 2 } as const;

/** @returns a complete HTML document */
export function overviewOf(campaign: JudgedCampaign, extras: OverviewExtras = {}): string {
  const { linkOf, causes = [], simulator, writtenAt } = extras;
  const { unlisted = [], coverage, judgement } = campaign;
  const rows = campaign.runs.map((run): OverviewRow => ({ summary: run.summary, link: linkOf?.(run) }));
  const sorted = rows.sort(
    (a, b) =>
      order[a.summary.verdict] - order[b.summary.verdict] ||
      (a.summary.scenario < b.summary.scenario ? -1 : a.summary.scenario > b.summary.scenario ? 1 : 0) ||
      a.summary.seed - b.summary.seed,
  );
  const replays = simulator !== undefined;
  const heading = headingOf(campaign);
  const summaries = campaign.runs.map(({ summary }) => summary);
  const body = [
    recordSection(summaries),
    `<div class="head"><h1>${escapeHtml(heading)}</h1>${markupText(verdictBadge(judgement.verdict))}</div>`,
    ...judgement.problems.map(({ text }) => warning("Not passed", `${text}.`)),
    ...(hasRecord(summaries)
      ? [impactSection(summaries)]
      : [
          quietNote(writtenAt && `Date: ${writtenAt.toISOString().slice(0, 16).replace("T", " ")} UTC`),
          testedNote(rows.map(({ summary }) => summary)),
        ]),
    judgement.verdict === "violated" ? "" : shortNote(judgement.account),
    causeSection(causes),
    evidenceSection(sorted, campaign, replays),
    causes.length === 0 && replays ? invitation(sorted) : "",
    replays ? replaySection() : "",
    testedSection(sorted, campaign),
    testSection(rows.map(({ summary }) => summary)),
    untestedSection(judgement.untested),
    coverage === undefined ? "" : coverageSection(coverage),
    scenarioTable(sorted, unlisted, replays),
    runTable(sorted, judgement.total, replays),
  ].join("\n");
  return documentOf({ title: `Faultline: ${heading}`, body, simulator });
}

const namedFailuresMax = 3;

/** For example "Found: lost write (3 of 4 runs hold)". */
function headingOf(campaign: JudgedCampaign): string {
  const names = failureNamesOf(campaign);
  if (names.length === 0) return tallyText(campaign);
  const more = names.length > namedFailuresMax ? ` and ${names.length - namedFailuresMax} more` : "";
  return `Found: ${names.slice(0, namedFailuresMax).join(", ")}${more} (${tallyText(campaign)})`;
}

/** Offers a first run to a reader who has no failure to look at. */
function invitation(rows: readonly OverviewRow[]): string {
  const offered = rows.filter(({ summary }) => isReplayable(summary));
  const { summary } = offered.find((row) => row.summary.scenario === "leader-killed") ?? offered[0] ?? {};
  if (summary === undefined) return "";
  const button = buttonOf(summary, `Open ${summary.scenario}, seed ${summary.seed}`);
  return `<p>${button} This page runs the simulator itself: step through an election, look into each member, and add a fault.</p>`;
}

/** The name of a scenario opens its first row. */
function scenarioTable(rows: readonly OverviewRow[], unlisted: readonly RunTotals[], replays: boolean): string {
  const all = [
    ...rows.map(({ summary }) => ({ ...summary, runs: 1 })),
    ...unlisted.map((totals) => ({ ...totals, verdict: "holds" as const })),
  ];
  const names = [...new Set(all.map(({ scenario }) => scenario))].sort((a, b) => (a < b ? -1 : 1));
  const hasOperations = all.some(({ operations }) => operations > 0);
  const columns = {
    scenario: "name",
    ...numberColumns("runs", "hold", "violated", "unknown", ...(hasOperations ? ["calls and steps"] : []), "time"),
  } as const;
  const cells = names.map((name) => {
    const runs = all.filter(({ scenario }) => scenario === name);
    const sum = (value: (run: RunTotals) => number) => runs.reduce((total, run) => total + value(run), 0);
    const countOf = (verdict: VerdictWord) => {
      const count = runsIn(runs.filter((run) => run.verdict === verdict));
      return count === 0 ? "0" : `<span class="word ${verdict}">${countText(count)}</span>`;
    };
    const first = rows.find(({ summary }) => summary.scenario === name);
    return [
      first === undefined ? escapeHtml(name) : openerOf(first, replays),
      countText(runsIn(runs)),
      ...(["holds", "violated", "unknown"] as const).map(countOf),
      ...(hasOperations ? [countText(callsOfRuns(runs))] : []),
      durationText(sum((run) => run.wallMs)),
    ];
  });
  return `<h2>Scenarios</h2>${htmlTable(columns, cells)}`;
}

function coverageSection(coverage: Coverage): string {
  const { points } = coverage;
  if (points.length === 0) return "";
  const columns = { runs: "number", point: "name", meaning: "text" } as const;
  const rows = rarestFirst(coverage).map(({ runs, name, meaning }) => [countText(runs), name, meaning].map(escapeHtml));
  const reached = `${points.filter(({ runs }) => runs > 0).length} of ${points.length} points reached`;
  const limits = coverage.limits.map(({ runs, name, blocked }) => [
    countText(runs),
    blocked ? "blocked" : "possible loss",
    escapeHtml(name),
  ]);
  return [
    `<h2>Coverage</h2><p>Scopes: ${escapeHtml(mixText(coverage))}.</p>`,
    `<details><summary>${reached}</summary>${htmlTable(columns, rows)}</details>`,
    limits.length === 0
      ? ""
      : `<details><summary>${limitsText(coverage)}</summary>${htmlTable({ runs: "number", effect: "text", limit: "text" }, limits)}</details>`,
  ].join("\n");
}

function runTable(sorted: readonly OverviewRow[], done: number, replays: boolean): string {
  if (sorted.length === 0) return "";
  const columns = {
    verdict: "name",
    scenario: "name",
    seed: "number",
    target: "name",
    "failed checks": "name",
    "run it again": "name",
  } as const;
  const cells = sorted.slice(0, rowsShownMax).map((row) => {
    const { summary } = row;
    const failed = shownChecksOf(summary).filter(({ verdict }) => verdict !== "holds" && verdict === summary.verdict);
    return [
      `<span class="word ${summary.verdict}">${summary.verdict}</span>${failsAsExpected(summary) ? " as expected" : ""}`,
      openerOf(row, replays),
      String(summary.seed),
      escapeHtml(summary.target),
      escapeHtml(failed.map((check) => check.name).join(", ")),
      `<code>${escapeHtml(repeatLine(summary))}</code>`,
    ];
  });
  const left = done - cells.length;
  return [
    '<section id="runs"><h2>Runs</h2>',
    failureFilter(sorted),
    htmlTable(columns, cells),
    left > 0 ? `<p class="quiet">${amountText(left, "more run")} ${left === 1 ? "is" : "are"} not listed.</p>` : "",
    "</section>",
  ].join("\n");
}

/** The style sheet hides the rows that hold while this box is checked. */
function failureFilter(rows: readonly OverviewRow[]): string {
  const count = rows.filter(({ summary }) => summary.verdict !== "holds").length;
  const label = `only violated and unknown runs (${countText(count)})`;
  return `<div class="tools"><label><input type="checkbox" id="only-failed">${label}</label></div>`;
}
