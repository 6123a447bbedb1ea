/*
 * What the reader looks at: the visible part of the run, the selected item and the search. Converts between times and
 * positions on the canvas.
 */
import type { MemberSpan } from "../../../explain/history/members.ts";
import type { Fault, Operation, PageData, Reply, Watch } from "./data.ts";

/** Something on the timeline that has details. */
export type Item =
  | { readonly kind: "fault"; readonly fault: Fault }
  | { readonly kind: "member"; readonly name: string; readonly span: MemberSpan }
  | { readonly kind: "process"; readonly name: string; readonly atMs: number; readonly text: string }
  | { readonly kind: "call"; readonly operation: Operation }
  | { readonly kind: "watch"; readonly watch: Watch; readonly reply: Reply | undefined };

/** Pixels left of the timeline, where the names of the rows stand, and right of it. */
export const leftPx = innerWidth < 640 ? 92 : 150;
export const rightPx = 14;

export class View {
  readonly data: PageData;
  /** Called after each change, to draw the page again. */
  readonly #onChange: () => void;
  fromMs = 0;
  toMs: number;
  /** Width of the canvases, in CSS pixels. */
  widthPx = 800;
  selected: Item | undefined;
  /** Ids of the calls that the search found. Undefined without a search. */
  found: ReadonlySet<number> | undefined;
  onlyEvidence = false;

  constructor(data: PageData, onChange: () => void) {
    this.data = data;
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

  /** Selects the next or previous call in time, among those that the search found, and moves it into sight. */
  selectNeighbour(direction: 1 | -1): void {
    const calls = this.data.clients
      .flatMap(({ operations }) => operations)
      .filter(({ id }) => this.found?.has(id) !== false);
    calls.sort((a, b) => a.fromMs - b.fromMs);
    const { selected } = this;
    const current = selected?.kind === "call" ? calls.indexOf(selected.operation) : -1;
    const operation = current < 0 ? calls.find(({ fromMs }) => fromMs >= this.fromMs) : calls[current + direction];
    if (operation === undefined) return;
    const { fromMs } = operation;
    if (fromMs < this.fromMs || fromMs > this.toMs) this.show(fromMs - this.spanMs / 2, fromMs + this.spanMs / 2);
    this.select({ kind: "call", operation });
  }

  search(text: string): void {
    this.found = text === "" ? undefined : new Set(this.#idsOf(text));
    this.#onChange();
  }

  showOnlyEvidence(onlyEvidence: boolean): void {
    this.onlyEvidence = onlyEvidence;
    this.#onChange();
  }

  *#idsOf(text: string): Iterable<number> {
    for (const { operations } of this.data.clients) {
      for (const { id, request, answer } of operations) {
        if (request.includes(text) || answer.includes(text) || String(id) === text) yield id;
      }
    }
  }
}
