/*
 * The scenario of a store's search. Like `combined`, its seed selects a recipe: a load, a topic of faults, and a random
 * part of the features. It has only what the store promises to survive, and its times grow with `failoverMs`.
 */
import type { Random } from "../../../core/index.ts";
import { storeFaults } from "../../catalog/search/index.ts";
import { times } from "../../catalog/search/search-scenario.ts";
import { longWaits, totalOf, withWaits } from "../../generate/long-waits.ts";
import { laggingMembers, overlapping } from "../../generate/outages.ts";
import type { GuidedScenario } from "../../generate/recipe.ts";
import { type FaultClass, inSuccession, withinAbilities } from "../../generate/sequence.ts";
import type { PlannedFault } from "../../plan/faults.ts";
import type { WorldProfile } from "../../plan/profile.ts";
import type { GenerationContext, Workload } from "../../plan/scenario.ts";
import { anyMagnitude, oneOf, someOf, withProbability } from "../../random-values.ts";
import type { StoreFacts } from "./facts.ts";
import type { StoreFault } from "./store.ts";
import { callsPerSecond, type LoadShape, loadShapes, storeLoad } from "./store-load.ts";
import { type ClassRow, type Condition, classRowsOf, type LastingRow, lastingRows } from "./store-topics.ts";

export const failoverMsOf = ({ failoverMs = 1_000 }: StoreFacts): number => failoverMs;
/** Time limit for progress after healing, and for each node's final reads. */
export const recoveryMsOf = (store: StoreFacts): number => Math.max(20_000, 15 * failoverMsOf(store));

/** A power loss is a kill too. */
export const survives = ({ exceptFaults = [] }: StoreFacts, kind: StoreFault): boolean =>
  !exceptFaults.includes(kind) && (kind !== "powerLoss" || !exceptFaults.includes("kill"));

/** A sole node has no links. */
export const canHave = (store: StoreFacts, kind: StoreFault): boolean =>
  survives(store, kind) && (store.nodes > 1 || (kind !== "partition" && kind !== "slowLinks"));

type Named<Row> = Row & { readonly name: string };

interface StoreTopic {
  readonly name: string;
  /** Its runs in each round of a search. */
  readonly share: number;
  /** Each episode takes one of them. */
  readonly classes: readonly FaultClass[];
  /** The rows that this seed has chosen for it. */
  readonly rows?: readonly Named<ClassRow>[];
}

interface Recipe {
  readonly load: Named<LoadShape>;
  readonly topic: StoreTopic;
  /** A second sequence of episodes, which overlaps that of the topic. */
  readonly further: readonly Named<ClassRow>[];
  readonly lasting: readonly Named<LastingRow>[];
  readonly hasLongWaits: boolean;
}

const electionTicks = 10;

/** @param Refusal is thrown for a world in which the store can have no fault */
export function storeScenario(store: StoreFacts, Refusal: new (problem: string) => Error = Error): GuidedScenario {
  const failoverMs = failoverMsOf(store);
  const recipeFor = (variant: Random, profile: WorldProfile): Recipe => {
    const recipe = recipeOf(variant.fork("recipe"), store, profile);
    if (recipe !== undefined) return recipe;
    throw new Refusal("the store's exceptFaults leaves no fault that this machine supports; remove one from it");
  };
  const workloadOf =
    (shape?: LoadShape): Workload =>
    (context) =>
      storeLoad(callsPerSecond, shape)({ ...context, callsUntilMs: context.safetyMs + recoveryMsOf(store) });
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
    outlineOf(variant, profile) {
      const recipe = recipeFor(variant, profile);
      return { names: namesOf(recipe), turn: recipe.topic };
    },
    variant(random, profile) {
      const recipe = recipeFor(random, profile);
      const waitsMs = recipe.hasLongWaits ? longWaits(random.fork("waits"), [failoverMs], profile.pace) : [];
      const ms =
        totalOf(waitsMs) +
        Math.round((6_000 + 8 * failoverMs) * oneOf(random.fork("length"), profile.pace.lengthFactors));
      return {
        workload: workloadOf(recipe.load),
        faults: withWaits(waitsMs, (context) => faultsOf(recipe, failoverMs, context, profile)),
        durationMs: { sim: ms, real: ms },
        features: namesOf(recipe),
      };
    },
    durationMs: { sim: 0, real: 0 },
    healAllAtOnce: true,
    awaitsRestarts: true,
    checks: [],
  };
}

const named = <Row>(table: { readonly [name: string]: Row }): Named<Row>[] =>
  Object.entries(table).map(([name, row]) => ({ ...row, name }));

const byWeight = (rows: readonly Named<ClassRow>[]) => rows.flatMap((row) => times(row.weight ?? 1, () => row));
const classesOf = (rows: readonly Named<ClassRow>[]): FaultClass[] => byWeight(rows).map(({ faults }) => faults);

/** @returns undefined if no fault applies */
function recipeOf(random: Random, store: StoreFacts, { abilities }: WorldProfile): Recipe | undefined {
  const applies = ({ kind, needs }: Condition): boolean =>
    (kind === undefined || canHave(store, kind)) && abilities.has(needs);
  const rows = named(classRowsOf(store)).filter(applies);
  const turns = topicsOf(random, rows, store).flatMap((topic) => times(topic.share, () => topic));
  const [[topic], [load]] = [someOf(random, turns, 1), someOf(random, named(loadShapes), 1)];
  if (topic === undefined || load === undefined) return undefined;
  const partOf = <Row>(all: readonly Row[], percent: number) => all.filter(() => withProbability(random, percent));
  return {
    load,
    topic,
    further: topic.rows === undefined ? partOf(rows, oneOf(random, [0, 0, 10, 25])) : [],
    lasting: partOf(named(lastingRows).filter(applies), oneOf(random, [0, 30, 60])),
    hasLongWaits: withProbability(random, 15),
  };
}

/** A search begins with the largest share. So a drill, which has few runs, first gets all kinds of faults. */
function topicsOf(random: Random, rows: readonly Named<ClassRow>[], { nodes }: StoreFacts): StoreTopic[] {
  const pair = someOf(random, byWeight(rows), 2);
  const [one, ...other] = pair.map(({ faults }) => faults);
  const [outage, ...outages] = rows.flatMap(({ outage }) => outage ?? []);
  const ofRelatives = [...new Set(rows.flatMap(({ topic }) => topic ?? []))].map((name) => {
    const classes = classesOf(rows.filter(({ topic }) => topic === name));
    return { name, share: classes.length > 5 ? 2 : 1, classes };
  });
  const topics: StoreTopic[] = [
    { name: "any-faults", share: 4, classes: classesOf(rows) },
    { name: "pairs", share: 3, classes: one ? [overlapping([one, ...other])] : [], rows: [...new Set(pair)] },
    { name: "lagging-node", share: 2, classes: outage && nodes > 1 ? [laggingMembers([outage, ...outages])] : [] },
    ...ofRelatives,
  ];
  return topics.filter(({ classes }) => classes.length > 0);
}

const namesOf = ({ load, topic, further, lasting, hasLongWaits }: Recipe): string[] => [
  `load-of/${load.name}`,
  `faults-of/${topic.name}`,
  ...[...(topic.rows ?? []), ...further].map(({ name }) => `fault/${name}`),
  ...lasting.map(({ name }) => `lasting/${name}`),
  ...(hasLongWaits ? ["wait/longWaits"] : []),
];

function faultsOf(
  { topic, further, lasting }: Recipe,
  failoverMs: number,
  context: GenerationContext,
  { abilities }: WorldProfile,
): PlannedFault[] {
  const episodesOf = (classes: readonly FaultClass[], stream: string, quietMsMin: number): PlannedFault[] => {
    const [first, ...others] = classes.map((each) => withinAbilities(each, abilities));
    if (first === undefined) return [];
    const random = context.random.fork(stream);
    const quietMs = 500 + anyMagnitude(random, { min: quietMsMin, max: 4 * quietMsMin });
    const lengthMs = oneOf(random, [
      { min: failoverMs, max: 3 * failoverMs },
      { min: failoverMs >> 2, max: 2 * failoverMs },
    ]);
    const rhythm = { quietMs: { min: quietMs >> 1, max: quietMs }, lengthMs };
    return inSuccession([first, ...others], rhythm)({ ...context, random });
  };
  return [
    ...lasting.flatMap(({ name, generate }) =>
      generate({ ...context, random: context.random.fork(`lasting/${name}`) }),
    ),
    ...episodesOf(topic.classes, "topic", Math.ceil(oneOf(context.random.fork("calm"), [0.4, 1]) * failoverMs)),
    ...episodesOf(classesOf(further), "further", failoverMs),
  ];
}
