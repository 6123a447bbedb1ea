/*
 * The scenario of a store's search. Its times grow with `failoverMs`.
 */
import { storeFaults } from "../../catalog/search/index.ts";
import { times } from "../../catalog/search/search-scenario.ts";
import { faultsOfTopic, featuresFor, fromMenu, type GuidedScenario, type MainTopic } from "../../generate/recipe.ts";
import { joinTopics } from "../../generate/topic.ts";
import type { Workload } from "../../plan/scenario.ts";
import { oneOf, someOf } from "../../random-values.ts";
import type { StoreFacts } from "./facts.ts";
import { callsPerSecond, type LoadShape, loadShapes, storeLoad } from "./store-load.ts";
import { storeFeatures, storeTopics } from "./store-topics.ts";

export const failoverMsOf = ({ failoverMs = 1_000 }: StoreFacts): number => failoverMs;
/** Time limit for progress after healing, and for each node's final reads. */
export const recoveryMsOf = (store: StoreFacts): number => Math.max(20_000, 15 * failoverMsOf(store));

const electionTicks = 10;
/** About the election timeout of a searched etcd, for which the rhythm of further faults is made. */
const unitMs = 400;

/** @param Refusal is thrown for a world in which the store can have no fault */
export function storeScenario(store: StoreFacts, Refusal: new (problem: string) => Error = Error): GuidedScenario {
  const failoverMs = failoverMsOf(store);
  const workloadOf =
    (shape?: LoadShape): Workload =>
    (context) =>
      storeLoad(callsPerSecond, shape)({ ...context, callsUntilMs: context.safetyMs + recoveryMsOf(store) });
  const loads = Object.entries(loadShapes).map(([name, shape]) => ({
    name,
    generate: () => ({ workload: workloadOf(shape) }),
  }));
  return {
    ...storeFaults,
    // No node gets these settings. Fault classes take their times from the election timeout.
    cluster: {
      voters: store.nodes,
      swarm: false,
      config: { tickMs: Math.ceil(failoverMs / electionTicks), electionTicks },
    },
    workload: workloadOf(),
    faults: [],
    ...fromMenu<MainTopic>({
      kinds: storeFeatures(store),
      choose({ recipe: random }, profile) {
        const turns = storeTopics(store, profile).flatMap((topic) => times(topic.share, () => topic));
        const [[faults], [load]] = [someOf(random, turns, 1), someOf(random, loads, 1)];
        if (faults !== undefined && load !== undefined) return { load, faults, turn: faults };
        throw new Refusal("the store's exceptFaults leaves no fault that this machine supports; remove one from it");
      },
      combine(random, profile, recipe) {
        const { pace } = profile;
        const main = joinTopics([
          recipe.load.generate(random.fork("load"), pace),
          recipe.faults.generate(random.fork("faults"), pace),
          { timeFactor: failoverMs / unitMs, timersMs: [failoverMs] },
        ]);
        const { added, names } = featuresFor(main, recipe, random, pace);
        const { faults, waitsMs } = faultsOfTopic(joinTopics([...added, main]), random, profile);
        const ms = waitsMs + Math.round((6_000 + 8 * failoverMs) * oneOf(random.fork("length"), pace.lengthFactors));
        return { workload: main.workload ?? workloadOf(), faults, durationMs: { sim: ms, real: ms }, features: names };
      },
    }),
    durationMs: { sim: 0, real: 0 },
    healAllAtOnce: true,
    awaitsRestarts: true,
    checks: [],
  };
}
