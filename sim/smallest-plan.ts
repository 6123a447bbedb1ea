/*
 * The state of one shrinking: the smallest failing plan so far, and the results of the plans that were tried.
 */

import type { ShrinkOptions } from "./scope.ts";

/** A list in a plan whose items can be removed. */
export interface PlanList<Kind> {
  length(plan: Kind): number;
  /** Returns the plan without `count` items from that position; undefined if that plan would be invalid. */
  without(plan: Kind, from: number, count: number): Kind | undefined;
}

/** The remembered results are dropped when the texts of their plans reach this length together. */
const rememberedCharactersMax = 30_000_000;

export class SmallestPlan<Kind> {
  #plan: Kind;
  readonly #options: ShrinkOptions<Kind>;
  readonly #results = new Map<string, boolean>();
  #characters = 0;

  constructor(plan: Kind, options: ShrinkOptions<Kind>) {
    this.#plan = plan;
    this.#options = options;
  }

  get plan(): Kind {
    return this.#plan;
  }

  get mayGoOn(): boolean {
    return this.#options.mayGoOn();
  }

  /** Runs the plan unless its result is known. After the end of the time, no plan fails. */
  async fails(plan: Kind): Promise<boolean> {
    if (!this.mayGoOn) return false;
    const text = JSON.stringify(plan);
    const known = this.#results.get(text);
    if (known !== undefined) return known;
    const result = await this.#options.fails(plan);
    this.#characters += text.length;
    if (this.#characters > rememberedCharactersMax) {
      this.#results.clear();
      this.#characters = 0;
    }
    this.#results.set(text, result);
    return result;
  }

  /** Takes the first of these simpler plans that fails. Returns false if none does. */
  async offer(...simpler: readonly (Kind | undefined)[]): Promise<boolean> {
    for (const plan of simpler) {
      if (plan === undefined || !(await this.fails(plan))) continue;
      this.#plan = plan;
      this.#options.onSmaller?.(plan);
      return true;
    }
    return false;
  }

  /**
   * Tries to remove each list as a whole, then its halves, and so on down to single items. The lists take turns, so that
   * a long one does not use up the time. Each pass begins at the end, whose removal cannot change earlier events.
   * Source: delta debugging (Zeller, Hildebrandt 2002).
   */
  async removeItems(lists: readonly PlanList<Kind>[]): Promise<void> {
    const passes = lists.map((list) => ({ list, size: list.length(this.#plan) }));
    for (let pass = passes.shift(); pass !== undefined && this.mayGoOn; pass = passes.shift()) {
      const { list, size } = pass;
      for (let end = list.length(this.#plan); end > 0 && this.mayGoOn; end -= Math.max(1, size)) {
        const from = Math.max(0, end - size);
        await this.offer(list.without(this.#plan, from, end - from));
      }
      if (size > 1) passes.push({ list, size: Math.ceil(Math.min(size, list.length(this.#plan)) / 2) });
    }
  }
}
