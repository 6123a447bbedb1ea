/*
 * What the reader looks at: the visible part of the run, the selected item and the search. Converts between times and
 * positions on the canvas.
 */
import type { MemberSpan } from "../../../explain/history/members.ts";
import type { Activity, Fault, Operation, PageData, Reply, Watch } from "./data.ts";

/** Something on the timeline that has details. */
export type Item =
  | { readonly kind: "fault"; readonly fault: Fault }
  | { readonly kind: "member"; readonly name: string; readonly span: MemberSpan }
  | { readonly kind: "process"; readonly name: string; readonly atMs: number; readonly text: string }
  | { readonly kind: "call"; readonly operation: Operation }
  | { readonly kind: "watch"; readonly watch: Watch; readonly reply: Reply | undefined };

export type CallOrWatch = Extract<Item, { readonly kind: "call" | "watch" }>;

export const activityOf = (item: CallOrWatch): Activity => (item.kind === "call" ? item.operation : item.watch);

/** Pixels left of the timeline, where the names of the rows stand, and right of it. */
export const leftPx = innerWidth < 640 ? 92 : 150;
export const rightPx = 14;

export class View {
  readonly data: PageData;
  /** The calls of all clients, in order of time. */
  readonly calls: readonly Operation[];
  /** Called after each change, to draw the page again. */
  readonly #onChange: () => void;
  fromMs = 0;
  toMs: number;
  /** Width of the canvases, in CSS pixels. */
  widthPx = 800;
  selected: Item | undefined;
  /** The window must scroll to the row of this call or watch as soon as it is drawn. */
  sought: Activity | undefined;
  query = "";
  /** Ids of the calls that the search found, in order of time. Undefined without a search. */
  found: ReadonlySet<number> | undefined;
  onlyEvidence = false;

  constructor(data: PageData, onChange: () => void) {
    this.data = data;
    this.calls = data.clients.flatMap(({ operations }) => operations).sort((a, b) => a.fromMs - b.fromMs);
    this.toMs = data.endMs;
    this.#onChange = onChange;
  }

  get spanMs(): number {
    return this.toMs - this.fromMs;
  }

  /** Width of the timeline itself. */
  get innerPx(): number {
    return this.widthPx - leftPx - rightPx;
  }

  xOf(ms: number): number {
    return leftPx + ((ms - this.fromMs) / this.spanMs) * this.innerPx;
  }

  /** Like `xOf`, but at most two pixels outside the timeline. */
  visibleX(ms: number): number {
    return Math.max(leftPx - 2, Math.min(this.widthPx - rightPx + 2, this.xOf(ms)));
  }

  msOf(x: number): number {
    return this.fromMs + ((x - leftPx) / this.innerPx) * this.spanMs;
  }

  /** Shows this part of the run. Moves it into the run, and widens it to at least half a millisecond. */
  show(fromMs: number, toMs: number): void {
    const { endMs } = this.data;
    const leastMs = Math.min(endMs, Math.max(endMs / 2e6, 0.5));
    const spanMs = Math.min(endMs, Math.max(leastMs, toMs - fromMs));
    this.fromMs = Math.max(0, Math.min(endMs - spanMs, fromMs));
    this.toMs = this.fromMs + spanMs;
    this.#onChange();
  }

  moveBy(ms: number): void {
    this.show(this.fromMs + ms, this.toMs + ms);
  }

  /** Multiplies the visible time by `factor`. The time `aroundMs` keeps its place. */
  zoom(factor: number, aroundMs = (this.fromMs + this.toMs) / 2): void {
    const spanMs = this.spanMs * factor;
    const share = (aroundMs - this.fromMs) / this.spanMs;
    this.show(aroundMs - spanMs * share, aroundMs + spanMs * (1 - share));
  }

  select(item: Item | undefined): void {
    this.selected = item;
    this.#onChange();
  }

  /** Shows the items with some time around them, and selects a single one. Of a long one, it shows a quarter of the run. */
  reveal(items: readonly CallOrWatch[]): void {
    const { endMs } = this.data;
    const spans = items.map(activityOf);
    const fromMs = Math.min(...spans.map((span) => span.fromMs));
    const toMs = Math.max(...spans.map((span) => Math.min(span.toMs, span.fromMs + endMs / 4)));
    const aroundMs = Math.max((toMs - fromMs) * (spans.length === 1 ? 2 : 0.2), endMs / 200, 5);
    this.show(fromMs - aroundMs, toMs + aroundMs);
    this.#seek(items);
  }

  /**
   * Selects the next or previous call in time, and moves it into sight. During a search it goes round the calls that were
   * found, and zooms to each.
   */
  selectNeighbour(direction: 1 | -1): void {
    const { selected, found } = this;
    const calls = this.calls.filter(({ id }) => found?.has(id) !== false);
    const current = selected?.kind === "call" ? calls.indexOf(selected.operation) : -1;
    const next = current < 0 ? calls.findIndex(({ toMs }) => toMs >= this.fromMs) : current + direction;
    const operation = found === undefined ? calls[next] : calls.at(next % calls.length);
    if (operation === undefined) return;
    const { fromMs } = operation;
    if (fromMs < this.fromMs || fromMs > this.toMs) this.show(fromMs - this.spanMs / 2, fromMs + this.spanMs / 2);
    if (found === undefined) this.#seek([{ kind: "call", operation }]);
    else this.reveal([{ kind: "call", operation }]);
  }

  #seek(items: readonly CallOrWatch[]): void {
    const spans = items.map(activityOf);
    if (!spans.some(({ isEvidence }) => isEvidence)) this.onlyEvidence = false;
    this.sought = spans.findLast(({ isEvidence }) => isEvidence) ?? spans[0];
    this.select(items.length === 1 ? items[0] : undefined);
  }

  /** Finds the calls that contain the text, and the call that it names, as "call 30" or "30" does. */
  search(query: string): void {
    const text = query.trim();
    const named = Number(/^(?:call\s*)?(\d+)$/i.exec(text)?.[1]);
    const matches = ({ id, request, answer }: Operation): boolean =>
      id === named || request.includes(text) || answer.includes(text);
    this.query = query;
    this.found = text === "" ? undefined : new Set(this.calls.filter(matches).map(({ id }) => id));
    this.#onChange();
  }

  showOnlyEvidence(onlyEvidence: boolean): void {
    this.onlyEvidence = onlyEvidence;
    this.#onChange();
  }
}
