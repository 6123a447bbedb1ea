/*
 * The search of every world that runs whole clusters. It chooses seeds of the target's scenario: for each run it
 * compares the outlines of many seeds, and takes the most promising one. So a seed alone repeats a plan.
 *
 * It first chooses the main topic that is most behind its share of the runs. Among the outlines of that topic, it prefers
 * pairs of features that have not met yet. That favours crowded runs, so every second run of a tuned topic has the fewest
 * features instead.
 */
import type { Random } from "../../core/index.ts";
import type { Plan } from "../plan/plan.ts";
import type { WorldProfile } from "../plan/profile.ts";
import { generatePlan, variantStreamOf } from "./generate/generate-plan.ts";
import type { GuidedScenario, Outline } from "./generate/recipe.ts";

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
  #seeds = 0;
  #runs = 0;

  constructor(options: PlanSearchOptions) {
    this.#options = options;
  }

  /** The plan of the next run. It depends only on the options. */
  next(): Plan {
    const { scenario, profile, firstSeed, seedStep, randomOf } = this.#options;
    this.#runs += 1;
    const candidates = Array.from({ length: candidatesPerRun }, () => {
      const seed = firstSeed + this.#seeds++ * seedStep;
      const outline = scenario.outlineOf(variantStreamOf(scenario, randomOf(seed)), profile, seed);
      return { seed, outline, score: this.#scoreOf(outline) };
    });
    const best = bestOf(candidates, ({ score }) => score);
    const ofTopic = candidates.filter(({ outline }) => outline.turn.name === best.outline.turn.name);
    const runs = this.#ofTopic.get(best.outline.turn.name) ?? 0;
    const isPlain = best.outline.isTuned === true && runs % 2 === 0;
    const { seed, outline } = bestOf(ofTopic, (each) =>
      isPlain ? -each.outline.names.length : this.#newPairsOf(each.outline),
    );
    const plan = generatePlan(scenario, { seed, random: randomOf(seed), world: profile });
    this.#ofTopic.set(outline.turn.name, 1 + runs);
    for (const pair of pairsOf(outline.names)) this.#pairs.add(pair);
    return plan;
  }

  #scoreOf({ turn: { name, share, fromRun = 0, dueAtRun = Number.POSITIVE_INFINITY } }: Outline): number {
    const runs = this.#ofTopic.get(name) ?? 0;
    const { firstSeed, seedStep } = this.#options;
    // One shard counts the runs of all, so that short shards together have the topic. It prefers that to the topics of each shard.
    const counted = (firstSeed - dueAtRun) % seedStep === 0 ? this.#runs * seedStep : this.#runs;
    if (counted < fromRun) return 0;
    return counted >= dueAtRun && runs === 0 ? dueAtRun * Number.MAX_SAFE_INTEGER : share / (0.5 + runs);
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
