/*
 * Links from the evidence to the timeline: `#call-12` and `#watch-3` select that item, `#calls-12,15` shows all of them
 * at once. They also work in the address of the page.
 */
import type { Activity } from "./data.ts";
import type { Elements } from "./elements.ts";
import type { Item, View } from "./view.ts";

export function followLinks(elements: Elements, view: View): void {
  const follow = (): void => followHash(location.hash, elements, view);
  addEventListener("hashchange", follow);
  // A second click on the same link does not change the address, but the reader may have moved the timeline.
  for (const link of document.querySelectorAll<HTMLAnchorElement>("a[data-follow]")) {
    link.addEventListener("click", () => {
      if (location.hash === link.hash) follow();
    });
  }
  follow();
}

function followHash(hash: string, { onlyEvidence, time }: Elements, view: View): void {
  const [, kind, list = ""] = /^#(call|watch|calls)-([\d,]+)$/.exec(hash) ?? [];
  if (kind === undefined) return;
  const ids = new Set(list.split(",").map(Number));
  const items = kind === "watch" ? watchesOf(view, ids) : callsOf(view, ids);
  const [first] = items;
  if (first === undefined) return;
  if (onlyEvidence.checked && !items.some(({ span }) => span.isEvidence)) {
    onlyEvidence.checked = false;
    view.showOnlyEvidence(false);
  }
  showSpans(
    view,
    items.map(({ span }) => span),
  );
  view.select(items.length === 1 ? first.item : undefined);
  time.scrollIntoView({ block: "start" });
}

interface Target {
  readonly span: Activity;
  readonly item: Item;
}

const callsOf = ({ data }: View, ids: ReadonlySet<number>): Target[] =>
  data.clients
    .flatMap(({ operations }) => operations)
    .filter(({ id }) => ids.has(id))
    .map((operation) => ({ span: operation, item: { kind: "call", operation } }));

const watchesOf = ({ data }: View, ids: ReadonlySet<number>): Target[] =>
  data.watches
    .flatMap(({ watches }) => watches)
    .filter(({ id }) => ids.has(id))
    .map((watch) => ({ span: watch, item: { kind: "watch", watch, reply: undefined } }));

/** Shows all spans with some time around them. Of a long one, the first quarter of the run after its start. */
function showSpans(view: View, spans: readonly Activity[]): void {
  const { endMs } = view.data;
  const fromMs = Math.min(...spans.map((span) => span.fromMs));
  const toMs = Math.max(...spans.map((span) => Math.min(span.toMs, span.fromMs + endMs / 4)));
  const aroundMs = Math.max((toMs - fromMs) * (spans.length === 1 ? 2 : 0.2), endMs / 200, 5);
  view.show(fromMs - aroundMs, toMs + aroundMs);
}
