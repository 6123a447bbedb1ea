/*
 * The two strips above the rows: the whole run with its calls and faults, and the time axis of the visible part.
 */
import { historyTimeText } from "../../../host/html.ts";
import { type Colours, outcomeTones, type Painting, prepareCanvas } from "./canvas.ts";
import type { PageData } from "./data.ts";
import { leftPx, type View } from "./view.ts";

const axisHeight = 26;
const overviewHeight = 44;

interface Ticks {
  readonly stepMs: number;
  readonly times: readonly number[];
}

/** Round times about 110 pixels apart. */
export function ticksOf(view: View): Ticks {
  const { ownTimes } = view.data;
  const apartPx = ownTimes === undefined ? 110 : Math.max(110, 9 * `${ownTimes.at(-1)}`.length);
  const roughMs = Math.max(ownTimes ? 1 : 0, view.spanMs / Math.max(2, (view.widthPx - leftPx) / apartPx));
  const power = 10 ** Math.floor(Math.log10(roughMs));
  const stepMs = ([1, 2, 5].find((factor) => factor * power >= roughMs) ?? 10) * power;
  const times: number[] = [];
  for (let n = Math.ceil(view.fromMs / stepMs); n * stepMs <= view.toMs + stepMs * 1e-6; n++) times.push(n * stepMs);
  return { stepMs, times };
}

/** A time with as many digits as the ticks of the view need. */
export function tickText(ms: number, view: View): string {
  if (view.data.ownTimes !== undefined) return historyTimeText(ms, view.data.ownTimes);
  const { stepMs } = ticksOf(view);
  if (view.data.endMs < 1_000 || stepMs < 1) return `${ms.toFixed(stepMs < 1 ? 2 : 0)} ms`;
  const digits = stepMs >= 1_000 ? 0 : stepMs >= 100 ? 1 : stepMs >= 10 ? 2 : 3;
  return `${(ms / 1_000).toFixed(digits)} s`;
}

export function drawAxis(canvas: HTMLCanvasElement, view: View, colours: Colours): void {
  const context = prepareCanvas(canvas, view.widthPx, axisHeight);
  context.fillStyle = colours.quiet;
  context.fillText("time", 12, axisHeight / 2);
  context.textAlign = "center";
  for (const ms of ticksOf(view).times) {
    const x = view.xOf(ms);
    context.fillRect(x, axisHeight - 5, 1, 5);
    const text = tickText(ms, view);
    const half = context.measureText(text).width / 2;
    context.fillText(text, Math.min(x, view.widthPx - half - 3), axisHeight / 2 - 1);
  }
}

/** Calls begun in each pixel column of the whole run, by outcome. */
export interface CallCounts {
  readonly columns: number;
  readonly byOutcome: readonly Uint32Array[];
  readonly most: number;
}

export function countCalls({ clients, endMs }: PageData, innerPx: number): CallCounts {
  const columns = Math.max(50, Math.floor(innerPx));
  const byOutcome = Array.from({ length: 4 }, () => new Uint32Array(columns));
  const all = new Uint32Array(columns);
  for (const { operations } of clients) {
    for (const { fromMs, outcome } of operations) {
      const column = Math.min(columns - 1, Math.floor((fromMs / endMs) * columns));
      for (const counts of [byOutcome[outcome], all]) {
        if (counts !== undefined) counts[column] = (counts[column] ?? 0) + 1;
      }
    }
  }
  return { columns, byOutcome, most: all.reduce((most, count) => Math.max(most, count), 1) };
}

export function drawOverview(canvas: HTMLCanvasElement, view: View, colours: Colours, counts: CallCounts): void {
  const context = prepareCanvas(canvas, view.widthPx, overviewHeight);
  const { data, innerPx } = view;
  const xOf = (ms: number): number => leftPx + (ms / data.endMs) * innerPx;
  const height = overviewHeight - 6;
  context.fillStyle = colours.quiet;
  context.fillText("whole run", 12, overviewHeight / 2 - 7);
  context.fillText("calls, faults", 12, overviewHeight / 2 + 8);
  context.fillStyle = colours.panel;
  context.fillRect(leftPx, 3, innerPx, height);
  drawCounts({ context, view, colours }, counts);
  for (const { atMs, result } of data.faults) {
    context.fillStyle = result === "done" ? colours.fault : colours.quiet;
    context.fillRect(xOf(atMs), 3, 1.5, height);
  }
  // Everything outside the visible part is dimmed.
  context.fillStyle = colours.ground;
  context.globalAlpha = 0.72;
  context.fillRect(leftPx, 3, xOf(view.fromMs) - leftPx, height);
  context.fillRect(xOf(view.toMs), 3, leftPx + innerPx - xOf(view.toMs), height);
  context.globalAlpha = 1;
  context.strokeStyle = colours.link;
  context.lineWidth = 1.5;
  context.strokeRect(xOf(view.fromMs), 3, Math.max(2, xOf(view.toMs) - xOf(view.fromMs)), height);
  drawEvidenceMarks({ context, view, colours }, xOf);
}

function drawCounts({ context, view, colours }: Painting, { columns, byOutcome, most }: CallCounts): void {
  const tones = outcomeTones(colours);
  for (let column = 0; column < columns; column++) {
    let y = overviewHeight - 3;
    const x = leftPx + (column / columns) * view.innerPx;
    for (const [outcome, tone] of tones.entries()) {
      const count = byOutcome[outcome]?.[column] ?? 0;
      if (count === 0) continue;
      const height = Math.max(1, (count / most) * (overviewHeight - 8));
      context.fillStyle = tone;
      context.fillRect(x, y - height, Math.max(1, view.innerPx / columns), height);
      y -= height;
    }
  }
}

/** A triangle for each call and watch that is evidence of a violation, so that the reader knows where to look. */
function drawEvidenceMarks({ context, view, colours }: Painting, xOf: (ms: number) => number): void {
  const { clients, watches } = view.data;
  const items = [...clients.flatMap(({ operations }) => operations), ...watches.flatMap((lane) => lane.watches)];
  context.fillStyle = colours.evidence;
  for (const { fromMs } of items.filter(({ isEvidence }) => isEvidence)) drawTriangle(context, xOf(fromMs), 0);
}

/** Points downwards. */
export function drawTriangle(context: CanvasRenderingContext2D, x: number, top: number): void {
  context.beginPath();
  context.moveTo(x - 5, top);
  context.lineTo(x + 5, top);
  context.lineTo(x, top + 8);
  context.closePath();
  context.fill();
}
