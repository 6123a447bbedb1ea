/*
 * The interesting runs of one scope: those that were the first to reach a coverage point, or a pair of points. The search
 * varies them from that moment on, so it spends its time in situations that random seeds rarely produce.
 * Source: the corpus of libFuzzer, and its preference for rare features (Böhme et al., "Boosting fuzzer efficiency", 2020).
 */
import type { Random } from "../../../core/index.ts";
import type { ScopeName } from "../../../scenarios/plan/step-plan.ts";
import type { Variation } from "../../scopes/scope.ts";
import { pointNames, type ReachedPoints } from "./points.ts";

/** Generates a plan: the plan of a seed, changed by each variation in turn. */
export interface Recipe {
  readonly scope: ScopeName;
  readonly seed: number;
  readonly variations: readonly Variation[];
}

interface KeptRun {
  readonly recipe: Recipe;
  /** The pair that this run reached first, and the moment at which it did. */
  readonly pair: number;
  readonly at: number;
}

/** Of so many kept runs, chosen at random, one is varied: rare pairs and early moments are preferred. */
const candidates = 8;
/** Each variation may make a run longer. */
const variationsMax = 2;

export class Corpus {
  /** Number of runs for each pair of points. A single point counts as a pair with itself. */
  readonly #runsOfPair = new Uint32Array(pointNames.length ** 2);
  readonly #kept: KeptRun[] = [];

  get recipes(): readonly Recipe[] {
    return [...new Set(this.#kept.map(({ recipe }) => recipe))];
  }

  add(recipe: Recipe, { points, moments }: ReachedPoints): void {
    const earlier: number[] = [];
    points.forEach((point, position) => {
      const at = moments[position] ?? 0;
      if (at === 0) return;
      earlier.push(point);
      const pair = this.#countPairs(point, earlier);
      if (pair !== undefined && recipe.variations.length < variationsMax) this.#kept.push({ recipe, pair, at });
    });
  }

  /** A run that equals a kept one up to its interesting moment; undefined while no run is kept. */
  vary(random: Random): Recipe | undefined {
    if (this.#kept.length === 0) return undefined;
    const { recipe, at } = Array.from({ length: candidates })
      .flatMap(() => this.#kept[random.below(this.#kept.length)] ?? [])
      .reduce((a, b) => (this.#runsOf(b.pair) * b.at < this.#runsOf(a.pair) * a.at ? b : a));
    const before = recipe.variations.filter((variation) => variation.at < at);
    return { ...recipe, variations: [...before, { at, seed: random.nextUint32() }] };
  }

  /** @returns a pair that no run has reached before, if there is one */
  #countPairs(point: number, others: readonly number[]): number | undefined {
    let fresh: number | undefined;
    for (const other of others) {
      const pair = Math.max(point, other) * pointNames.length + Math.min(point, other);
      const runs = this.#runsOf(pair);
      if (runs === 0) fresh = pair;
      this.#runsOfPair[pair] = runs + 1;
    }
    return fresh;
  }

  #runsOf(pair: number): number {
    return this.#runsOfPair[pair] ?? 0;
  }
}
