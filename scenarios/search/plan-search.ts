/*
 * The search of every world that runs whole clusters. It chooses seeds of the target's scenario: for each run it
 * compares the outlines of many seeds, and takes the most promising one. So a seed alone repeats a plan.
 *
 * It first chooses the main topic that is most behind its share of the runs. Topics and features whose runs reached rare
 * situations get a larger share. Among the outlines of that topic, it prefers pairs of features that have not met yet.
 * That favours crowded runs, so every second run of a tuned topic has the fewest features instead.
 */
import type { Random } from "../../core/index.ts";
import { generatePlan, variantStreamOf } from "../generate/generate-plan.ts";
import type { GuidedScenario, Outline } from "../generate/recipe.ts";
import type { Plan } from "../plan/plan.ts";
import type { WorldProfile } from "../plan/profile.ts";

export interface PlanSearchOptions {
  /** `combined` for the API of etcd, or the scenario of a store. */
  readonly scenario: GuidedScenario;
  readonly profile: WorldProfile;
  /** The seeds are taken from `firstSeed`, `firstSeed + seedStep` and so on. */
  readonly firstSeed: number;
  readonly seedStep: number;
  /** The root stream of a seed in this world. */
  readonly randomOf: (seed: number) => Random;
}

/** Enough that nearly always some of them have the topic that is most behind. */
const candidatesPerRun = 150;

export class PlanSearch {
  readonly #options: PlanSearchOptions;
  /** The pairs of features that have met. */
  readonly #pairs = new Set<string>();
  /** Numbers of runs. */
  readonly #ofTopic = new Map<string, number>();
  readonly #ofSituation = new Map<string, number>();
  /** For each feature: the situations of its runs, and the number of those runs. */
  readonly #reachedBy = new Map<string, { readonly situations: Map<string, number>; runs: number }>();
  #seeds = 0;

  constructor(options: PlanSearchOptions) {
    this.#options = options;
  }

  /** The plan of the next run. It depends only on the options and on the calls of `learn` so far. */
  next(): Plan {
    const { scenario, profile, firstSeed, seedStep, randomOf } = this.#options;
    const rarities = this.#rarities();
    const candidates = Array.from({ length: candidatesPerRun }, () => {
      const seed = firstSeed + this.#seeds++ * seedStep;
      const outline = scenario.outlineOf(variantStreamOf(scenario, randomOf(seed)), profile);
      return { seed, outline, score: this.#scoreOf(outline, rarities) };
    });
    const best = bestOf(candidates, ({ score }) => score);
    const ofTopic = candidates.filter(({ outline }) => outline.turn.name === best.outline.turn.name);
    const isPlain = best.outline.isTuned === true && (this.#ofTopic.get(best.outline.turn.name) ?? 0) % 2 === 0;
    const { seed, outline } = bestOf(ofTopic, (each) =>
      isPlain ? -each.outline.names.length : each.score * (1 + this.#newPairsOf(each.outline)),
    );
    const plan = generatePlan(scenario, { seed, random: randomOf(seed), world: profile });
    countUp(this.#ofTopic, outline.turn.name);
    for (const pair of pairsOf(outline.names)) this.#pairs.add(pair);
    return plan;
  }

  /** @param reached names of situations or of points in the code; see `reachedIn` */
  learn({ features = [] }: Pick<Plan, "features">, reached: ReadonlySet<string>): void {
    for (const situation of reached) countUp(this.#ofSituation, situation);
    for (const feature of features) {
      const own = this.#reachedBy.get(feature) ?? { situations: new Map(), runs: 0 };
      this.#reachedBy.set(feature, own);
      own.runs += 1;
      for (const situation of reached) countUp(own.situations, situation);
    }
  }

  /** For each feature, from 0 to 1: how rare the situations of its average run are, relative to the best feature. */
  #rarities(): ReadonlyMap<string, number> {
    const sums = [...this.#reachedBy].map(([feature, { situations, runs }]) => {
      let sum = 0;
      for (const [situation, count] of situations) sum += count / (this.#ofSituation.get(situation) ?? 1) ** 2;
      return [feature, sum / runs] as const;
    });
    const best = Math.max(Number.MIN_VALUE, ...sums.map(([, sum]) => sum));
    return new Map(sums.map(([feature, sum]) => [feature, sum / best]));
  }

  /** Rarity gives a factor below 3, so a topic has its first run before another one has its second. */
  #scoreOf(outline: Outline, rarities: ReadonlyMap<string, number>): number {
    const { name, share } = outline.turn;
    const [ofLoad = 0, ofFaults = 0, ...ofOthers] = outline.names.map((each) => rarities.get(each) ?? 0);
    const rarity = meanOf([ofLoad, ofFaults, meanOf(ofOthers)]);
    return (share / (0.5 + (this.#ofTopic.get(name) ?? 0))) * (1 + 1.9 * rarity);
  }

  #newPairsOf(outline: Outline): number {
    return pairsOf(outline.names).filter((pair) => !this.#pairs.has(pair)).length;
  }
}

/** Returns the first item with the highest score. The list is not empty. */
const bestOf = <Item>(items: readonly Item[], scoreOf: (item: Item) => number): Item =>
  items
    .map((item) => ({ item, score: scoreOf(item) }))
    .reduce((best, other) => (other.score > best.score ? other : best)).item;

function pairsOf(names: readonly string[]): string[] {
  return names.flatMap((name, position) => names.slice(position + 1).map((other) => `${name} ${other}`));
}

const meanOf = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length);

function countUp(counts: Map<string, number>, name: string): void {
  counts.set(name, (counts.get(name) ?? 0) + 1);
}
