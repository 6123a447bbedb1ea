/*
 * Finds the item at a position of the timeline, and writes its details as text. Nothing here is ever set as markup,
 * because keys and values may contain anything.
 */
import { firstIndex } from "../../../../scenarios/binary-search.ts";
import { secondsText } from "../../../html.ts";
import { element } from "../../../markup.ts";
import { fill } from "../dom.ts";
import type { Fault, Operation, Watch } from "./data.ts";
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
      const fault = nearest<Fault>(view.data.faults, ms, slackMs * 2);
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
      const operation = nearestSpan<Operation>(row.lane.operations, ms, slackMs);
      return operation && { kind: "call", operation };
    }
    case "watch": {
      const watch = nearestSpan<Watch>(row.lane.watches, ms, slackMs);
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
function nearestSpan<Span extends Operation | Watch>(
  spans: readonly Span[],
  ms: number,
  slackMs: number,
): Span | undefined {
  let best: Span | undefined;
  let bestMs = slackMs;
  for (let n = firstIndex(spans, ({ toMs }) => toMs >= ms - slackMs); n < spans.length; n++) {
    const span = spans[n];
    if (span === undefined || span.fromMs > ms + slackMs) break;
    const distanceMs = Math.max(0, span.fromMs - ms, ms - span.toMs);
    if (distanceMs > bestMs) continue;
    if (distanceMs < bestMs || best === undefined || span.isEvidence) {
      best = span;
      bestMs = distanceMs;
    }
  }
  return best;
}

interface Line {
  readonly text: string;
  readonly look?: "strong" | "quiet";
}

const outcomeTexts = ["accepted", "refused, no effect", "unknown: it may or may not have taken effect", "no answer"];
const evidenceLine = (isEvidence: boolean): Line[] =>
  isEvidence ? [{ look: "strong", text: "evidence of a violation" }] : [];

function linesOf(item: Item): Line[] {
  switch (item.kind) {
    case "fault": {
      const { fault, members, atMs, result, detail } = item.fault;
      return [
        { look: "strong", text: `${fault} ${members.join(", ")}` },
        { look: "quiet", text: `at ${secondsText(atMs)} · ${result}` },
        { text: detail },
      ];
    }
    case "member": {
      const { state, term, fromMs, toMs } = item.span;
      return [
        { look: "strong", text: `${item.name}: ${state}${term > 0 ? `, term ${term}` : ""}` },
        { look: "quiet", text: `${secondsText(fromMs)} – ${secondsText(toMs)}` },
      ];
    }
    case "process":
      return [
        { look: "strong", text: item.name },
        { text: item.text },
        { look: "quiet", text: secondsText(item.atMs) },
      ];
    case "call": {
      const { id, fromMs, toMs, outcome, client, member, request, answer, isEvidence } = item.operation;
      const time = `${secondsText(fromMs)} – ${secondsText(toMs)} (${(toMs - fromMs).toFixed(1)} ms)`;
      return [
        { look: "strong", text: `call ${id}: ${request}` },
        { text: `→ ${answer}` },
        { look: "quiet", text: `${outcomeTexts[outcome]} · client ${client} at member ${member} · ${time}` },
        ...evidenceLine(isEvidence),
      ];
    }
    case "watch": {
      const { id, fromMs, toMs, client, member, request, end, isEvidence } = item.watch;
      const time = `${secondsText(fromMs)} – ${secondsText(toMs)}`;
      return [
        { look: "strong", text: `watch ${id}` },
        { text: request },
        { look: "quiet", text: `client ${client} at member ${member} · ${time} · ${end}` },
        { text: item.reply === undefined ? "" : `${secondsText(item.reply.atMs)}: ${item.reply.text}` },
        ...evidenceLine(isEvidence),
      ];
    }
    default:
      return item satisfies never;
  }
}

export function showDetails(place: HTMLElement, item: Item): void {
  const lineOf = ({ text, look }: Line) =>
    text !== "" &&
    (look === "strong" ? element("div", {}, element("b", {}, text)) : element("div", { class: look }, text));
  fill(place, linesOf(item).map(lineOf));
}
