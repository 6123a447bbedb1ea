/*
 * Draws the rows of the timeline. Only the visible part is drawn, and calls that would share a pixel are joined, so
 * that a run of a hundred thousand calls scrolls smoothly.
 */

import { firstIndex } from "../../../../scenarios/binary-search.ts";
import { faultLabel } from "../../../host/html.ts";
import { drawTriangle, ticksOf } from "./axis.ts";
import {
  type Colours,
  fitText,
  hatch,
  normalFont,
  outcomeTones,
  type Painting,
  prepareCanvas,
  smallFont,
  titleFont,
} from "./canvas.ts";
import { type Fault, type Operation, spansWithin, type Watch } from "./data.ts";
import type { Layout, Row } from "./rows.ts";
import { leftPx, rightPx, type View } from "./view.ts";

export function drawRows(canvas: HTMLCanvasElement, view: View, colours: Colours, { rows, height }: Layout): void {
  const context = prepareCanvas(canvas, view.widthPx, height);
  const painting: Painting = { context, view, colours };
  drawBackground(painting, height);
  context.save();
  context.beginPath();
  context.rect(leftPx - 2, 0, view.innerPx + 4, height);
  context.clip();
  for (const row of rows) drawRow(painting, row);
  context.restore();
  for (const row of rows) drawLabel(painting, row);
  context.fillStyle = colours.line;
  context.fillRect(leftPx - 3, 0, 1, height);
}

/** Periods of faults as tinted columns, time marks as lines, faults as broken lines. */
function drawBackground({ context, view, colours }: Painting, height: number): void {
  context.fillStyle = colours.shade;
  context.beginPath();
  for (const { fromMs, toMs } of view.data.faultPeriods) {
    context.rect(view.visibleX(fromMs), 0, view.visibleX(toMs) - view.visibleX(fromMs), height);
  }
  context.fill();
  context.fillStyle = colours.line;
  for (const ms of ticksOf(view).times) context.fillRect(view.xOf(ms), 0, 1, height);
  context.globalAlpha = 0.45;
  context.lineWidth = 1;
  context.setLineDash([3, 4]);
  for (const { atMs, result } of view.data.faults) {
    const x = view.xOf(atMs);
    if (x < leftPx || x > view.widthPx - rightPx) continue;
    context.strokeStyle = result === "done" ? colours.fault : colours.quiet;
    context.beginPath();
    context.moveTo(x, 18);
    context.lineTo(x, height);
    context.stroke();
  }
  context.setLineDash([]);
  context.globalAlpha = 1;
}

function drawLabel({ context, colours }: Painting, { kind, label, top, height }: Row): void {
  if (height < 12) return;
  const isTitle = kind === "title";
  context.textAlign = "left";
  context.font = isTitle ? titleFont : normalFont;
  context.fillStyle = isTitle ? colours.quiet : colours.text;
  context.fillText(fitText(context, isTitle ? label.toUpperCase() : label, leftPx - 24), 12, top + height / 2);
}

function drawRow(painting: Painting, row: Row): void {
  if (row.kind === "phases") drawPhases(painting, row);
  else if (row.kind === "faults") drawFaults(painting, row);
  else if (row.kind === "member") drawMember(painting, row);
  else if (row.kind === "process") drawProcess(painting, row);
  else if (row.kind === "client") drawClient(painting, row);
  else if (row.kind === "watch") drawWatches(painting, row);
  else row.kind satisfies "title"; // has only its label
}

const phaseTexts: { readonly [phase: string]: string } = {
  safety: "safety: faults happen",
  liveness: "liveness: writes must succeed again",
  final: "final reads",
};

/** The visible part of each phase; one that is not visible has no width. */
function phaseBoxes(view: View): { readonly phase: string; readonly x: number; readonly width: number }[] {
  const { phases, endMs } = view.data;
  return phases.map(({ phase, atMs }, position) => {
    const x = view.visibleX(atMs);
    return { phase, x, width: view.visibleX(phases[position + 1]?.atMs ?? endMs) - x };
  });
}

function drawPhases({ context, view, colours }: Painting, { top, height }: Row): void {
  for (const { phase, x, width } of phaseBoxes(view)) {
    if (width <= 0) continue;
    context.fillStyle = colours.line;
    context.fillRect(x, top + 2, 1.5, height - 4);
    context.fillStyle = colours.quiet;
    context.fillText(fitText(context, phaseTexts[phase] ?? phase, width - 10), x + 6, top + height / 2);
  }
}

/** The faults alternate between two lines. Repairs have a third, so that they never cut off the label of a fault. */
function drawFaults(painting: Painting, { top, height }: Row): void {
  const { view } = painting;
  const shown = view.data.faults.filter(({ atMs }) => atMs >= view.fromMs && atMs <= view.toMs);
  const faults = shown.filter(({ isRepair }) => !isRepair);
  const lines = [
    faults.filter((_, at) => at % 2 === 0),
    faults.filter((_, at) => at % 2 === 1),
    shown.filter(({ isRepair }) => isRepair),
  ];
  for (const [at, line] of lines.entries()) drawFaultLine(painting, line, top + (height * (at + 0.5)) / lines.length);
}

function drawFaultLine({ context, view, colours }: Painting, shown: readonly Fault[], y: number): void {
  for (const [position, event] of shown.entries()) {
    const { atMs, members, result } = event;
    const x = view.xOf(atMs);
    const isDone = result === "done";
    drawDiamond(context, x, y);
    if (isDone) {
      context.fillStyle = colours.fault;
      context.fill();
    } else {
      context.strokeStyle = colours.quiet;
      context.lineWidth = 1.2;
      context.stroke();
    }
    const next = shown[position + 1];
    const labelMax = (next === undefined ? view.widthPx - rightPx : view.xOf(next.atMs) - 10) - x - 10;
    const text = `${[faultLabel(event), members.join(",")].filter((part) => part !== "").join(" ")}${isDone ? "" : " (skipped)"}`;
    context.fillStyle = isDone ? colours.text : colours.quiet;
    context.fillText(fitText(context, text, labelMax), x + 9, y);
  }
}

function drawDiamond(context: CanvasRenderingContext2D, x: number, y: number): void {
  context.beginPath();
  context.moveTo(x, y - 6);
  context.lineTo(x + 6, y);
  context.lineTo(x, y + 6);
  context.lineTo(x - 6, y);
  context.closePath();
}

/** A change of the process's state is a diamond, and its own event or line of output a tick. Texts follow as they fit. */
function drawProcess({ context, view, colours }: Painting, row: Extract<Row, { readonly kind: "process" }>): void {
  const middle = row.top + row.height / 2;
  const shown = row.lane.events.filter(({ atMs }) => atMs >= view.fromMs && atMs <= view.toMs);
  context.fillStyle = colours.text;
  for (const [position, { atMs, text, isOfState }] of shown.entries()) {
    const x = view.xOf(atMs);
    if (isOfState) {
      drawDiamond(context, x, middle);
      context.fill();
    } else context.fillRect(x, middle - 6, 2, 12);
    const roomPx = view.xOf(shown[position + 1]?.atMs ?? view.toMs) - x - 18;
    context.fillText(fitText(context, text, roomPx), x + 9, middle);
  }
}

const darkText = "#2b2000";
const lightText = "#ffffff";

function drawMember({ context, view, colours }: Painting, row: Extract<Row, { readonly kind: "member" }>): void {
  const looks = {
    leader: { fill: colours.leader, text: lightText, name: "leader" },
    candidate: { fill: colours.candidate, text: darkText, name: "candidate" },
    preCandidate: { fill: colours.pre, text: darkText, name: "pre-candidate" },
    follower: { fill: colours.follower, text: colours.laneText, name: "follower" },
    down: { fill: colours.down, text: lightText, name: "down" },
    paused: { fill: colours.paused, text: lightText, name: "paused" },
    unreachable: { fill: colours.unseen, text: colours.laneText, name: "no answer" },
    unseen: { fill: colours.unseen, text: colours.laneText, name: "" },
  };
  const y = row.top + 3;
  const height = row.height - 6;
  for (const span of spansWithin(row.lane.spans, view)) {
    const { fill, text, name } = looks[span.state];
    const x = view.visibleX(span.fromMs);
    const width = Math.max(1, view.visibleX(span.toMs) - x);
    context.fillStyle = fill;
    context.fillRect(x, y, width, height);
    if (span.state === "down") hatch(context, { x, y, width, height }, lightText);
    if (width > 3) {
      context.fillStyle = colours.ground;
      context.fillRect(x + width - 1, y, 1, height);
    }
    const hasTerm = span.term > 0 && !["down", "unseen", "unreachable"].includes(span.state);
    context.fillStyle = text;
    const label = fitText(context, hasTerm ? `${name} · term ${span.term}` : name, width - 12);
    context.fillText(label, x + 6, row.top + row.height / 2);
  }
}

function drawClient(painting: Painting, row: Extract<Row, { readonly kind: "client" }>): void {
  const { context, view, colours } = painting;
  const tones = outcomeTones(colours);
  const y = row.top + 2;
  const height = Math.max(3, row.height - 5);
  /** Calls narrower than a pixel share a column. It has the colour of the worst outcome. */
  let column: { readonly x: number; outcome: number } | undefined;
  const drawColumn = (): void => {
    if (column === undefined) return;
    context.fillStyle = tones[column.outcome] ?? "";
    context.fillRect(column.x, y, 1, height);
    column = undefined;
  };
  const marked: Operation[] = [];
  for (const operation of spansWithin(row.lane.operations, view)) {
    const { id, outcome } = operation;
    const x = view.visibleX(operation.fromMs);
    const width = view.visibleX(operation.toMs) - x;
    if (operation.isEvidence || isSelected(view, operation)) marked.push(operation);
    if (width < 1.5 && view.found === undefined) {
      if (column?.x !== Math.floor(x)) {
        drawColumn();
        column = { x: Math.floor(x), outcome };
      }
      column.outcome = Math.max(column.outcome, outcome);
      continue;
    }
    drawColumn();
    const isDimmed = view.found?.has(id) === false;
    context.globalAlpha = isDimmed ? 0.13 : 1;
    context.fillStyle = tones[outcome] ?? "";
    context.fillRect(x, y, Math.max(1.5, width - (width > 4 ? 1 : 0)), height);
    if (outcome >= 2 && width > 6) hatch(context, { x, y, width: width - 1, height }, "#000000");
    if (height >= 12 && width > 40 && !isDimmed) {
      context.font = smallFont;
      context.fillStyle = darkText;
      const text = `${operation.request} → ${operation.answer}`;
      context.fillText(fitText(context, text, width - 8), x + 4, y + height / 2 + 0.5);
      context.font = normalFont;
    }
    context.globalAlpha = 1;
  }
  drawColumn();
  for (const operation of marked) drawMark(painting, operation, { y, height });
}

const isSelected = ({ selected }: View, operation: Operation): boolean =>
  selected?.kind === "call" && selected.operation === operation;

/** A frame around a call that is evidence or selected; evidence has a triangle too. */
function drawMark(
  { context, view, colours }: Painting,
  operation: Operation,
  { y, height }: { readonly y: number; readonly height: number },
): void {
  const x = view.visibleX(operation.fromMs);
  const width = Math.max(4, view.visibleX(operation.toMs) - x);
  if (operation.isEvidence) {
    context.fillStyle = colours.evidence;
    drawTriangle(context, x + width / 2, y - 6);
  }
  const isChosen = isSelected(view, operation);
  context.strokeStyle = isChosen ? colours.text : colours.evidence;
  context.lineWidth = isChosen ? 2.5 : 2;
  context.strokeRect(x - 1, y - 1, width + 2, height + 2);
}

function drawWatches(painting: Painting, row: Extract<Row, { readonly kind: "watch" }>): void {
  const { context, view, colours } = painting;
  const y = row.top + row.height / 2;
  for (const watch of spansWithin(row.lane.watches, view)) {
    const x = view.visibleX(watch.fromMs);
    const end = view.visibleX(watch.toMs);
    const isChosen = view.selected?.kind === "watch" && view.selected.watch === watch;
    const thickness = isChosen ? 4 : watch.isEvidence ? 3 : 2;
    context.fillStyle = watch.isEvidence ? colours.evidence : colours.progress;
    context.fillRect(x, y - Math.floor(thickness / 2), Math.max(1, end - x), thickness);
    context.fillRect(x, y - 5, 1.5, 10);
    context.fillRect(end - 1.5, y - 5, 1.5, 10);
    drawReplies(painting, watch, y);
  }
}

/** Events as discs, progress notifications as circles, a cancellation as a cross. */
function drawReplies({ context, view, colours }: Painting, { replies }: Watch, y: number): void {
  let lastX = Number.NEGATIVE_INFINITY;
  for (let n = firstIndex(replies, ({ atMs }) => atMs >= view.fromMs); n < replies.length; n++) {
    const reply = replies[n];
    if (reply === undefined || reply.atMs > view.toMs) break;
    const x = view.xOf(reply.atMs);
    if (reply.kind === 3) {
      context.strokeStyle = colours.fault;
      context.lineWidth = 2;
      context.beginPath();
      context.moveTo(x - 4, y - 4);
      context.lineTo(x + 4, y + 4);
      context.moveTo(x + 4, y - 4);
      context.lineTo(x - 4, y + 4);
      context.stroke();
    } else if (reply.kind !== 2 && x - lastX >= 1.5) {
      const hasEvents = reply.kind === 0;
      context.fillStyle = hasEvents ? colours.reply : colours.ground;
      context.strokeStyle = colours.reply;
      context.lineWidth = 1;
      context.beginPath();
      context.arc(x, y, hasEvents ? 3.2 : 2.6, 0, 2 * Math.PI);
      context.fill();
      if (!hasEvents) context.stroke();
      lastX = x;
    }
  }
}
