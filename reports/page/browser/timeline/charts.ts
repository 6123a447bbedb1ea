/*
 * Latency and throughput for each kind of call, over the visible part of the timeline. Periods of faults are shaded.
 */
import uPlot from "uplot";
import { type Colours, smallFont } from "./canvas.ts";
import type { Operation } from "./data.ts";
import type { Elements } from "./elements.ts";
import { leftPx, rightPx, type View } from "./view.ts";

const heightPx = 170;
const intervals = 80;
/** A logarithmic axis has no zero, and a history records a call within one millisecond as 0 ms. */
const latencyMinMs = 0.1;
/** Okabe and Ito's colours, which colour-blind readers can tell apart. Further kinds repeat them with dashes. */
const tones = ["#0072b2", "#e69f00", "#009e73", "#cc79a7", "#56b4e9", "#b8a600"];

export class Charts {
  readonly #elements: Elements;
  readonly #view: View;
  readonly #kinds: readonly string[];
  #plots: readonly uPlot[] = [];
  /** The colours and the width for which the plots were made. */
  #look = "";

  constructor(elements: Elements, view: View) {
    this.#elements = elements;
    this.#view = view;
    const accepted = view.data.clients.flatMap(({ operations }) => operations.filter(({ outcome }) => outcome === 0));
    this.#kinds = [...new Set(accepted.map(({ kind }) => kind))].sort((a, b) => (a < b ? -1 : 1));
  }

  draw(colours: Colours): void {
    const look = `${colours.ground} ${this.#view.widthPx}`;
    if (look !== this.#look) this.#create(colours);
    this.#look = look;
    const { latency, throughput } = seriesOf(this.#view, this.#kinds);
    this.#plots[0]?.setData(latency);
    this.#plots[1]?.setData(throughput);
  }

  #create(colours: Colours): void {
    for (const plot of this.#plots) plot.destroy();
    const series = this.#kinds.map((label, position): uPlot.Series => {
      const stroke = tones[position % tones.length] ?? colours.text;
      return {
        label,
        stroke,
        width: 1.5,
        dash: position < tones.length ? [] : [6, 3],
        points: { size: 4, fill: stroke },
      };
    });
    const notAccepted = { label: "not accepted", stroke: colours.text, dash: [2, 3], points: { show: false } };
    const { latency, throughput } = this.#elements;
    this.#plots = [
      new uPlot(optionsOf(this.#view, colours, series, "ms"), [[]], latency),
      new uPlot(optionsOf(this.#view, colours, [...series, notAccepted], "/s"), [[]], throughput),
    ];
  }
}

function optionsOf(view: View, colours: Colours, series: readonly uPlot.Series[], unit: "ms" | "/s"): uPlot.Options {
  const lines = { stroke: colours.line, width: 1 };
  const axis = { stroke: colours.quiet, font: smallFont, grid: lines, ticks: lines };
  const textIn = (of: string) => (_plot: uPlot, value: number | null) =>
    value === null ? "" : `${Number(value.toPrecision(4))} ${of}`;
  const values = (of: string) => (plot: uPlot, splits: number[]) => splits.map((split) => textIn(of)(plot, split));
  return {
    width: view.widthPx,
    height: heightPx,
    padding: [8, rightPx, 0, 0],
    cursor: { drag: { x: false, y: false }, y: false },
    scales: {
      x: { time: false, range: () => [view.fromMs / 1_000, view.toMs / 1_000] },
      y: unit === "ms" ? { distr: 3 } : { range: (_plot, _least, most) => [0, (most || 1) * 1.05] },
    },
    axes: [
      { ...axis, size: 28, values: values("s") },
      { ...axis, size: leftPx, values: values(unit), grid: { ...lines, show: unit !== "ms" } },
    ],
    series: [{ label: "time", value: textIn("s") }, ...series.map((one) => ({ ...one, value: textIn(unit) }))],
    hooks: { drawClear: [(plot) => shadeFaults(plot, view, colours)] },
  };
}

function shadeFaults({ ctx: context, bbox }: uPlot, view: View, colours: Colours): void {
  const xOf = (ms: number): number =>
    bbox.left + bbox.width * Math.max(0, Math.min(1, (ms - view.fromMs) / view.spanMs));
  context.save();
  context.fillStyle = colours.shade;
  context.beginPath();
  for (const { fromMs, toMs } of view.data.faultPeriods) {
    context.rect(xOf(fromMs), bbox.top, xOf(toMs) - xOf(fromMs), bbox.height);
  }
  context.fill();
  context.restore();
}

/** A call belongs to the interval in which it ended. */
function seriesOf(view: View, kinds: readonly string[]): { latency: uPlot.AlignedData; throughput: uPlot.AlignedData } {
  const intervalMs = view.spanMs / intervals;
  const ended = Array.from({ length: intervals }, (): Operation[] => []);
  for (const { operations } of view.data.clients) {
    for (const operation of operations) {
      if (operation.outcome === 3 || operation.toMs > view.toMs) continue;
      ended[Math.min(intervals - 1, Math.floor((operation.toMs - view.fromMs) / intervalMs))]?.push(operation);
    }
  }
  const times = ended.map((_calls, interval) => (view.fromMs + (interval + 0.5) * intervalMs) / 1_000);
  const accepted = kinds.map((name) =>
    ended.map((calls) => calls.filter(({ kind, outcome }) => kind === name && outcome === 0)),
  );
  const perSecond = (calls: number): number => (calls * 1_000) / intervalMs;
  const slowest = (calls: readonly Operation[]): number | null =>
    calls.length === 0 ? null : calls.reduce((most, { fromMs, toMs }) => Math.max(most, toMs - fromMs), latencyMinMs);
  return {
    latency: [times, ...accepted.map((ofKind) => ofKind.map(slowest))],
    throughput: [
      times,
      ...accepted.map((ofKind) => ofKind.map(({ length }) => perSecond(length * view.data.sampledEvery))),
      ended.map((calls) => perSecond(calls.filter(({ outcome }) => outcome !== 0).length)),
    ],
  };
}
