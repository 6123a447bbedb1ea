/*
 * Keeps points in an order that respects their links, while a search adds and removes arrows between them. An arrow
 * against the order moves its source back, together with all that must precede the source. So a change costs only as
 * much as the distance between its two points.
 *
 * Source: Marchetti-Spaccamela, Nanni and Rohnert, "Maintaining a topological order under edge insertions" (1996).
 */
import { assert } from "../../../../core/index.ts";
import type { Points } from "./points.ts";
import { type Groups, groupsOf, intAt, itemAt } from "./table.ts";

/** One point must precede another. */
export interface Arrow {
  readonly from: number;
  readonly to: number;
}

/** The points that an arrow would move, or the way from its target to its source. A number there is an edge of the graph. */
export type Probe<Added> = { readonly moved: readonly number[] } | { readonly way: readonly (Added | number)[] };

/** Counts the points, links and steps that a search has looked at. */
export interface Work {
  done: number;
}

/** The order that a search currently tries. */
export class PointOrder<Added extends Arrow> {
  /** The point at each position, and the position of each point. */
  readonly sequence: Int32Array;
  readonly positions: Int32Array;
  readonly #points: Points;
  readonly #work: Work;
  /** The links and the arrows, by their target. */
  readonly #links: Groups;
  readonly #arrows: (Added[] | undefined)[];
  /** By point: the last probe that has reached it, and through which link or arrow. */
  readonly #visits: Int32Array;
  readonly #exits: (Added | number)[];
  #visit = 0;
  #firstChange = 0;

  /**
   * @param points their links must have no cycle
   * @param preferred the first order, as far as the links allow it. Each other point must precede one of these
   */
  constructor(points: Points, preferred: readonly number[], work: Work) {
    this.#points = points;
    this.#work = work;
    this.#links = groupsOf(points.tos, points.count);
    this.#arrows = new Array(points.count).fill(undefined);
    this.#visits = new Int32Array(points.count);
    this.#exits = new Array(points.count).fill(0);
    this.positions = new Int32Array(points.count).fill(-1);
    this.sequence = this.#sorted(preferred);
  }

  /** Tries an arrow without adding it. Of several ways, it returns one with the fewest guesses. */
  probe({ from, to }: Arrow, isGuess: (arrow: Added) => boolean): Probe<Added> {
    const { starts, positions: links } = this.#links;
    const limit = intAt(this.positions, to);
    const visit = ++this.#visit;
    const moved: number[] = [];
    const guesses: Added[] = [];
    const reach = (point: number, exit: Added | number): void => {
      this.#work.done++;
      if (this.#visits[point] === visit || intAt(this.positions, point) < limit) return;
      this.#visits[point] = visit;
      this.#exits[point] = exit;
      moved.push(point);
    };
    if (from !== to) reach(from, 0);
    for (let next = 0; next < moved.length; next++) {
      if (this.#visits[to] === visit) return { way: this.#wayOf({ from: to, to: from }) };
      const point = itemAt(moved, next);
      for (let at = intAt(starts, point), end = intAt(starts, point + 1); at < end; at++) {
        const link = intAt(links, at);
        reach(itemAt(this.#points.froms, link), link);
      }
      for (const arrow of this.#arrows[point] ?? []) {
        if (isGuess(arrow)) guesses.push(arrow);
        else reach(arrow.from, arrow);
      }
      if (next === moved.length - 1) for (const guess of guesses.splice(0)) reach(guess.from, guess);
    }
    return { moved };
  }

  /** @param moved from a probe of the arrow in the current order */
  add(arrow: Added, moved: readonly number[]): void {
    const { sequence, positions } = this;
    if (this.#arrows[arrow.to]?.push(arrow) === undefined) this.#arrows[arrow.to] = [arrow];
    if (moved.length === 0) return;
    const first = intAt(positions, arrow.to);
    const last = intAt(positions, arrow.from);
    const visit = ++this.#visit;
    for (const point of moved) this.#visits[point] = visit;
    const lifted: number[] = [];
    let free = last;
    for (let at = last; at >= first; at--) {
      const point = intAt(sequence, at);
      if (this.#visits[point] === visit) lifted.push(point);
      else sequence[free--] = point;
    }
    for (const point of lifted) sequence[free--] = point;
    for (let at = first; at <= last; at++) positions[intAt(sequence, at)] = at;
    this.#work.done += last - first;
    this.#firstChange = Math.min(this.#firstChange, first);
  }

  /** The order stays as it is. */
  remove(arrow: Added): void {
    this.#arrows[arrow.to] = this.#arrows[arrow.to]?.filter((other) => other !== arrow);
  }

  /** Returns the first position that has changed since the last call. */
  takeFirstChange(): number {
    const first = this.#firstChange;
    this.#firstChange = this.sequence.length;
    return first;
  }

  /** Whether the order respects each link. */
  get isValid(): boolean {
    const { froms, tos } = this.#points;
    return tos.every((to, link) => intAt(this.positions, itemAt(froms, link)) < intAt(this.positions, to));
  }

  #sorted(preferred: readonly number[]): Int32Array {
    const { starts, positions: links } = this.#links;
    const cursors = starts.slice();
    const sequence: number[] = [];
    const path: number[] = [];
    const enter = (point: number): void => {
      if (intAt(this.positions, point) >= 0) return;
      assert(cursors[point] === starts[point], "the links of the points have no cycle", point);
      path.push(point);
    };
    for (const root of preferred) {
      enter(root);
      for (let point = path.at(-1); point !== undefined; point = path.at(-1)) {
        const cursor = intAt(cursors, point);
        if (cursor < intAt(starts, point + 1)) {
          cursors[point] = cursor + 1;
          enter(itemAt(this.#points.froms, intAt(links, cursor)));
        } else {
          this.positions[point] = sequence.push(point) - 1;
          path.pop();
        }
      }
    }
    return Int32Array.from(sequence);
  }

  #wayOf({ from, to }: Arrow): (Added | number)[] {
    const way: (Added | number)[] = [];
    for (let point = from; point !== to;) {
      const exit = itemAt(this.#exits, point);
      way.push(typeof exit === "number" ? itemAt(this.#points.edges, exit) : exit);
      point = typeof exit === "number" ? itemAt(this.#points.tos, exit) : exit.to;
    }
    return way;
  }
}
