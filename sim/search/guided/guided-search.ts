/*
 * Chooses the runs of a search: new seeds of all scopes, and variations of interesting runs. The choice depends
 * only on the options and on earlier results, never on time, so a search repeats exactly.
 *
 * Most clusters run `mixed-everything`. The others run a named scenario, or a plan of the search that all worlds share.
 * Variations prefer rare pairs of points, and early moments, which are cheap to reach again.
 */

import type { Random } from "../../../core/index.ts";
import { simulatedScenarios } from "../../../scenarios/catalog/index.ts";
import { combined } from "../../../scenarios/catalog/topics/combined.ts";
import { profiles } from "../../../scenarios/plan/profile.ts";
import type { ScopeName } from "../../../scenarios/plan/step-plan.ts";
import { withProbability } from "../../../scenarios/random-values.ts";
import { PlanSearch } from "../../../scenarios/search/plan-search.ts";
import { SimRandom } from "../../machine/random.ts";
import { scopes } from "../../scopes/scopes.ts";
import { Corpus, type Recipe } from "./corpus.ts";
import type { ReachedPoints } from "./points.ts";
import { ScopeTurns } from "./scope-turns.ts";

export interface SearchOptions {
  readonly scopes: readonly ScopeName[];
  /** New seeds are `firstSeed`, `firstSeed + seedStep` and so on. */
  readonly firstSeed: number;
  readonly seedStep: number;
  /** False: only new seeds, to measure the effect of the guidance. */
  readonly isGuided: boolean;
  /** Interesting runs of other searches. They run again, because the code may have changed. */
  readonly inherited: readonly Recipe[];
}

/** In a small scope, `scenario` is the name of the scope. */
export interface ScenarioRecipe extends Recipe {
  readonly scenario: string;
}

/** Variations find rare bugs of the store faster. In the other scopes, new seeds find more bugs in the same time. */
const variedPercents: { readonly [Scope in ScopeName]: number } = { raft: 10, store: 40, server: 15, cluster: 10 };
/** Nearly every early run reaches a new point, so the search cannot yet tell which points are rare. */
const turnsWithoutVariation = 12;
const inheritedPercent = 30;
/**
 * The shares of the new seeds of clusters that do not run `mixed-everything`. Its runs are tuned to the simulator: they
 * cost a third of a combined run, and reach more coverage points.
 */
const clusterPercents = { combined: 7, named: 8 };

interface ScopeState {
  readonly scope: ScopeName;
  readonly random: Random;
  readonly corpus: Corpus;
  readonly inherited: Recipe[];
  newSeeds: number;
  turns: number;
}

export class GuidedSearch {
  readonly #options: SearchOptions;
  readonly #states: readonly ScopeState[];
  readonly #turns: ScopeTurns;
  readonly #combined: PlanSearch;
  #otherScenarios = 0;

  constructor(options: SearchOptions) {
    const { firstSeed, seedStep } = options;
    this.#options = options;
    this.#turns = new ScopeTurns(options.scopes);
    const randomOf = (seed: number): Random => new SimRandom(seed);
    this.#combined = new PlanSearch({ scenario: combined, profile: profiles.sim, firstSeed, seedStep, randomOf });
    this.#states = options.scopes.map((scope) => ({
      scope,
      random: new SimRandom(options.firstSeed).fork(`search/${scope}`),
      corpus: new Corpus(),
      inherited: options.inherited.filter((recipe) => recipe.scope === scope),
      newSeeds: 0,
      turns: 0,
    }));
  }

  get interesting(): readonly Recipe[] {
    return this.#states.flatMap(({ corpus }) => corpus.recipes);
  }

  /** Never ends. Each batch uses the results that `learn` has received before it is requested. */
  *batches(): Generator<readonly ScenarioRecipe[]> {
    for (;;) {
      const { scope, runs } = this.#turns.next();
      for (const state of this.#states.filter((each) => each.scope === scope)) {
        state.turns += 1;
        yield Array.from({ length: runs }, () => this.#next(state));
      }
    }
  }

  /** @param events the inputs that core has handled in the run */
  learn({ scope, scenario, seed, variations }: ScenarioRecipe, reached: ReachedPoints, events: number): void {
    this.#turns.learn(scope, events, this.#options.isGuided ? reached.points : []);
    if (scenario !== scopes[scope].variedScenario) return;
    this.#states.find((state) => state.scope === scope)?.corpus.add({ scope, seed, variations }, reached);
  }

  #next(state: ScopeState): ScenarioRecipe {
    const recipe = this.#options.isGuided ? this.#guided(state) : undefined;
    return recipe === undefined ? this.#newSeed(state) : { ...recipe, scenario: scopes[state.scope].variedScenario };
  }

  #guided({ scope, random, corpus, inherited, turns }: ScopeState): Recipe | undefined {
    if (inherited.length > 0 && withProbability(random, inheritedPercent)) {
      return inherited.splice(random.below(inherited.length), 1)[0];
    }
    const varies = turns > turnsWithoutVariation && withProbability(random, variedPercents[scope]);
    return varies ? corpus.vary(random) : undefined;
  }

  #newSeed(state: ScopeState): ScenarioRecipe {
    const { scope, random } = state;
    if (!scopes[scope].isSmall && withProbability(random, clusterPercents.combined)) {
      return { scope, scenario: combined.name, seed: this.#combined.next().seed, variations: [] };
    }
    const seed = this.#options.firstSeed + state.newSeeds++ * this.#options.seedStep;
    const isOther = !scopes[scope].isSmall && withProbability(random, clusterPercents.named);
    const other = isOther ? simulatedScenarios[this.#otherScenarios++ % simulatedScenarios.length] : undefined;
    return { scope, scenario: other?.name ?? scopes[scope].variedScenario, seed, variations: [] };
  }
}
