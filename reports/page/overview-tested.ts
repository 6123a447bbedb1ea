/*
 * The part of an overview that shows what was tested: the checks that held, the drills, the violations that scenarios cause
 * on purpose, and the account.
 */

import { allChecks } from "../../scenarios/check/all.ts";
import { furtherChecks } from "../../scenarios/check/further-checks.ts";
import { commandsRow, nodeChecks } from "../../scenarios/run/checks/table.ts";
import type { RunSummary } from "../../scenarios/verdict/run-result.ts";
import { callsOfRuns, madeFaultsText } from "../explain/account-text.ts";
import { caughtRunsOf, caughtText, heldRunsOf, type JudgedCampaign } from "../explain/campaign/campaign.ts";
import { runsIn } from "../explain/campaign/totals.ts";
import { checksOfFolders } from "../explain/check-names.ts";
import { rankedChecks } from "../explain/held-text.ts";
import { amountText, countText, escapeHtml, htmlTable, latencyText, numberColumns } from "../host/html.ts";
import { accountSection } from "./account-section.ts";
import { type OverviewRow, openerOf } from "./overview-rows.ts";

/** The first screen of a command without a failure. @param replays whether the page has the simulator */
export function evidenceSection(rows: readonly OverviewRow[], campaign: JudgedCampaign, replays: boolean): string {
  const drills = rows.filter(({ summary }) => summary.world === "real");
  const caught = caughtRunsOf(campaign).flatMap((run) => rows.find(({ summary }) => summary === run.summary) ?? []);
  return [
    '<section class="evidence-of-runs">',
    checkList(campaign),
    ...caught.map(
      (row) =>
        `<p class="finding"><b>Caught:</b> ${escapeHtml(caughtText(row.summary))}. See ${openerOf(row, replays)}, seed ${row.summary.seed}.</p>`,
    ),
    drills.length === 0 ? "" : `<h2>Drills on real processes</h2>${drillTable(drills)}`,
    "</section>",
  ].join("\n");
}

function checkList(campaign: JudgedCampaign): string {
  const meanings = new Map<string, string>([
    ...Object.entries(furtherChecks).map(([name, { meaning }]) => [name, meaning] as const),
    ...[...allChecks(), ...nodeChecks, commandsRow, ...checksOfFolders.values()].map(
      ({ name, meaning }) => [name, meaning] as const,
    ),
  ]);
  const items = rankedChecks(heldRunsOf(campaign)).map(
    ([name, runs]) =>
      `<li><span class="word holds">${escapeHtml(name)}</span> in ${amountText(runs, "run")}. <span class="quiet">${escapeHtml(meanings.get(name) ?? "")}</span></li>`,
  );
  return items.length === 0
    ? ""
    : `<h2>Checks that held <small class="quiet">A run counts only if it had evidence for the check.</small></h2><ul>${items.join("")}</ul>`;
}

export function testedSection(
  rows: readonly OverviewRow[],
  { unlisted = [], coverage, judgement, isSearch }: JudgedCampaign,
): string {
  const summaries = rows.map(({ summary }) => summary);
  const drills = rows.filter(({ summary }) => summary.world === "real");
  const points = coverage?.points ?? [];
  const tiles = [
    [summaries.length - drills.length + runsIn(unlisted), "simulated runs"],
    [drills.length, "drills on real processes"],
    [callsOfRuns([...summaries, ...unlisted]), "calls and steps"],
    [points.filter(({ runs }) => runs > 0).length, `of ${points.length} coverage points`],
  ] as const;
  // A named scenario has chosen its faults, so it misses no others.
  return accountSection(isSearch ? judgement.account : { ...judgement.account, never: null }, tiles);
}

/** One row for each scenario and target, with the worst value of its runs. It opens the first of them. */
function drillTable(drills: readonly OverviewRow[]): string {
  const figures = numberColumns(
    "runs",
    "hold",
    "calls",
    "longest time without a write",
    "median latency",
    "p99 latency",
  );
  const columns = { scenario: "name", target: "name", faults: "text", ...figures } as const;
  const rows = [...Map.groupBy(drills, ({ summary }) => `${summary.scenario} ${summary.target}`)].map(([, group]) => {
    const [[first], runs] = [group, group.map(({ summary }) => summary)];
    const worst = (timeOf: (run: RunSummary) => number | undefined): string => {
      const values = runs.flatMap((run) => timeOf(run) ?? []);
      return values.length === 0 ? "" : latencyText(Math.max(...values));
    };
    return [
      openerOf(first, false),
      escapeHtml(first.summary.target),
      escapeHtml(madeFaultsText(runs)),
      countText(runs.length),
      countText(runs.filter(({ verdict }) => verdict === "holds").length),
      countText(callsOfRuns(runs)),
      worst((run) => run.unavailableMs),
      worst((run) => run.latency?.medianMs),
      worst((run) => run.latency?.p99Ms),
    ];
  });
  return `${htmlTable(columns, rows)}<p class="quiet">Each time is that of the worst run. These times are no benchmark, because local nodes share the processor with their clients and with other runs.</p>`;
}
