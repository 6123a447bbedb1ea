/*
 * The run of a small scope as one HTML page: the broken rule, the steps that lead to it with their events, and the
 * result of trying the failure in whole clusters.
 */

import type { StepPlan } from "../../scenarios/plan/step-plan.ts";
import type { RunSummary, Trace } from "../../scenarios/run.ts";
import { type ClusterTrial, clusterTrialText } from "../explain/cluster-trial.ts";
import { repeatLine } from "../explain/repeat-line.ts";
import { countText, escapeHtml, htmlTable } from "../html.ts";
import { style } from "./style.ts";

export interface StepExplanation {
  /** The shrunk plan of a failed run; otherwise the plan itself. */
  readonly plan: StepPlan;
  readonly trace: Trace;
  /** Only for a failed run. */
  readonly cluster?: ClusterTrial;
}

/** Earlier events of a step are folded. */
const eventsShownMax = 25;

export function stepPageOf(run: RunSummary, { plan, trace, cluster }: StepExplanation): string {
  const broken = trace.broken ?? run.checks.flatMap(({ violations }) => violations)[0];
  const title = escapeHtml(`${plan.scope} scope, seed ${run.seed}${run.varied ? ", varied" : ""}`);
  const rows = trace.parts.map((part) => [escapeHtml(part.title ?? ""), eventsOf(part.events)]);
  return [
    "<!doctype html>",
    '<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">',
    `<title>${run.verdict}: ${title}</title><style>${style}</style></head><body><main class="steps">`,
    `<div class="head"><h1>${title}</h1><span class="badge ${run.verdict}">${run.verdict}</span></div>`,
    broken === undefined
      ? ""
      : `<div class="violation"><b>${escapeHtml(broken.rule)}</b>: ${escapeHtml(broken.text)}</div>`,
    `<div class="repeat"><span class="quiet">run it again:</span> <code>${escapeHtml(repeatLine(run))}</code></div>`,
    cluster === undefined ? "" : `<h2>In a whole cluster</h2><p>${clusterText(cluster)}</p>`,
    "<h2>Steps</h2>",
    broken === undefined
      ? ""
      : `<p>The run had ${countText(run.operations)} steps. The shrunk plan has ${countText(plan.steps.length)} and breaks the same rule: <code>faultline replay shrunk.json --trace</code>, in the directory of this page.</p>`,
    htmlTable(
      [
        { title: "step", look: "mono" },
        { title: "events", look: "mono" },
      ],
      rows,
    ),
    `<details><summary>Setup</summary><pre>${escapeHtml(JSON.stringify(plan.setup, undefined, 2))}</pre></details>`,
    "<footer>Written by Faultline. This page loads nothing from other files or hosts.</footer></main></body></html>",
    "",
  ].join("\n");
}

function clusterText(trial: ClusterTrial): string {
  const text = escapeHtml(clusterTrialText(trial));
  return trial.failure === undefined
    ? `${text}. Their timing differs, so clients may still be affected.`
    : `<a href="cluster/report.html">Report of the cluster</a>: ${text}`;
}

function eventsOf(events: readonly string[]): string {
  const earlier = events.slice(0, -eventsShownMax);
  const last = escapeHtml(events.slice(-eventsShownMax).join("\n"));
  if (earlier.length === 0) return last;
  return `<details><summary>${countText(earlier.length)} earlier events</summary>${escapeHtml(earlier.join("\n"))}</details>${last}`;
}
