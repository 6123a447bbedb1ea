/*
 * Draws the timeline and the charts below it, and draws them again after each change.
 */

import type { Timeline } from "../../../explain/history/timeline.ts";
import { countCalls, drawAxis, drawOverview } from "./axis.ts";
import { readColours } from "./canvas.ts";
import { Charts } from "./charts.ts";
import { dataOf } from "./data.ts";
import { showDetails } from "./details.ts";
import { drawRows } from "./draw.ts";
import { type Elements, findElements } from "./elements.ts";
import { followLinks } from "./links.ts";
import { listen, showTools } from "./pointer.ts";
import { layoutOf, type Row, rowOf } from "./rows.ts";
import { View } from "./view.ts";

export function showTimeline(timeline: Timeline): void {
  const elements = findElements();
  const data = dataOf(timeline);
  let isWaiting = false;
  /** Draws before the next frame, once for all changes until then. */
  const redraw = (): void => {
    if (isWaiting) return;
    isWaiting = true;
    requestAnimationFrame(() => {
      isWaiting = false;
      draw();
    });
  };
  const view = new View(data, redraw);
  let colours = readColours();
  let counts = countCalls(data, view.innerPx);
  let layout = layoutOf(view);
  // A history without times, or with few calls, has no charts.
  const charts = document.getElementById("latency") && new Charts(view);
  const draw = (): void => {
    layout = layoutOf(view);
    drawAxis(elements.axis, view, colours);
    drawOverview(elements.overview, view, colours, counts);
    drawRows(elements.lanes, view, colours, layout);
    charts?.draw(colours);
    if (view.selected !== undefined) showDetails(elements.picked, view.selected, view);
    else elements.picked.textContent = "Click a call, watch, member or fault to keep its details here.";
    showTools(elements, view);
    const row = view.sought && rowOf(layout, view.sought);
    view.sought = undefined;
    if (row !== undefined) scrollToRow(elements, row);
    keepView();
  };
  const resize = (): void => {
    view.widthPx = Math.max(300, elements.lanes.parentElement?.clientWidth ?? 0);
    counts = countCalls(data, view.innerPx);
    redraw();
  };

  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => {
    colours = readColours();
    redraw();
  });
  addEventListener("resize", resize);
  listen(elements, view, () => layout);
  resize();
  const keepView = followLinks(elements, view);
  draw();
}

/** Scrolls as little as possible. The axis and the details stick to the edges of the window, and cover the rows there. */
function scrollToRow({ overview, axis, lanes, picked }: Elements, { top, height }: Row): void {
  const marginPx = 12;
  const y = lanes.getBoundingClientRect().top + top;
  const abovePx = overview.offsetHeight + axis.offsetHeight + marginPx - y;
  const belowPx = y + height + marginPx + picked.offsetHeight - innerHeight;
  scrollBy(0, abovePx > 0 ? -abovePx : Math.max(0, belowPx));
}
