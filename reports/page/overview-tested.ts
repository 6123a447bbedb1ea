/*
 * The part of an overview that shows what was tested: totals, the account, and the availability and latency of
 * drills.
 */

import type { RunSummary } from "../../scenarios/run.ts";
import type { JudgedCampaign } from "../explain/campaign/campaign.ts";
import { runsIn } from "../explain/campaign/totals.ts";
import { groupBy } from "../explain/groups.ts";
import { countText, escapeHtml, htmlTable, latencyText, numberColumns } from "../html.ts";
import { accountSection } from "./account-section.ts";
import { type OverviewRow, openerOf } from "./overview-rows.ts";

export function testedSection(
  rows: readonly OverviewRow[],
  { unlisted = [], coverage, judgement }: JudgedCampaign,
): string {
  const summaries = rows.map(({ summary }) => summary);
  const drills = rows.filter(({ summary }) => summary.world === "real");
  const points = coverage?.points ?? [];
  const operations = [...summaries, ...unlisted].reduce((sum, run) => sum + run.operations, 0);
  const tiles = [
    [summaries.length - drills.length + runsIn(unlisted), "simulated runs"],
    [drills.length, "drills on real processes"],
    [operations, "calls and steps"],
    [points.filter(({ runs }) => runs > 0).length, `of ${points.length} coverage points`],
  ] as const;
  return [
    accountSection(judgement.account, tiles),
    drills.length === 0 ? "" : `<h3>Drills</h3>${drillTable(drills)}`,
  ].join("\n");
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
