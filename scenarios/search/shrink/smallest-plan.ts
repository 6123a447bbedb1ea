/*
 * The shrinker of all worlds. It decides which plans to try, and runs none. The caller runs each attempt in its world,
 * and leaves the loop when its budget is spent:
 *
 *     const smallest = new SmallestPlan(plan);
 *     for (const attempt of shrinkPlan(smallest)) attempt.fails = await failsInTheSameWay(attempt.plan);
 *     return smallest.plan;
 */

export interface Attempt<Kind> {
  /** The caller may replace it by the part of it that the failed run has used. */
  plan: Kind;
  /** The caller sets it before it takes the next attempt. */
  fails: boolean;
  /** The run may end at this time, because the failure is expected before it. */
  untilMs?: number | undefined;
}

export type Attempts<Kind, Result = void> = Generator<Attempt<Kind>, Result, undefined>;

/** A list in a plan whose items can be removed. */
export interface PlanList<Kind> {
  length(plan: Kind): number;
  /** Returns the plan without `count` items from that position; undefined if that plan would be invalid. */
  without(plan: Kind, from: number, count: number): Kind | undefined;
}

/** The remembered results are dropped when the texts of their plans reach this length together. */
const rememberedCharactersMax = 30_000_000;

export class SmallestPlan<Kind> {
  /** The smallest plan so far that fails. */
  plan: Kind;
  readonly #results = new Map<string, boolean>();
  #characters = 0;

  constructor(plan: Kind) {
    this.plan = plan;
  }

  hasTried(plan: Kind): boolean {
    return this.#results.has(JSON.stringify(plan));
  }

  /** Tries the plan unless its result is known. Returns it if it fails. */
  *attempt(plan: Kind): Attempts<Kind, Kind | undefined> {
    const text = JSON.stringify(plan);
    const known = this.#results.get(text);
    const attempt = { plan, fails: known ?? false };
    if (known === undefined) {
      yield attempt;
      this.#characters += text.length;
      if (this.#characters > rememberedCharactersMax) {
        this.#results.clear();
        this.#characters = 0;
      }
      this.#results.set(text, attempt.fails);
    }
    return attempt.fails ? attempt.plan : undefined;
  }

  /** Takes the first of these simpler plans that fails. Returns false if none does. */
  *offer(...simpler: readonly (Kind | undefined)[]): Attempts<Kind, boolean> {
    for (const plan of simpler) {
      const failed = plan === undefined ? undefined : yield* this.attempt(plan);
      if (failed === undefined) continue;
      this.plan = failed;
      return true;
    }
    return false;
  }

  /** A removal can make other parts removable, so the passes are repeated until none of them changes the plan. */
  *repeat(...passes: readonly ((smallest: SmallestPlan<Kind>) => Attempts<Kind, unknown>)[]): Attempts<Kind> {
    for (let before: Kind | undefined; this.plan !== before;) {
      before = this.plan;
      for (const pass of passes) yield* pass(this);
    }
  }

  /**
   * Tries to remove each list as a whole, then its halves, and so on down to single items. The lists take turns, so that
   * a long one does not use up the time. Each pass begins at the end, whose removal cannot change earlier events.
   * Source: delta debugging (Zeller, Hildebrandt 2002).
   */
  *removeItems(lists: readonly PlanList<Kind>[]): Attempts<Kind> {
    const passes = lists.map((list) => ({ list, size: list.length(this.plan) }));
    for (let pass = passes.shift(); pass !== undefined; pass = passes.shift()) {
      const { list, size } = pass;
      const length = (): number => list.length(this.plan);
      for (let end = length(); end > 0; end = Math.min(end - Math.max(1, size), length())) {
        const from = Math.max(0, end - size);
        yield* this.offer(list.without(this.plan, from, end - from));
      }
      if (size > 1) passes.push({ list, size: Math.ceil(Math.min(size, length()) / 2) });
    }
  }

  /** Tries to remove all items of each kind at once, because a bug needs only few kinds of faults and calls. */
  *removeKinds(
    kindsOf: (plan: Kind) => readonly string[],
    without: (plan: Kind, kind: string) => Kind | undefined,
  ): Attempts<Kind> {
    for (const kind of new Set(kindsOf(this.plan))) {
      if (kindsOf(this.plan).includes(kind)) yield* this.offer(without(this.plan, kind));
    }
  }
}
