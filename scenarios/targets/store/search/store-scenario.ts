/*
 * The scenario of a store's search: what a seed chooses for a whole run. rounds.ts generates its faults and calls.
 */

import { defaultMemberConfig, type Random } from "../../../../core/index.ts";
import type { Plan } from "../../../plan/plan.ts";
import type { WorldProfile } from "../../../plan/profile.ts";
import { openingMs } from "../../../plan/rounds.ts";
import type { Scenario, Variant, Workload } from "../../../plan/scenario.ts";
import { oneOf, withProbability } from "../../../random-values.ts";
import { linkOf, memberNames } from "../../../search/generate/generate-plan.ts";
import { isCrash } from "../../../search/generate/outages.ts";
import type { GuidedScenario } from "../../../search/generate/recipe.ts";
import { merges } from "../../../workloads/workload.ts";
import { excepts } from "../contract.ts";
import { largestValueBytesOf } from "../data-limits.ts";
import type { StoreFacts } from "../facts.ts";
import { brokenConnections } from "./broken-connections.ts";
import { contention } from "./contention.ts";
import { coreRun } from "./core-runs.ts";
import { eachFault } from "./each-fault.ts";
import { longOutages } from "./long-outages.ts";
import { handovers, hasReplicas, lastingJump, loneLoss } from "./merging.ts";
import type { Choice } from "./parts.ts";
import { eachPattern } from "./patterns.ts";
import { hasBreaks, possibilitiesOfStore, type Repertoire, repertoireOf } from "./repertoire.ts";
import { anyChoice, failovers, inRounds, restarts, withOptionalParts } from "./rounds.ts";
import { type Stage, several } from "./scene.ts";
import {
  callsPerSecond,
  deletes,
  type LoadShape,
  loadShapes,
  newKeys,
  ownUpdates,
  storeLoad,
  writes,
} from "./store-load.ts";
import { storms } from "./storms.ts";
import { clientsOf, type Volley } from "./volleys.ts";

/** What lists and commands know of the scenario without a store file. */
export const storeFaults = {
  name: "store-faults",
  why: "A store keeps its promises under each fault that it claims to survive.",
  worlds: ["sim", "real"],
} as const satisfies Partial<Scenario>;

export const failoverMsOf = ({ failoverMs = 1_000 }: StoreFacts): number => failoverMs;
/** Time limit for progress after healing, and for each node's final reads. */
export const recoveryMsOf = (store: StoreFacts): number => Math.max(20_000, 15 * failoverMsOf(store));

const anyChoices = (stage: Stage) => several(stage.pace.rounds, () => anyChoice(stage));

/** The kinds of runs. The first twelve of a search include those whose rounds are fixed, so that plain bugs do not depend on the seed. */
const kinds = {
  failovers: { name: "failovers", share: 1, dueAtRun: 1, choicesOf: failovers },
  restarts: { name: "restarts", share: 1, dueAtRun: 1, choicesOf: restarts },
  eachFault: { name: "eachFault", share: 0.5, dueAtRun: 11, choicesOf: eachFault },
  longOutages: { name: "longOutages", share: 0.25, dueAtRun: 12, choicesOf: longOutages },
  eachPattern: { name: "eachPattern", share: 2, dueAtRun: 10, choicesOf: eachPattern },
  brokenConnections: { name: "brokenConnections", share: 6, dueAtRun: 6, choicesOf: brokenConnections },
  storms: { name: "storms", share: 75, choicesOf: storms },
  core: { name: "core", share: 80, choicesOf: (stage: Stage) => coreRun(stage, false) },
  coreStorms: { name: "coreStorms", share: 20, choicesOf: (stage: Stage) => coreRun(stage, true) },
  mixed: { name: "mixed", share: 25, choicesOf: anyChoices },
} as const;

/** Any eleven seeds in a row have both of these kinds. The number is prime, so that shards get them too. */
function kindOfSeed(seed: number, store: StoreFacts) {
  if (store.isCore) return kindOfCore(seed, store);
  if (seed % 11 === 8) return kinds.eachFault;
  return seed % 11 === 10 && !excepts(store, "longOutage") ? kinds.longOutages : undefined;
}

/** Only the rounds of `failovers` are calm enough for the check `majority`. */
function kindOfCore(seed: number, store: StoreFacts) {
  if (seed % 11 === 8 && store.has.includes("isLeader")) return kinds.failovers;
  return seed % 11 < 2 && store.nodes > 1 && !excepts(store, "interrupt") ? kinds.coreStorms : kinds.core;
}

/** The first two seeds from this one that can have these kinds. */
export const thoroughSeedsFrom = (seed: number): number[] =>
  [8, 10].map((rest) => seed + ((11 + rest - (seed % 11)) % 11));

const electionTicks = 10;

/** No node gets these settings. Fault classes take their times from the election timeout. */
const configOf = (store: StoreFacts) => ({ tickMs: Math.ceil(failoverMsOf(store) / electionTicks), electionTicks });

/** @param Refusal is thrown for a world in which the store can have no fault */
export function storeScenario(store: StoreFacts, Refusal: new (problem: string) => Error = Error): GuidedScenario {
  return {
    ...storeFaults,
    cluster: { voters: store.nodes, swarm: false, config: configOf(store) },
    workload: storeLoad(callsPerSecond),
    faults: [],
    outlineOf: (random, profile, seed) => outlineOf(random, seed, store, profile),
    possibilitiesIn: (profile) => possibilitiesOfStore(store, profile),
    variant(random, profile, seed) {
      const repertoire = repertoireOf(store, profile, `n${1 + random.fork("damaged").below(store.nodes)}`);
      if (repertoire.classes.length + repertoire.operations.length === 0)
        throw new Refusal("the store file excludes each fault that this machine supports; remove one from except");
      return variantOf(random, seed, profile, store, repertoire);
    },
    durationMs: { sim: 0, real: 0 },
    healAllAtOnce: true,
    checks: [],
  };
}

/**
 * Storms need peers, faults that wait for a step, and a world in which a node restarts at once. Nodes in the simulator's
 * process are cheap to restart, and can show a broken invariant before a client does, so they get more and earlier storms.
 * A search of other nodes may have only a few runs, which it spends on rounds with checkpoints. Replicas that merge have no
 * elections, and need the calls of the rounds.
 */
function usualKindOf(random: Random, store: StoreFacts, profile: WorldProfile) {
  const { pace } = profile;
  if (withProbability(random.fork("breaks"), 7) && hasBreaks(store, profile)) return kinds.brokenConnections;
  if (store.nodes === 1 || excepts(store, "interrupt") || pace.awaitsRestarts) return kinds.mixed;
  const isQuick = store.inProcess === true;
  if (withProbability(random, 8))
    return isQuick ? kinds.eachPattern : { ...kinds.eachPattern, fromRun: 13, dueAtRun: 13 };
  const isStormy = isQuick && !hasReplicas(store);
  if (!withProbability(random, isStormy ? 70 : 12)) return kinds.mixed;
  return isStormy ? kinds.storms : { ...kinds.storms, share: 12, fromRun: 14 };
}

function outlineOf(variant: Random, seed: number, store: StoreFacts, profile: WorldProfile) {
  const { varied = {} } = store;
  const random = variant.fork("outline");
  const turn =
    kindOfSeed(seed, store) ??
    (withProbability(random, 16)
      ? kinds[oneOf(random, ["failovers", "restarts"])]
      : usualKindOf(variant.fork("storms"), store, profile));
  const settings = Object.entries(varied).map(([name, values]) => [name, oneOf(random, values)] as const);
  return { turn, settings, names: settings.map((it) => it.join("=")) };
}

function variantOf(
  random: Random,
  seed: number,
  profile: WorldProfile,
  store: StoreFacts,
  repertoire: Repertoire,
): Variant {
  const { turn, settings } = outlineOf(random, seed, store, profile);
  const valueBytes = store.isCore ? 0 : turn === kinds.restarts ? 1_000 : oneOf(random, [0, 0, 1_000]);
  const shape = { ...oneOf(random, loadShapes), valueBytes };
  // A restart cures what is wrong in a process, and costs time. Therefore a quarter of the runs have no crash as an outage.
  const gentle = repertoire.outages.filter((by) => !isCrash(by));
  const isGentle = turn === kinds.mixed && gentle.includes("isolate") && withProbability(random, 25);
  const stage: Stage = {
    ...repertoire,
    ...(isGentle && { outages: gentle }),
    random,
    world: profile.world,
    pace: profile.pace,
    members: memberNames(store.nodes),
    spares: [],
    config: { ...defaultMemberConfig, ...configOf(store) },
    link: linkOf(random.fork("link"), profile.pace),
    // The rounds decide the length of the run.
    safetyMs: Number.POSITIVE_INFINITY,
    callsUntilMs: Number.POSITIVE_INFINITY,
    unitMs: failoverMsOf(store),
    sources: [...shape.sources, ...(withProbability(random, 50) ? [deletes(4)] : [])],
    valueBytesMax: largestValueBytesOf(store),
    knowsLeader: store.has.includes("isLeader"),
    canCompare: store.has.includes("compareAndSet"),
    watchesPuts: !store.has.includes("compareAndSet") && store.promises.includes("linearizable-reads"),
  };
  const own = [...turn.choicesOf(stage), ...(turn === kinds.restarts && hasReplicas(store) ? loneLoss(stage) : [])];
  const plain = own.length > 0 ? own : anyChoices(stage);
  // The other kinds need rounds that no further fault disturbs.
  const isOpen = ["mixed", "storms", "restarts"].includes(turn.name);
  const choices = isOpen ? withOptionalParts(plain, stage) : plain;
  const { faults, volleys, untilMs } = inRounds(choices, stage, openingMs);
  return {
    ...(settings.length > 0 && { settings: Object.fromEntries(settings) }),
    link: stage.link,
    faults: [...faults, ...(hasReplicas(store) ? lastingJump(stage, faults) : [])],
    workload: workloadOf(volleys, shape, store, turn.name !== "storms" && !store.isCore),
    features: [`rounds/${turn.name}`, ...new Set(choices.flatMap(featuresOf))],
    audits: auditsOf(random.fork("audits"), profile, store, turn.name).filter((name) => !excepts(store, name)),
    durationMs: { sim: untilMs, real: untilMs },
  };
}

const featuresOf = ({ pattern, parts }: Choice): string[] => [
  ...(pattern === undefined ? [] : [`pattern/${pattern}`]),
  ...parts.map((name) => `part/${name}`),
];

/** These runs look for what their last faults have left in a process. */
const isThorough = (kind: keyof typeof kinds): boolean => kind === "eachFault" || kind === "longOutages";

/** Restarts and idle time cost as much as some rounds, so few runs have them. Only the simulator has "idle". */
const auditsOf = (
  random: Random,
  { pace }: WorldProfile,
  store: StoreFacts,
  kind: keyof typeof kinds,
): NonNullable<Plan["audits"]> => [
  ...(kind === "core" || kind === "coreStorms" ? [] : (["checkpoints", "majority"] as const)),
  ...(store.promises.includes("linearizable-writes") ? (["agreement"] as const) : []),
  ...((withProbability(random, 10) && !isThorough(kind)) || kind === "failovers" ? (["restarts"] as const) : []),
  ...((withProbability(random, 25) || isThorough(kind)) && !pace.awaitsRestarts && !store.isCore
    ? (["idle"] as const)
    : []),
];

/** The writes after the healing end with the first one that succeeds. They overwrite no key in which the nodes may differ. */
const workloadOf =
  (volleys: readonly Volley[], shape: LoadShape, store: StoreFacts, hasContention: boolean): Workload =>
  (context) => {
    const { safetyMs } = context;
    // A store that is slow to recover may acknowledge no other write until the healing.
    const opening = { fromMs: 0, calls: 5, sources: [writes(8), ...shape.sources] };
    const probes = { fromMs: safetyMs, untilMs: safetyMs + recoveryMsOf(store), calls: 40, sources: [newKeys(1)] };
    // If reads may be stale, only a comparison shows the order of writes, and few of those in a round succeed.
    const needsOrder = store.has.includes("compareAndSet") && !store.promises.includes("linearizable-reads");
    const ordered = needsOrder ? [{ fromMs: 0, calls: 4, sources: [ownUpdates(1)] }] : [];
    const merged = merges(store) ? handovers(context, failoverMsOf(store)) : [];
    const clients = clientsOf([opening, ...volleys, probes, probes, ...ordered, ...merged], [], shape, context);
    return { clients: [...clients, ...(hasContention ? contention(store)(clients, context, shape) : [])], watches: [] };
  };
