/*
 * Finds the item at a position of the timeline, and writes its details as text. Nothing here is ever set as markup,
 * because keys and values may contain anything.
 */
import { faultLabel, historyTimeText } from "../../../host/html.ts";
import { type Child, element } from "../../../host/markup.ts";
import { fill } from "../dom.ts";
import { type Activity, spansWithin } from "./data.ts";
import type { Layout } from "./rows.ts";
import { type Item, leftPx, type View } from "./view.ts";

/** Pixels by which the pointer may miss an item. */
const slackPx = 4;

export function itemAt(view: View, { rows }: Layout, x: number, y: number): Item | undefined {
  const row = rows.find(({ top, height }) => y >= top && y < top + height);
  if (row === undefined || x < leftPx - 2) return undefined;
  const ms = view.msOf(x);
  const slackMs = view.msOf(x + slackPx) - ms;
  switch (row.kind) {
    case "title":
    case "phases":
      return undefined;
    case "faults": {
      const fault = nearest(view.data.faults, ms, slackMs * 2);
      return fault && { kind: "fault", fault };
    }
    case "member": {
      const span = row.lane.spans.find(({ fromMs, toMs }) => ms >= fromMs && ms < toMs);
      return span && { kind: "member", name: row.label, span };
    }
    case "process": {
      const event = nearest(row.lane.events, ms, slackMs * 2);
      return event && { kind: "process", name: row.label, ...event };
    }
    case "client": {
      const operation = nearestSpan(row.lane.operations, ms, slackMs);
      return operation && { kind: "call", operation };
    }
    case "watch": {
      const watch = nearestSpan(row.lane.watches, ms, slackMs);
      return watch && { kind: "watch", watch, reply: nearest(watch.replies, ms, slackMs) };
    }
    default:
      return row satisfies never;
  }
}

function nearest<Point extends { readonly atMs: number }>(
  points: readonly Point[],
  ms: number,
  slackMs: number,
): Point | undefined {
  let best: Point | undefined;
  let bestMs = slackMs;
  for (const point of points) {
    const distanceMs = Math.abs(point.atMs - ms);
    if (distanceMs < bestMs || (best === undefined && distanceMs === bestMs)) {
      best = point;
      bestMs = distanceMs;
    }
  }
  return best;
}

/** At the same distance, evidence comes first: short calls may lie on one pixel. */
function nearestSpan<Span extends Activity>(spans: readonly Span[], ms: number, slackMs: number): Span | undefined {
  let best: Span | undefined;
  let bestMs = slackMs;
  for (const span of spansWithin(spans, { fromMs: ms - slackMs, toMs: ms + slackMs })) {
    const distanceMs = Math.max(0, span.fromMs - ms, ms - span.toMs);
    if (distanceMs > bestMs) continue;
    if (distanceMs < bestMs || best === undefined || span.isEvidence) {
      best = span;
      bestMs = distanceMs;
    }
  }
  return best;
}

const plain = (text: string): Child => text !== "" && element("div", {}, text);
const strong = (text: string): Child => element("div", {}, element("b", {}, text));
const quiet = (text: string): Child => element("div", { class: "quiet" }, text);

const outcomeTexts = ["accepted", "refused, no effect", "unknown: it may or may not have taken effect", "no answer"];
const evidenceLine = strong("evidence of a violation");

function linesOf(item: Item, { data: { ownTimes } }: View): Child[] {
  const timeText = (ms: number): string => historyTimeText(ms, ownTimes);
  switch (item.kind) {
    case "fault": {
      const { members, atMs, result, detail } = item.fault;
      return [
        strong(`${faultLabel(item.fault)} ${members.join(", ")}`),
        quiet(`at ${timeText(atMs)} · ${result}`),
        plain(detail),
      ];
    }
    case "member": {
      const { state, term, fromMs, toMs } = item.span;
      return [
        strong(`${item.name}: ${state}${term > 0 ? `, term ${term}` : ""}`),
        quiet(`${timeText(fromMs)} – ${timeText(toMs)}`),
      ];
    }
    case "process":
      return [strong(item.name), plain(item.text), quiet(timeText(item.atMs))];
    case "call": {
      const { id, fromMs, toMs, outcome, client, member, request, answer, isEvidence } = item.operation;
      const time = `${timeText(fromMs)} – ${timeText(toMs)}${ownTimes ? "" : ` (${(toMs - fromMs).toFixed(1)} ms)`}`;
      return [
        strong(`call ${id}: ${request}`),
        plain(`→ ${answer}`),
        quiet(`${outcomeTexts[outcome]} · client ${client} at member ${member} · ${time}`),
        isEvidence && evidenceLine,
      ];
    }
    case "watch": {
      const { id, fromMs, toMs, client, member, request, end, isEvidence } = item.watch;
      const time = `${timeText(fromMs)} – ${timeText(toMs)}`;
      return [
        strong(`watch ${id}`),
        plain(request),
        quiet(`client ${client} at member ${member} · ${time} · ${end}`),
        item.reply && plain(`${timeText(item.reply.atMs)}: ${item.reply.text}`),
        isEvidence && evidenceLine,
      ];
    }
    default:
      return item satisfies never;
  }
}

export function showDetails(place: HTMLElement, item: Item, view: View): void {
  fill(place, linesOf(item, view));
}
