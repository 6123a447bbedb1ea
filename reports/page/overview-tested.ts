/*
 * The part of an overview that shows what was tested: totals, the faults by kind, and the availability and latency of
 * drills.
 */

import { countsAsFault } from "../../scenarios/findings/fault-tally.ts";
import type { RunSummary } from "../../scenarios/run.ts";
import type { CampaignRuns } from "../explain/campaign/campaign.ts";
import { runsIn } from "../explain/campaign/totals.ts";
import { groupBy } from "../explain/groups.ts";
import { countText, escapeHtml, htmlTable, latencyText, numberColumns } from "../html.ts";
import { type OverviewRow, openerOf } from "./overview-rows.ts";

export const testedStyle = `
.tiles { display: flex; flex-wrap: wrap; gap: 10px; } .tiles div { flex: 1 1 140px; background: var(--panel); border: 1px solid var(--line); border-radius: 8px; padding: 8px 14px; color: var(--quiet); }
.tiles b { display: block; font-size: 22px; color: var(--text); font-variant-numeric: tabular-nums; }
.bars { columns: 300px; column-gap: 36px; font-size: 12.5px; } .bars div { display: grid; grid-template-columns: 120px 1fr 56px; gap: 8px; align-items: center; break-inside: avoid; }
.bars i { height: 9px; min-width: 2px; border-radius: 2px; background: var(--leader); } .bars span:last-child { text-align: right; font-variant-numeric: tabular-nums; }`;

export function testedSection(rows: readonly OverviewRow[], { unlisted = [], coverage }: CampaignRuns): string {
  const summaries = rows.map(({ summary }) => summary);
  const faults = faultTotals(summaries);
  const drills = rows.filter(({ summary }) => summary.world === "real");
  const points = coverage?.points ?? [];
  const operations = [...summaries, ...unlisted].reduce((sum, run) => sum + run.operations, 0);
  const tiles = [
    [summaries.length - drills.length + runsIn(unlisted), "simulated runs"],
    [drills.length, "drills on real processes"],
    [operations, "calls and steps"],
    [faults.reduce((sum, [, count]) => sum + count, 0), "faults"],
    [points.filter(({ runs }) => runs > 0).length, `of ${points.length} coverage points`],
  ] as const;
  const tileOf = ([count, text]: (typeof tiles)[number]) =>
    count === 0 ? "" : `<div><b>${countText(count)}</b>${text}</div>`;
  const isPart = unlisted.length > 0 || summaries.some(({ scope }) => scope !== undefined);
  return [
    `<h2 id="tested">What was tested</h2><div class="tiles">${tiles.map(tileOf).join("")}</div>`,
    faults.length === 0
      ? ""
      : `<h3>Faults by kind${isPart ? ' <span class="quiet">in the listed runs of whole clusters</span>' : ""}</h3>${barsOf(faults)}`,
    drills.length === 0 ? "" : `<h3>Drills</h3>${drillTable(drills)}`,
  ].join("\n");
}

/** Without repairs, the most frequent first. */
function faultTotals(summaries: readonly RunSummary[]): readonly (readonly [string, number])[] {
  const totals = new Map<string, number>();
  for (const [name, count] of summaries.flatMap(({ faultCounts = {} }) => Object.entries(faultCounts))) {
    if (countsAsFault(name, false)) totals.set(name, (totals.get(name) ?? 0) + count);
  }
  return [...totals].sort(([, a], [, b]) => b - a);
}

function barsOf(counts: readonly (readonly [string, number])[]): string {
  const most = counts[0]?.[1] ?? 1;
  const bar = ([name, count]: readonly [string, number]): string =>
    `<div><span>${escapeHtml(name)}</span><i style="width: ${Math.round((100 * count) / most)}%"></i><span>${countText(count)}</span></div>`;
  return `<div class="bars">${counts.map(bar).join("")}</div>`;
}

/** One row for each scenario and target, with the worst value of its runs. It opens the first of them. */
function drillTable(drills: readonly OverviewRow[]): string {
  const figures = numberColumns("runs", "longest time without a write", "median latency", "p99 latency");
  const columns = { scenario: "name", target: "name", ...figures } as const;
  const rows = groupBy(drills, ({ summary }) => `${summary.scenario} ${summary.target}`).map(([, group]) => {
    const [[first], runs] = [group, group.map(({ summary }) => summary)];
    const worst = (timeOf: (run: RunSummary) => number | undefined): string => {
      const values = runs.flatMap((run) => timeOf(run) ?? []);
      return values.length === 0 ? "" : latencyText(Math.max(...values));
    };
    return [
      openerOf(first, false),
      escapeHtml(first.summary.target),
      countText(runs.length),
      worst((run) => run.unavailableMs),
      worst((run) => run.latency?.medianMs),
      worst((run) => run.latency?.p99Ms),
    ];
  });
  return `${htmlTable(columns, rows)}<p class="quiet">Each time is that of the worst run.</p>`;
}
