/*
 * Links from the evidence to the timeline: `#call-12` and `#watch-3` select that item, `#calls-12,15` shows all of them
 * at once. They also work in the address of the page. Each entry of the browser's history keeps its view, for Back.
 */
import type { Elements } from "./elements.ts";
import { activityOf, type CallOrWatch, type View } from "./view.ts";

interface KeptView extends Pick<View, "fromMs" | "toMs" | "query" | "onlyEvidence"> {
  /** A link to the selected call or watch, or empty. */
  readonly selected: string;
}

/** Browsers limit how often a page may change its history. */
const keepDelayMs = 300;

/** @returns a function to call after each change of the view */
export function followLinks({ time }: Elements, view: View): () => void {
  let timer: number | undefined;
  /** The address changes some time before the view follows it. */
  let followed = "";
  const keep = (): void => {
    clearTimeout(timer);
    if (location.hash === followed) history.replaceState(keptOf(view), "");
  };
  const follow = (): void => {
    const items = itemsOf(location.hash, view);
    if (items.length === 0) return;
    view.reveal(items);
    time.scrollIntoView({ block: "start" });
  };
  const arrive = (): void => {
    followed = location.hash;
    const kept: KeptView | null = history.state;
    if (kept === null) follow();
    else restore(view, kept);
    keep();
  };
  addEventListener("hashchange", arrive);
  for (const link of document.querySelectorAll("a")) {
    link.addEventListener("click", () => {
      // A second click on the same link does not change the address, but the reader may have moved the timeline.
      if (link.href === location.href) follow();
      keep();
    });
  }
  arrive();
  return () => {
    clearTimeout(timer);
    timer = setTimeout(keep, keepDelayMs);
  };
}

function keptOf({ fromMs, toMs, query, onlyEvidence, selected: item }: View): KeptView {
  const selected = item?.kind === "call" || item?.kind === "watch" ? `#${item.kind}-${activityOf(item).id}` : "";
  return { fromMs, toMs, query, onlyEvidence, selected };
}

function restore(view: View, kept: KeptView): void {
  view.show(kept.fromMs, kept.toMs);
  view.search(kept.query);
  view.showOnlyEvidence(kept.onlyEvidence);
  view.select(itemsOf(kept.selected, view)[0]);
}

function itemsOf(hash: string, { data, calls }: View): CallOrWatch[] {
  const [, kind, list = ""] = /^#(call|watch|calls)-([\d,]+)$/.exec(hash) ?? [];
  if (kind === undefined) return [];
  const ids = new Set(list.split(",").map(Number));
  if (kind !== "watch") return calls.filter(({ id }) => ids.has(id)).map((operation) => ({ kind: "call", operation }));
  return data.watches
    .flatMap(({ watches }) => watches)
    .filter(({ id }) => ids.has(id))
    .map((watch) => ({ kind: "watch", watch, reply: undefined }));
}
