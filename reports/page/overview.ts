/*
 * Many runs as one HTML page: how many hold, a table of scenarios, and a table of runs with the failed ones first. Like
 * the page of one run, it loads nothing. Runs that were kept have a link to their own page.
 */
import { type VerdictWord, worstVerdict } from "../../scenarios/check/verdict.ts";
import type { RunSummary } from "../../scenarios/run.ts";
import { type Coverage, limitsText, lossUndoneText, missedPoints, mixText, rarestFirst } from "../explain/coverage.ts";
import { repeatLine } from "../explain/repeat-line.ts";
import { type OtherRuns, type RunTotals, runsIn, verdictsOf } from "../explain/totals.ts";
import { findingOf, worstFirst } from "../explain/verdict.ts";
import { countText, durationText, escapeHtml, htmlTable } from "../html.ts";
import { style } from "./style.ts";

export interface OverviewRow {
  readonly summary: RunSummary;
  /** Relative address of the run's page. Undefined if the run was not kept. */
  readonly link: string | undefined;
}

/** Runs that the second table lists. The page says how many it leaves out. */
const rowsShownMax = 2_000;
const order = { violated: 0, unknown: 1, holds: 2 } as const;

/**
 * @param requested number of runs that were requested; if some are missing, the page says so and its verdict is at best
 * "unknown"
 * @returns a complete HTML document
 */
export function overviewOf(rows: readonly OverviewRow[], requested?: number, others: OtherRuns = {}): string {
  const { unlisted = [], missingShards, coverage } = others;
  const missed = coverage === undefined ? [] : missedPoints(coverage);
  const done = rows.length + runsIn(unlisted);
  const planned = requested ?? done;
  const sorted = [...rows].sort(
    (a, b) =>
      order[a.summary.verdict] - order[b.summary.verdict] ||
      (a.summary.scenario < b.summary.scenario ? -1 : a.summary.scenario > b.summary.scenario ? 1 : 0) ||
      a.summary.seed - b.summary.seed,
  );
  const holding = rows.filter(({ summary }) => summary.verdict === "holds").length + runsIn(unlisted);
  const missing = planned - done;
  const worst = worstVerdict([
    ...verdictsOf(
      rows.map(({ summary }) => summary),
      unlisted,
    ),
    ...missed.map(() => "violated" as const),
    ...(missing > 0 || missingShards !== undefined ? ["unknown" as const] : []),
  ]);
  return [
    "<!doctype html>",
    '<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">',
    `<title>Faultline: ${holding} of ${planned} runs hold</title><style>${style}</style></head><body><main>`,
    `<div class="head"><h1>${countText(holding)} of ${countText(planned)} runs hold</h1><span class="badge ${worst}">${worst}</span></div>`,
    missing > 0 ? `<p>${countText(missing)} runs did not take place, because the command ended early.</p>` : "",
    missingShards === undefined
      ? ""
      : `<p>Incomplete: ${missingShards}. A missing shard has neither passed nor failed.</p>`,
    ...missed.map((text) => `<p class="finding">${escapeHtml(text)}</p>`),
    scenarioTable(rows, unlisted),
    coverage === undefined ? "" : coverageSection(coverage),
    runTable(sorted, done),
    "<footer>Written by Faultline. This page loads nothing from other files or hosts.</footer></main></body></html>",
    "",
  ].join("\n");
}

function scenarioTable(rows: readonly OverviewRow[], unlisted: readonly RunTotals[]): string {
  const all = [
    ...rows.map(({ summary }) => ({ ...summary, runs: 1 })),
    ...unlisted.map((totals) => ({ ...totals, verdict: "holds" as const })),
  ];
  const names = [...new Set(all.map(({ scenario }) => scenario))].sort((a, b) => (a < b ? -1 : 1));
  const numbers = ["runs", "hold", "violated", "unknown", "operations", "time"];
  const columns = [{ title: "scenario" }, ...numbers.map((title) => ({ title, look: "number" }) as const)];
  const cells = names.map((name) => {
    const runs = all.filter(({ scenario }) => scenario === name);
    const sum = (value: (run: RunTotals) => number) => runs.reduce((total, run) => total + value(run), 0);
    const countOf = (verdict: VerdictWord) => {
      const count = runsIn(runs.filter((run) => run.verdict === verdict));
      return count === 0 ? "0" : `<span class="word ${verdict}">${countText(count)}</span>`;
    };
    return [
      escapeHtml(name),
      countText(runsIn(runs)),
      ...(["holds", "violated", "unknown"] as const).map(countOf),
      countText(sum((run) => run.operations)),
      durationText(sum((run) => run.wallMs)),
    ];
  });
  return `<h2>Scenarios</h2>${htmlTable(columns, cells)}`;
}

function coverageSection(coverage: Coverage): string {
  const { points, lossUndoneRuns = 0 } = coverage;
  if (points.length === 0) return "";
  const columns = [{ title: "runs", look: "number" }, { title: "point", look: "name" }, { title: "meaning" }] as const;
  const rows = rarestFirst(coverage).map(({ runs, name, meaning }) => [countText(runs), name, meaning].map(escapeHtml));
  const reached = `${points.filter(({ runs }) => runs > 0).length} of ${points.length} points reached`;
  const limits = coverage.limits.map(({ runs, name }) => [countText(runs), escapeHtml(name)]);
  return [
    `<h2>Coverage</h2><p>Scopes: ${escapeHtml(mixText(coverage))}.</p>`,
    `<details><summary>${reached}</summary>${htmlTable(columns, rows)}</details>`,
    limits.length === 0
      ? ""
      : `<details><summary>${limitsText(coverage)}</summary>${htmlTable([columns[0], { title: "limit" }], limits)}</details>`,
    lossUndoneRuns === 0 ? "" : `<p>${lossUndoneText(lossUndoneRuns)}.</p>`,
  ].join("\n");
}

function runTable(sorted: readonly OverviewRow[], done: number): string {
  if (sorted.length === 0) return "";
  const columns = [
    { title: "verdict" },
    { title: "scenario" },
    { title: "seed", look: "number" },
    { title: "target", look: "name" },
    { title: "failed checks" },
    { title: "run it again" },
  ] as const;
  const cells = sorted.slice(0, rowsShownMax).map(({ summary, link }) => {
    const name = escapeHtml(summary.scenario);
    const failed = worstFirst(summary.checks)
      .filter(({ verdict }) => verdict !== "holds")
      .map((check) => `<b>${escapeHtml(check.name)}</b>: ${escapeHtml(check.detail)}`);
    const finding = findingOf(summary);
    if (finding !== undefined) failed.unshift(`<b>A finding about the target</b>: ${escapeHtml(finding)}`);
    return [
      `<span class="word ${summary.verdict}">${summary.verdict}</span>`,
      link === undefined ? name : `<a href="${escapeHtml(link)}">${name}</a>`,
      String(summary.seed),
      escapeHtml(summary.target),
      failed.join("<br>"),
      `<code>${escapeHtml(repeatLine(summary))}</code>`,
    ];
  });
  const left = done - cells.length;
  return [
    "<h2>Runs</h2>",
    htmlTable(columns, cells),
    left > 0 ? `<p class="quiet">${countText(left)} more runs are not listed.</p>` : "",
  ].join("\n");
}
