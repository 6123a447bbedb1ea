/*
 * Chooses the runs of a search: new seeds of all scopes in turn, and variations of interesting runs. The choice depends
 * only on the options and on earlier results, never on time, so a search repeats exactly.
 */

import type { Random } from "../../../core/index.ts";
import { simulatedScenarios } from "../../../scenarios/catalog/index.ts";
import type { ScopeName } from "../../../scenarios/plan/step-plan.ts";
import { withProbability } from "../../../scenarios/random-values.ts";
import { SimRandom } from "../../random.ts";
import { scopes } from "../../scopes.ts";
import { Corpus, type Recipe } from "./corpus.ts";
import type { ReachedPoints } from "./points.ts";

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

interface Share {
  /** Runs in each round. */
  readonly runs: number;
  readonly variedPercent: number;
}

/** Variations find rare bugs of the store faster. In the other scopes, new seeds find more bugs in the same time. */
const shares: { readonly [Scope in ScopeName]: Share } = {
  raft: { runs: 18, variedPercent: 10 },
  store: { runs: 12, variedPercent: 50 },
  cluster: { runs: 1, variedPercent: 10 },
};
/** The small scopes find most bugs in the time that V8 needs to compile a whole cluster. */
const roundsWithoutCluster = 8;
/** Nearly every early run reaches a new point, so the search cannot yet tell which points are rare. */
const roundsWithoutVariation = 10;
const inheritedPercent = 30;
/** Of the new seeds of clusters, this share runs a scenario other than `mixed-everything`. */
const otherScenarioPercent = 10;

interface ScopeState {
  readonly scope: ScopeName;
  readonly random: Random;
  readonly corpus: Corpus;
  readonly inherited: Recipe[];
  newSeeds: number;
}

export class GuidedSearch {
  readonly #options: SearchOptions;
  readonly #states: readonly ScopeState[];
  #otherScenarios = 0;

  constructor(options: SearchOptions) {
    this.#options = options;
    this.#states = options.scopes.map((scope) => ({
      scope,
      random: new SimRandom(options.firstSeed).fork(`search/${scope}`),
      corpus: new Corpus(),
      inherited: options.inherited.filter((recipe) => recipe.scope === scope),
      newSeeds: 0,
    }));
  }

  get interesting(): readonly Recipe[] {
    return this.#states.flatMap(({ corpus }) => corpus.recipes);
  }

  /** Never ends. Each batch uses the results that `learn` has received before it is requested. */
  *batches(): Generator<readonly ScenarioRecipe[]> {
    for (let round = 0; ; round++) {
      for (const state of this.#states) {
        if (!scopes[state.scope].isSmall && round < roundsWithoutCluster) continue;
        yield Array.from({ length: shares[state.scope].runs }, () => this.#next(state, round));
      }
    }
  }

  learn({ scope, scenario, seed, variations }: ScenarioRecipe, reached: ReachedPoints): void {
    if (scenario !== scopes[scope].variedScenario) return;
    this.#states.find((state) => state.scope === scope)?.corpus.add({ scope, seed, variations }, reached);
  }

  #next(state: ScopeState, round: number): ScenarioRecipe {
    const recipe = this.#options.isGuided ? this.#guided(state, round) : undefined;
    return recipe === undefined ? this.#newSeed(state) : { ...recipe, scenario: scopes[state.scope].variedScenario };
  }

  #guided({ scope, random, corpus, inherited }: ScopeState, round: number): Recipe | undefined {
    if (inherited.length > 0 && withProbability(random, inheritedPercent)) {
      return inherited.splice(random.below(inherited.length), 1)[0];
    }
    const varies = round >= roundsWithoutVariation && withProbability(random, shares[scope].variedPercent);
    return varies ? corpus.vary(random) : undefined;
  }

  #newSeed(state: ScopeState): ScenarioRecipe {
    const { scope, random } = state;
    const seed = this.#options.firstSeed + state.newSeeds++ * this.#options.seedStep;
    const isOther = !scopes[scope].isSmall && withProbability(random, otherScenarioPercent);
    const other = isOther ? simulatedScenarios[this.#otherScenarios++ % simulatedScenarios.length] : undefined;
    return { scope, scenario: other?.name ?? scopes[scope].variedScenario, seed, variations: [] };
  }
}
