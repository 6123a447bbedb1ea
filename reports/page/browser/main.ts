/*
 * Starts the script of the run page: unpacks the data, draws the timeline, and draws it again after each change.
 */
import { countCalls, drawAxis, drawOverview } from "./axis.ts";
import { readColours } from "./canvas.ts";
import { unpackData } from "./data.ts";
import { showDetails } from "./details.ts";
import { drawRows } from "./draw.ts";
import { findElements } from "./elements.ts";
import { followLinks } from "./links.ts";
import { listen } from "./pointer.ts";
import { layoutOf } from "./rows.ts";
import { View } from "./view.ts";

async function start(): Promise<void> {
  const elements = findElements();
  const data = await unpackData(document.getElementById("lanes-data")?.textContent?.trim() ?? "");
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
  const draw = (): void => {
    layout = layoutOf(view);
    drawAxis(elements.axis, view, colours);
    drawOverview(elements.overview, view, colours, counts);
    drawRows(elements.lanes, view, colours, layout);
    if (view.selected !== undefined) showDetails(elements.picked, view.selected);
    else elements.picked.textContent = "Click a call, watch, member or fault to keep its details here.";
  };
  const resize = (): void => {
    view.widthPx = Math.max(480, elements.lanes.parentElement?.clientWidth ?? 0);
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
  followLinks(elements, view);
  document.documentElement.dataset["ready"] = "true";
}

start().catch((error: unknown) => {
  const place = document.getElementById("picked");
  const reason = error instanceof Error ? error.message : String(error);
  if (place === null) return;
  place.textContent = `This browser cannot draw the timeline: ${reason}. The rest of the page is complete without it.`;
});
