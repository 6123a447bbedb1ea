/*
 * The sections of a page about the whole run: its timeline, its latency and throughput, and its faults. Only the timeline
 * and the charts need the page's script.
 */

import type { FaultEvent } from "../../scenarios/history/history.ts";
import { memberTitle, type Tested } from "../../scenarios/history/tested.ts";
import { faultTable, isFaultName } from "../../scenarios/plan/faults/faults.ts";
import type { ClusterState } from "../../scenarios/verdict/run-result.ts";
import { type RecordedDrill, recordOf } from "../explain/drill-record.ts";
import type { ShownPair } from "../explain/history/pairs.ts";
import { figuresOf } from "../explain/history/summary.ts";
import type { Timeline } from "../explain/history/timeline.ts";
import { impactCellsOf, type WithImpacts } from "../explain/impact-table.ts";
import {
  amountText,
  countText,
  escapeHtml,
  faultLabel,
  htmlTable,
  latencyText,
  numberColumns,
  secondsText,
  utcText,
} from "../host/html.ts";
import { dataElement, pack } from "./document.ts";

/** The page says how many it leaves out. */
const faultsShownMax = 300;

export function timeSection(timeline: Timeline, title: string): string {
  const hasCalls = timeline.clients.length + timeline.watches.length > 0;
  const ofCalls = hasCalls ? "" : " hidden";
  return [
    `<h2 id="time">${title}</h2>`,
    '<div class="tools"><button id="zoom-in" type="button">Zoom in</button><button id="zoom-out" type="button">Zoom out</button><button id="zoom-all" type="button">Whole run</button>',
    `<input id="search"${ofCalls} type="search" autocomplete="off" placeholder="find a key, value or call id" aria-label="find a key, value or call id"><span id="search-count" class="quiet"></span>`,
    `<label${ofCalls}><input id="only-evidence" type="checkbox" autocomplete="off"> only rows with evidence</label>`,
    `<span class="hint">Drag to move; Ctrl + wheel or double-click to zoom. Keys: ← → move, + − 0 zoom${hasCalls ? ", n and p select a call, Enter the next one found" : ""}.</span></div>`,
    legendOf(timeline, hasCalls),
    '<div class="frame"><div class="top"><canvas id="overview" height="44"></canvas><canvas id="axis" height="26"></canvas></div><canvas id="lanes" height="300" tabindex="0" aria-label="members, clients and watches over time"></canvas>',
    '<div id="picked" aria-live="polite"></div></div><div id="tip"></div>',
    dataElement("lanes-data", pack(timeline)),
    timeline.omitted > 0
      ? `<p class="quiet">The timeline leaves out ${amountText(timeline.omitted, "accepted call")}, evenly over the run. history.jsonl has all calls.</p>`
      : "",
    "<noscript><p>The timeline needs a browser with scripts. The rest of the page does not.</p></noscript>",
  ].join("\n");
}

const callStates = {
  ok: "accepted",
  refused: "refused, no effect",
  unknown: "unknown outcome",
  open: "no answer",
  evidence: "evidence of a violation",
};
const roles = { leader: "leader", follower: "follower", candidate: "candidate" };
const memberStates = { paused: "paused", down: "down", unseen: "state not known" };

/** The colours of the timeline by their names in the style sheet. It names only the parts that the run has. */
function legendOf({ members, watches, faults }: Timeline, hasCalls: boolean): string {
  const hasRoles = members.some(({ spans }) => spans.some(({ state }) => state in roles));
  const texts = {
    ...(hasCalls && callStates),
    ...(hasRoles && roles),
    ...(members.length > 0 && memberStates),
    ...(watches.length > 0 && { reply: "watch events" }),
    ...(faults.length > 0 && { fault: "fault", shade: "fault lasts" }),
  };
  const swatches = Object.entries(texts).map(([name, text]) => `<span><i class="${name}"></i>${text}</span>`);
  return `<div class="legend">${swatches.join("")}</div>`;
}

/** Empty unless the runs are drills of an operator's nodes. */
export function recordSection(runs: readonly RecordedDrill[]): string {
  const facts = recordOf(runs).map(({ title, text }) => `<dt>${title}</dt><dd>${escapeHtml(text)}</dd>`);
  return facts.length === 0 ? "" : `<dl class="record">${facts.join("")}</dl>`;
}

export function clusterSection(cluster: ClusterState | undefined, tested: Tested | undefined): string {
  if (cluster === undefined) return "";
  const { nodes, problem, notes, commands } = cluster;
  const rows = nodes.map(({ name, endpoint, state }) => [memberTitle(name, tested), endpoint, state].map(escapeHtml));
  const remarks = [...(problem === undefined ? [] : [`The drill has stopped: ${problem}`]), ...notes];
  return [
    '<h2 id="nodes">Your nodes after the drill</h2>',
    htmlTable({ node: "mono", endpoint: "mono", state: "mono" }, rows),
    ...remarks.map((remark) => `<p>${escapeHtml(remark)}.</p>`),
    ...commands.map((command) => `<p>You must run:</p><pre>${escapeHtml(command)}</pre>`),
  ].join("\n");
}

export function impactSection(runs: readonly WithImpacts[], label = ""): string {
  const { columns, rows } = impactCellsOf(runs);
  if (rows.length === 0) return "";
  const hasOver = rows.flat().some((cell) => cell.startsWith("over "));
  const overNote = hasOver ? ' "over": the wait had not ended when it was last observed.' : "";
  return [
    `<h2 id="impact">Impact of each fault${label}</h2>`,
    `<p class="quiet">A row covers the time from its fault until the first fault after its repair.${overNote}</p>`,
    htmlTable(
      columns,
      rows.map((cells) => cells.map(escapeHtml)),
    ),
  ].join("\n");
}

/** @param label says which run the heading is about, if the page has two */
export function faultSection(faults: readonly FaultEvent[], label: string, { startedAt, tested }: WithImpacts): string {
  if (faults.length === 0) return "";
  const columns = {
    ...(startedAt && { UTC: "name" as const }),
    at: "number",
    fault: "name",
    nodes: "name",
    result: "name",
    detail: "text",
  } as const;
  /** Faults explained so far: only the first of each kind has its meaning beside it. */
  const explained = new Set<string>();
  const rows = faults.slice(0, faultsShownMax).map((event) => {
    const { atMs, fault, members, result, detail } = event;
    const meaning = isFaultName(fault) && !explained.has(fault) ? faultTable[fault].meaning : undefined;
    explained.add(fault);
    const stop = /[^.!?]$/.test(detail) ? "." : "";
    return [
      ...(startedAt ? [utcText(startedAt, atMs).slice(11)] : []),
      secondsText(atMs),
      escapeHtml(faultLabel(event)),
      escapeHtml(members.map((name) => memberTitle(name, tested)).join(", ")),
      result,
      `${escapeHtml(detail)}${meaning === undefined ? "" : `${stop} <span class="quiet">${escapeHtml(meaning)}</span>`}`,
    ];
  });
  return [
    `<h2 id="faults">Faults${label}</h2>`,
    '<p class="quiet">The table also lists repairs and skipped faults, so it can have more rows than there are faults with an effect.</p>',
    htmlTable(columns, rows),
    faults.length > faultsShownMax
      ? `<p class="quiet">${countText(faults.length - faultsShownMax)} more are in history.jsonl.</p>`
      : "",
  ].join("\n");
}

/** Fewer calls give no rate, and the timeline shows each of them. */
const chartedCallsMin = 50;

/** @param page.sharesMachine the nodes were real processes on the machine of the clients */
export function operationSection(
  pairs: readonly ShownPair[],
  { label, sharesMachine }: { readonly label: string; readonly sharesMachine: boolean },
): string {
  if (pairs.length < chartedCallsMin) return "";
  const time = (ms: number | undefined) => (ms === undefined ? "–" : latencyText(ms));
  const numbers = numberColumns("p50", "p99", "longest");
  const columns = { operation: "text", ...numbers } as const;
  const rows = figuresOf(pairs).map(({ op, p50Ms, p99Ms, maxMs }) => [
    escapeHtml(op),
    ...[p50Ms, p99Ms, maxMs].map(time),
  ]);
  return [
    `<h2 id="operations">Latency and throughput${label}</h2>`,
    sharesMachine
      ? '<p class="quiet">This is no benchmark: the nodes share the processor with the clients, and with any runs in parallel.</p>'
      : "",
    '<p class="quiet">The charts follow the zoom of the timeline. Shaded: a fault lasts. A p99 needs 100 accepted calls.</p>',
    '<h3>Slowest accepted call of each kind</h3><div id="latency"></div>',
    '<h3>Calls a second</h3><div id="throughput"></div>',
    htmlTable(columns, rows),
  ].join("\n");
}
