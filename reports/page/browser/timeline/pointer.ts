/*
 * Pointer, wheel, keys and buttons: they move, zoom, select and search.
 */
import { amountText, countText } from "../../../host/html.ts";
import { itemAt, showDetails } from "./details.ts";
import type { Elements } from "./elements.ts";
import type { Layout } from "./rows.ts";
import { type Item, leftPx, type View } from "./view.ts";

/** @param layout returns the rows as they were drawn last */
export function listen(elements: Elements, view: View, layout: () => Layout): void {
  listenToRows(elements, view, layout);
  listenToOverview(elements.overview, view);
  listenToTools(elements, view);
  elements.lanes.addEventListener("keydown", (event) => {
    const action = keyActions[event.key];
    if (action === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
    action(view);
    event.preventDefault();
  });
}

function listenToRows({ lanes, tip }: Elements, view: View, layout: () => Layout): void {
  let drag: { readonly x: number; readonly fromMs: number; hasMoved: boolean } | undefined;
  const itemOf = (event: MouseEvent): Item | undefined => {
    const box = lanes.getBoundingClientRect();
    return itemAt(view, layout(), event.clientX - box.left, event.clientY - box.top);
  };
  const msOf = (event: MouseEvent): number => view.msOf(event.clientX - lanes.getBoundingClientRect().left);
  const hideTip = (): void => {
    tip.style.display = "none";
  };
  const endDrag = (): void => {
    drag = undefined;
    lanes.classList.remove("dragging");
  };

  lanes.addEventListener("pointerdown", (event) => {
    drag = { x: event.clientX, fromMs: view.fromMs, hasMoved: false };
    lanes.setPointerCapture(event.pointerId);
  });
  lanes.addEventListener("pointermove", (event) => {
    if (drag === undefined) {
      const item = itemOf(event);
      if (item === undefined) hideTip();
      else showTip(tip, item, view, event);
      return;
    }
    const byPx = event.clientX - drag.x;
    // A click may tremble.
    if (!drag.hasMoved && Math.abs(byPx) <= 3) return;
    drag.hasMoved = true;
    lanes.classList.add("dragging");
    hideTip();
    const fromMs = drag.fromMs - (byPx / view.innerPx) * view.spanMs;
    view.show(fromMs, fromMs + view.spanMs);
  });
  lanes.addEventListener("pointerup", (event) => {
    const isClick = drag?.hasMoved === false;
    endDrag();
    if (isClick) view.select(itemOf(event));
  });
  lanes.addEventListener("pointercancel", endDrag);
  lanes.addEventListener("pointerleave", hideTip);
  lanes.addEventListener("dblclick", (event) => view.zoom(0.35, msOf(event)));
  lanes.addEventListener(
    "wheel",
    (event) => {
      if (event.ctrlKey || event.metaKey) {
        event.preventDefault();
        view.zoom(Math.exp(event.deltaY * 0.004), msOf(event));
      } else if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) {
        event.preventDefault();
        view.moveBy(((event.deltaX || event.deltaY) / view.innerPx) * view.spanMs);
      }
    },
    { passive: false },
  );
}

/** Shows the details beside the pointer, inside the window. */
function showTip(tip: HTMLElement, item: Item, view: View, { clientX, clientY }: MouseEvent): void {
  showDetails(tip, item, view);
  tip.style.display = "block";
  const { width, height } = tip.getBoundingClientRect();
  const isBelow = clientY + 18 + height <= innerHeight;
  tip.style.left = `${Math.max(4, Math.min(clientX + 14, innerWidth - width - 8))}px`;
  tip.style.top = `${isBelow ? clientY + 18 : clientY - height - 12}px`;
}

/** A drag over the whole run chooses the visible part; a click moves it. */
function listenToOverview(overview: HTMLCanvasElement, view: View): void {
  const { endMs } = view.data;
  let startMs: number | undefined;
  const msOf = (event: PointerEvent): number => {
    const x = event.clientX - overview.getBoundingClientRect().left;
    return Math.max(0, Math.min(endMs, ((x - leftPx) / view.innerPx) * endMs));
  };
  const isDrag = (fromMs: number, toMs: number): boolean => Math.abs(toMs - fromMs) > endMs / 400;

  overview.addEventListener("pointerdown", (event) => {
    startMs = msOf(event);
    overview.setPointerCapture(event.pointerId);
  });
  overview.addEventListener("pointermove", (event) => {
    const ms = msOf(event);
    if (startMs !== undefined && isDrag(startMs, ms)) view.show(Math.min(startMs, ms), Math.max(startMs, ms));
  });
  overview.addEventListener("pointerup", (event) => {
    const ms = msOf(event);
    if (startMs !== undefined && !isDrag(startMs, ms)) view.show(ms - view.spanMs / 2, ms + view.spanMs / 2);
    startMs = undefined;
  });
}

function listenToTools(elements: Elements, view: View): void {
  const { search, onlyEvidence, zoomIn, zoomOut, zoomAll } = elements;
  zoomIn.addEventListener("click", () => view.zoom(0.5));
  zoomOut.addEventListener("click", () => view.zoom(2));
  zoomAll.addEventListener("click", () => view.show(0, view.data.endMs));
  onlyEvidence.addEventListener("change", () => view.showOnlyEvidence(onlyEvidence.checked));
  search.addEventListener("input", () => view.search(search.value));
  search.addEventListener("keydown", (event) => {
    if (event.key !== "Enter" || event.isComposing) return;
    view.selectNeighbour(event.shiftKey ? -1 : 1);
    event.preventDefault();
  });
}

/** The controls show the view, and have no state of their own. */
export function showTools({ search, searchCount, onlyEvidence }: Elements, view: View): void {
  const { query, found, selected } = view;
  if (search.value !== query) search.value = query;
  onlyEvidence.checked = view.onlyEvidence;
  const number = selected?.kind === "call" ? [...(found ?? [])].indexOf(selected.operation.id) + 1 : 0;
  searchCount.textContent =
    found === undefined ? "" : `${number > 0 ? `${countText(number)} of ` : ""}${amountText(found.size, "call")} found`;
}

/** All other keys belong to the browser. */
const keyActions: { readonly [key: string]: (view: View) => void } = {
  ArrowLeft: (view) => view.moveBy(-view.spanMs / 5),
  ArrowRight: (view) => view.moveBy(view.spanMs / 5),
  "+": (view) => view.zoom(0.5),
  "=": (view) => view.zoom(0.5),
  "-": (view) => view.zoom(2),
  "0": (view) => view.show(0, view.data.endMs),
  n: (view) => view.selectNeighbour(1),
  p: (view) => view.selectNeighbour(-1),
  Escape: (view) => view.select(undefined),
};
