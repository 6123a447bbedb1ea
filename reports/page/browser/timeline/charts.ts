/*
 * Latency and throughput for each kind of call, over the visible part of the timeline. Periods of faults are shaded.
 */

import uPlot from "uplot";
import { elementOf } from "../dom.ts";
import { ticksOf, tickText } from "./axis.ts";
import { type Colours, smallFont } from "./canvas.ts";
import type { Operation } from "./data.ts";
import { leftPx, rightPx, type View } from "./view.ts";

const heightPx = 170;
/** An interval should hold several calls, or the throughput shows only single ones. */
const callsPerInterval = 8;
const intervalsMin = 8;
const intervalsMax = 80;
/** A logarithmic axis has no zero, and a history records a call within one millisecond as 0 ms. */
const latencyMinMs = 0.1;
/** Four of Okabe and Ito's colours, which colour-blind readers can tell apart as thin lines. */
const tones = ["#0072b2", "#e69f00", "#009e73", "#cc79a7"];
/** With more kinds than colours, the rarest kinds share one series. The table below the charts has each kind. */
const otherKinds = "other kinds";

export class Charts {
  readonly #view: View;
  readonly #kinds: readonly string[];
  #plots: readonly uPlot[] = [];
  /** The colours and the width for which the plots were made. */
  #look = "";

  constructor(view: View) {
    this.#view = view;
    const accepted = view.data.clients.flatMap(({ operations }) => operations.filter(({ outcome }) => outcome === 0));
    const kinds = [...Map.groupBy(accepted, ({ kind }) => kind)]
      .sort(([, a], [, b]) => b.length - a.length)
      .map(([kind]) => kind);
    this.#kinds = kinds.length > tones.length ? [...kinds.slice(0, tones.length - 1), otherKinds] : kinds;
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
      const stroke = tones[position] ?? colours.text;
      return {
        label,
        stroke,
        width: 1.5,
        points: { size: 4, fill: stroke },
      };
    });
    const notAccepted = { label: "not accepted", stroke: colours.text, dash: [2, 3], points: { show: false } };
    this.#plots = [
      new uPlot(optionsOf(this.#view, colours, series, "ms"), [[]], elementOf("latency", HTMLElement)),
      new uPlot(
        optionsOf(this.#view, colours, [...series, notAccepted], "/s"),
        [[]],
        elementOf("throughput", HTMLElement),
      ),
    ];
  }
}

function optionsOf(view: View, colours: Colours, series: readonly uPlot.Series[], unit: "ms" | "/s"): uPlot.Options {
  const lines = { stroke: colours.line, width: 1 };
  const axis = { stroke: colours.quiet, font: smallFont, grid: lines, ticks: lines };
  const valueText = (_plot: uPlot, value: number | null) =>
    value === null ? "" : `${Number(value.toPrecision(4))} ${unit}`;
  const timeText = (_plot: uPlot, ms: number | null) => (ms === null ? "" : tickText(ms, view));
  const each = (text: typeof valueText) => (plot: uPlot, splits: number[]) => splits.map((split) => text(plot, split));
  return {
    width: view.widthPx,
    height: heightPx,
    padding: [8, rightPx, 0, 0],
    legend: { markers: { dash: (plot, position) => (plot.series[position]?.dash ? "dotted" : "solid") } },
    cursor: { drag: { x: false, y: false }, y: false },
    scales: {
      x: { time: false, range: () => [view.fromMs, view.toMs] },
      y: unit === "ms" ? { distr: 3 } : { range: (_plot, _least, most) => [0, (most || 1) * 1.05] },
    },
    axes: [
      { ...axis, size: 28, splits: () => [...ticksOf(view).times], values: each(timeText) },
      { ...axis, size: leftPx, values: each(valueText), grid: { ...lines, show: unit !== "ms" } },
    ],
    series: [{ label: "time", value: timeText }, ...series.map((one) => ({ ...one, value: valueText }))],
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
  const visible = view.data.clients.flatMap(({ operations }) =>
    operations.filter(({ outcome, toMs }) => outcome !== 3 && toMs >= view.fromMs && toMs <= view.toMs),
  );
  const intervals = Math.max(intervalsMin, Math.min(intervalsMax, Math.floor(visible.length / callsPerInterval)));
  const intervalMs = view.spanMs / intervals;
  const ended = Array.from({ length: intervals }, (): Operation[] => []);
  for (const operation of visible) {
    ended[Math.min(intervals - 1, Math.floor((operation.toMs - view.fromMs) / intervalMs))]?.push(operation);
  }
  const times = ended.map((_calls, interval) => view.fromMs + (interval + 0.5) * intervalMs);
  const accepted = kinds.map((name) =>
    ended.map((calls) =>
      calls.filter(({ kind, outcome }) => (kinds.includes(kind) ? kind : otherKinds) === name && outcome === 0),
    ),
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
