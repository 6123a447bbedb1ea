/*
 * The scenario of a store's search: its loads, and how they meet the topics of faults. Its times grow with `failoverMs`.
 */

import type { Random } from "../../../core/index.ts";
import {
  faultsOfTopic,
  featuresFor,
  fromMenu,
  type GuidedScenario,
  type MainTopic,
  type Menu,
} from "../../generate/recipe.ts";
import { joinTopics } from "../../generate/topic.ts";
import type { Plan, PlannedClient } from "../../plan/plan.ts";
import type { WorldProfile } from "../../plan/profile.ts";
import type { Scenario, Workload } from "../../plan/scenario.ts";
import { oneOf, someOf, withProbability } from "../../random-values.ts";
import { excepts } from "../contract.ts";
import type { StoreFacts } from "../facts.ts";
import {
  type AimedLoad,
  backlogs,
  besideSteady,
  commits,
  contention,
  floods,
  nearFaults,
  onEachSide,
  opening,
} from "./aimed-load.ts";
import { callsPerSecond, type LoadShape, loadShapes, storeLoad } from "./store-load.ts";
import {
  broadTopic,
  canTearCommits,
  classRowsOf,
  type StoreTopic,
  storeFeatures,
  storeTopics,
  tornCommits,
} from "./store-topics.ts";

/** What lists and commands know of the scenario without a store file. */
export const storeFaults = {
  name: "store-faults",
  why: "A store keeps its promises under each fault that it claims to survive.",
  worlds: ["sim", "real"],
} as const satisfies Partial<Scenario>;

export const failoverMsOf = ({ failoverMs = 1_000 }: StoreFacts): number => failoverMs;
/** Time limit for progress after healing, and for each node's final reads. */
export const recoveryMsOf = (store: StoreFacts): number => Math.max(20_000, 15 * failoverMsOf(store));

const steadily: AimedLoad = (_, context, shape) => [...storeLoad(callsPerSecond, shape)(context).clients];

/** The parts of each load. */
const loads = {
  light: [opening, nearFaults],
  sides: [opening, onEachSide],
  backlogs: [opening, backlogs],
  commits: [opening, commits],
  steady: [steadily, besideSteady],
  heavy: [opening, nearFaults, floods],
} as const;

/**
 * Light runs count for the topic of their faults. The others count for their load, which costs several times as much. The
 * first run of a search has all kinds of faults, and enough calls to give each check its evidence.
 */
const turns = {
  broad: { name: "broad", share: 0.5, isFirst: true },
  heavy: { name: "heavy", share: 1 },
} as const;

const electionTicks = 10;
/** About the election timeout of a searched etcd, for which the rhythm of further faults is made. */
const unitMs = 400;

/** @param Refusal is thrown for a world in which the store can have no fault */
export function storeScenario(store: StoreFacts, Refusal: new (problem: string) => Error = Error): GuidedScenario {
  const tickMs = Math.ceil(failoverMsOf(store) / electionTicks);
  return {
    ...storeFaults,
    // No node gets these settings. Fault classes take their times from the election timeout.
    cluster: { voters: store.nodes, swarm: false, config: { tickMs, electionTicks } },
    workload: workloadOf([steadily], loadShapes[0], store),
    faults: [],
    ...fromMenu(menuOf(store, Refusal)),
    // Until then, new seeds find more than branches.
    branches: { afterRuns: 100, percent: 25 },
    durationMs: { sim: 0, real: 0 },
    healAllAtOnce: true,
    awaitsRestarts: true,
    checks: [],
  };
}

function menuOf(store: StoreFacts, Refusal: new (problem: string) => Error): Menu<Omit<StoreTopic, "share">> {
  const failoverMs = failoverMsOf(store);
  const shapeOf = (random: Random): LoadShape => ({
    ...oneOf(random, loadShapes),
    valueBytesMax: store.limits?.valueBytesMax,
    valueBytes: oneOf(random, [0, 0, 1_000]),
  });
  const loadOf = (name: keyof typeof loads, stretch = 1): MainTopic => ({
    name,
    generate: (random) => ({ workload: workloadOf(loads[name], { ...shapeOf(random), stretch }, store) }),
  });
  // A search chooses among hundreds of recipes for each run.
  const known = new Map<WorldProfile, readonly StoreTopic[]>();
  const topicsIn = (profile: WorldProfile): readonly StoreTopic[] => {
    const topics =
      known.get(profile) ?? storeTopics(store, profile).flatMap((it) => Array.from({ length: it.share }, () => it));
    known.set(profile, topics);
    return topics;
  };
  return {
    kinds: storeFeatures(store),
    choose({ recipe: random, variant }, profile) {
      const percent = random.below(100);
      const [usual] = someOf(random, topicsIn(profile), 1);
      const tears = withProbability(random.fork("torn-commits"), 5) && canTearCommits(store, profile);
      const faults = tears ? tornCommits : usual;
      if (faults === undefined)
        throw new Refusal("the store file excludes each fault that this machine supports; remove one from except");
      if (percent < 4) return { load: loadOf("heavy"), faults, turn: turns.heavy, isTuned: true };
      if (percent < 16)
        return { load: loadOf("steady"), faults: broadTopic(store, profile), turn: turns.broad, isTuned: true };
      // In real time, calls cost little, and faults come too late for calls that are aimed at them.
      if (profile.pace.awaitsRestarts) return { load: loadOf("steady"), faults, turn: faults };
      const stretch = oneOf(variant.fork("stretch"), profile.pace.stretches ?? [1]);
      return { load: loadOf(faults.load ?? "light", stretch), faults, turn: faults, isTuned: true, stretch };
    },
    combine(random, profile, recipe) {
      const { pace } = profile;
      const main = joinTopics([
        recipe.load.generate(random.fork("load"), pace),
        recipe.faults.generate(random.fork("faults"), pace),
        { timeFactor: failoverMs / unitMs, timersMs: [failoverMs] },
      ]);
      const { added, names: features } = featuresFor(main, recipe, random, pace);
      const { settings = {}, ...topic } = joinTopics([...added, main]);
      const { faults, waitsMs } = faultsOfTopic(topic, random, profile);
      const { elections = 4, isLong } = recipe.faults;
      const aimedMs = (recipe.stretch ?? 1) * (1_000 + elections * failoverMs);
      const lengthMs = recipe.load.name === "steady" ? 6_000 + 8 * failoverMs : aimedMs;
      const factor = Math.max(isLong ? 1 : 0, oneOf(random.fork("length"), pace.lengthFactors));
      const ms = waitsMs + Math.round(lengthMs * factor);
      return {
        ...(Object.keys(settings).length > 0 && { settings }),
        ...(main.workload && { workload: main.workload }),
        ...{
          faults,
          features,
          audits: auditsOf(random.fork("audits"), profile, store).filter((name) => !excepts(store, name)),
          durationMs: { sim: ms, real: ms },
          awaitsFaults: true,
        },
        ...(!pace.awaitsRestarts && { restMs: 2 * failoverMs }),
      };
    },
    branchingOf: (random) => ({
      rows: Object.values(classRowsOf(store)),
      operations: store.operations,
      load: (past, context) => nearFaults(past, context, shapeOf(random.fork("load"))),
    }),
  };
}

/** Restarts and idle time can cost as much as a light run itself, so only some runs have them. Only the simulator has "idle". */
const auditsOf = (random: Random, { pace }: WorldProfile, store: StoreFacts): NonNullable<Plan["audits"]> => [
  "majority",
  ...(store.promises.includes("linearizable-writes") ? (["agreement"] as const) : []),
  ...(withProbability(random, 40) ? (["restarts"] as const) : []),
  ...(withProbability(random, 15) && !pace.awaitsRestarts ? (["idle"] as const) : []),
];

const workloadOf =
  (parts: readonly AimedLoad[], shape: LoadShape, store: StoreFacts): Workload =>
  (given) => {
    const context = { ...given, callsUntilMs: given.safetyMs + recoveryMsOf(store) };
    const clients: PlannedClient[] = [];
    for (const part of [...parts, contention(store)]) clients.push(...part(clients, context, shape));
    return { clients, watches: [] };
  };
