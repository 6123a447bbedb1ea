/*
 * The last sections of a page: the figures and commands of the whole run, its plan, and the events of a small scope.
 */

import { ranCommands } from "../../scenarios/history/tested.ts";
import { isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { machinesText } from "../../scenarios/plan/hazards.ts";
import { toStored } from "../../scenarios/plan/plan-format.ts";
import type { Trace } from "../../scenarios/verdict/run-result.ts";
import { tallyOfRun } from "../../scenarios/verdict/run-tally.ts";
import { toolVersion } from "../../scenarios/version.ts";
import { callCountOf } from "../explain/account-text.ts";
import { repeatLine } from "../explain/repeat-line.ts";
import { amountText, countText, durationText, escapeHtml, htmlTable } from "../host/html.ts";
import type { PicturedRun } from "./diagram/picture.ts";
import { commandBox } from "./notes.ts";

/** Of each step, the page has the last events. */
const eventsShownMax = 200;
/** The page only counts these parts of a plan. */
const longLists = ["steps", "clients", "watches"];

export function aboutSection(run: PicturedRun): string {
  const facts = factsOf(run).flatMap(([name, value]) =>
    value === undefined ? [] : `<div><dt>${name}</dt><dd>${escapeHtml(value)}</dd></div>`,
  );
  return [
    '<h2 id="run">The whole run</h2>',
    `<dl class="facts">${facts.join("")}</dl>`,
    commandBox(...commandsOf(run)),
    planDetails(run),
  ].join("\n");
}

function factsOf(run: PicturedRun): readonly (readonly [name: string, value: string | undefined])[] {
  const { unavailableMs, simulatedMs } = run;
  return [
    [
      run.scope === undefined ? "calls" : "steps",
      ranCommands(run) ? undefined : countText(callCountOf(tallyOfRun(run), run.operations)),
    ],
    ["simulated time", simulatedMs === undefined ? undefined : durationText(simulatedMs)],
    ["took", durationText(run.wallMs)],
    ["digest", run.digest],
    ["made by", run.tool === toolVersion ? undefined : run.tool],
    ["machines", run.world === "sim" && isGuestPlan(run.plan) ? machinesText(run.plan) : undefined],
    [
      "longest time without an acknowledged write",
      unavailableMs === undefined ? undefined : durationText(unavailableMs),
    ],
  ];
}

/** What the reader can run next. Only the plan of a drill is complete: programs and runbooks make their own calls. */
function commandsOf(run: PicturedRun): readonly (readonly [purpose: string, command: string])[] {
  const { repeatPlan = repeatLine(run) } = run;
  const again = ["run it again", repeatLine(run)] as const;
  return repeatPlan === repeatLine(run) ? [again] : [again, ["run the same plan", repeatPlan]];
}

function planDetails({ plan }: PicturedRun): string {
  if (plan === undefined) return "";
  const counted = (name: string, value: unknown): unknown =>
    Array.isArray(value) && longLists.includes(name) ? `${value.length} ${name}, in plan.json` : value;
  return `<details><summary>Plan</summary><pre>${escapeHtml(JSON.stringify(toStored(plan), counted, 2))}</pre></details>`;
}

/** The output of `faultline replay --trace`, for readers without scripts and for the browser's search. */
export function eventSection({ parts }: Trace): string {
  const rows = parts.map(({ title = "", events }) => {
    const earlier = events.length - eventsShownMax;
    const lines = earlier > 0 ? [`… ${amountText(earlier, "earlier event")}`, ...events.slice(earlier)] : events;
    return [escapeHtml(title), escapeHtml(lines.join("\n"))];
  });
  const columns = { step: "mono", events: "mono" } as const;
  return `<details><summary>The events of each step in the picture</summary>${htmlTable(columns, rows)}</details>`;
}
