/*
 * The topics and the features of a store's search. They have only the faults that the store promises to survive.
 */

import type { Random } from "../../../core/index.ts";
import { catchUps } from "../../generate/catch-ups.ts";
import {
  type ClassRow,
  type ClassRows,
  classesOf,
  sequenceClasses,
  singleClasses,
} from "../../generate/fault-classes.ts";
import { handovers } from "../../generate/handovers.ts";
import { briefStalls, laggingConnections, lastingStalls, rareStalls } from "../../generate/host-faults.ts";
import {
  bridges,
  commonestOutages,
  errorsAfterSyncs,
  laggingMembers,
  type Outage,
  outageOf,
  overlapping,
  powerLossesAfterErrors,
  type Repertoire,
} from "../../generate/outages.ts";
import { type Feature, type FeatureKinds, featuresOfClasses, type MainTopic, waits } from "../../generate/recipe.ts";
import { electionMsOf, type FaultClass, inSuccession, withinAbilities } from "../../generate/sequence.ts";
import { anyMember } from "../../generate/swarm.ts";
import type { Ability } from "../../plan/abilities.ts";
import type { DamageKind } from "../../plan/fault-fields.ts";
import type { PlannedFault } from "../../plan/faults.ts";
import type { WorldProfile } from "../../plan/profile.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { at } from "../../plan/timeline.ts";
import { anyMagnitude, between, oneOf, someOf, upTo, withProbability } from "../../random-values.ts";
import { survives } from "../contract.ts";
import type { StoreFacts } from "../facts.ts";
import type { StoreFault } from "../store.ts";

/** A sole node has no links. */
export const canHave = (store: StoreFacts, kind: StoreFault): boolean =>
  survives(store, kind) && (store.nodes > 1 || (kind !== "partition" && kind !== "slowLinks"));

/** The classes that only stores get. */
const ownRows: ClassRows = {
  lagConnections: { kind: "slowLinks", needs: "oneWayDelay", weight: 2, faults: laggingConnections },
  bridges: { kind: "partition", needs: "cut", weight: 2, faults: bridges },
  errorsAfterSyncs: { kind: "failingDisk", needs: "fileCalls", weight: 3, faults: errorsAfterSyncs },
};
const ofPowerLosses: ClassRows = {
  powerLossesAfterErrors: { kind: "failingDisk", needs: "failingSync", weight: 2, faults: powerLossesAfterErrors },
};

/** The rows of the common table that apply, and those for the damage and the operations that the file names. */
export function classRowsOf(store: StoreFacts): ClassRows {
  const { survivesDamage = [], operations = [] } = store;
  const all = { ...singleClasses, ...sequenceClasses, ...ownRows, ...(survives(store, "powerLoss") && ofPowerLosses) };
  const common = Object.entries(all).filter(([, { kind }]) => kind !== undefined && canHave(store, kind));
  const outages = common.flatMap(([, { outage }]) => outage ?? []);
  return Object.fromEntries([
    ...common,
    ...survivesDamage.map((how) => [how, { needs: "diskDamage", faults: damages(how), weight: 2 }]),
    ...operations.map((name) => [
      `operation/${name}`,
      { needs: "operations", faults: operationsOf(name, outages), weight: 4 },
    ]),
  ]);
}

/** The topics that have only related classes, by the kinds of their rows or by what these need. */
const relatives: { readonly [name: string]: readonly (StoreFault | Ability)[] } = {
  kills: ["kill"],
  "power-losses": ["powerLoss"],
  pauses: ["pause"],
  partitions: ["partition"],
  "slow-links": ["slowLinks"],
  disks: ["slowDisk", "failingDisk"],
  "damaged-disks": ["diskDamage"],
  operations: ["operations"],
};

/** The other topics meet crashes and cuts all the time, but these faults only by chance. */
const sharesOfRelatives: { readonly [name: string]: number } = { operations: 5, disks: 4 };

export interface StoreTopic extends MainTopic {
  /** Its runs in each round of a search. */
  readonly share: number;
  /**
   * Absent: a light load. "sides": calls at each node at each fault. "backlogs": many writes during each outage.
   * "commits": writes just before each power loss.
   */
  readonly load?: "sides" | "backlogs" | "commits";
  /** Its runs have time for so many elections. Absent: the usual number. */
  readonly elections?: number;
  /** True: a length factor below 1 does not shorten its runs, because its episodes need the whole time. */
  readonly isLong?: true;
}

/** The topics of faults. Empty if none applies. */
export function storeTopics(store: StoreFacts, profile: WorldProfile): StoreTopic[] {
  const possible = Object.entries(classRowsOf(store)).filter(([, { needs }]) => profile.abilities.has(needs));
  const rows = possible.map(([, row]) => row);
  const topic = (name: string, share: number, choose: (random: Random) => readonly FaultClass[]) => ({
    name,
    share,
    generate: (random: Random) => ({
      faults: episodesOf(choose(random).map((it) => withinAbilities(it, profile.abilities))),
    }),
  });
  const pairOf = (random: Random): FaultClass[] => {
    const [one, ...other] = someOf(random, classesOf(rows, profile), 2);
    return one === undefined ? [] : [overlapping([one, ...other])];
  };
  const ofReplicas = (repertoire: Repertoire): StoreTopic[] => {
    // Damages and operations.
    const ownClasses = rows.flatMap(({ kind, faults }) => (kind === undefined ? faults : []));
    return [
      { ...topic("handovers", 12, () => [handovers(repertoire, ownClasses)]), load: "sides", elections: 7 },
      { ...topic("catch-ups", 12, () => [catchUps(repertoire)]), load: "backlogs", elections: 6, isLong: true },
      topic("lagging-node", 2, () => [laggingMembers(repertoire.outages)]),
    ];
  };
  const [outage, ...outages] = rows.flatMap((row) => row.outage ?? []);
  const operations = profile.abilities.has("operations") ? (store.operations ?? []) : [];
  const has: Repertoire["has"] = (means) =>
    means === "fileSteps" ? profile.abilities.has("fileCalls") : possible.some(([name]) => name === means);
  if (rows.length === 0) return [];
  return [
    topic("any-faults", 3, () => classesOf(rows, profile)),
    topic("pairs", 3, pairOf),
    ...(outage && store.nodes > 1 ? ofReplicas({ outages: [outage, ...outages], operations, has }) : []),
    ...Object.entries(relatives).flatMap(([name, kinds]) => {
      const classes = classesOf(
        rows.filter(({ kind, needs }) => kinds.includes(kind ?? needs)),
        profile,
      );
      return classes.length === 0 ? [] : topic(name, sharesOfRelatives[name] ?? 2, () => classes);
    }),
  ];
}

/** Whether the store and the world have the faults of `tornCommits`. */
export const canTearCommits = (store: StoreFacts, { abilities }: WorldProfile): boolean =>
  canHave(store, "powerLoss") && canHave(store, "slowDisk") && abilities.has("powerLoss") && abilities.has("slowSync");

/** About so many nodes start again in one run, which is most of its cost. */
const restartsMax = 8;

/**
 * All nodes lose their power again and again, while slow syncs keep writes in flight. Only some power losses let a commit
 * record overtake its data, so a single power loss would rarely show a missing sync between the two.
 */
export const tornCommits: StoreTopic = {
  name: "torn-commits",
  share: 4,
  load: "commits",
  isLong: true,
  generate: () => ({
    faults: (context) => {
      const { random, members, safetyMs } = context;
      // A sole node needs no election after its start.
      const recoveryMs = members.length === 1 ? electionMsOf(context) >> 1 : 2 * electionMsOf(context);
      const count = Math.max(1, Math.min(Math.ceil(restartsMax / members.length), Math.floor(safetyMs / recoveryMs)));
      const timesMs = Array.from({ length: count }, (_, turn) => Math.floor(((turn + 0.5) * safetyMs) / count));
      return [
        ...members.map((name) => at(0).slowDisk(name, between(random, { min: 8, max: 16 }))),
        ...timesMs.flatMap((ms) => [...members.map((name) => at(ms).powerLoss(name)), at(ms + 1).restart("all")]),
      ];
    },
  }),
};

/** The topic of a search's first run. The commonest faults come first, so that simple mistakes depend less on the seed. */
export function broadTopic(store: StoreFacts, profile: WorldProfile): Omit<StoreTopic, "share"> {
  const faults = (context: GenerationContext): PlannedFault[] => {
    const rows = Object.values(classRowsOf(store)).filter(({ needs }) => profile.abilities.has(needs));
    const fromMs = between(context.random, { min: 500, max: 1_000 });
    const first = commonestOutages(rows.flatMap(({ outage }) => outage ?? [])).generate(
      { fromMs, untilMs: fromMs },
      context,
    );
    const shiftMs = first.at(-1)?.atMs ?? 0;
    const rest = episodesOf(classesOf(rows, profile))({ ...context, safetyMs: context.safetyMs - shiftMs });
    return [...first, ...rest.map(({ atMs, fault }) => ({ atMs: atMs + shiftMs, fault }))];
  };
  return { name: "any-faults", isLong: true, generate: () => ({ faults }) };
}

/** Each episode takes one of the classes. Its times are multiples of the time that the store needs for an election. */
const episodesOf =
  ([first, ...others]: readonly FaultClass[]) =>
  (context: GenerationContext): PlannedFault[] => {
    if (first === undefined) return [];
    const [{ random }, electionMs] = [context, electionMsOf(context)];
    const lengthMs = oneOf(random, [
      { min: electionMs, max: 3 * electionMs },
      { min: electionMs >> 2, max: 2 * electionMs },
    ]);
    const quietMsMax = 300 + Math.ceil(oneOf(random, [0.25, 0.5, 1, 3]) * electionMs);
    const quietMs = { min: 200, max: Math.min(quietMsMax, context.safetyMs >> 1) };
    // One node meets several faults in a row. The last episode begins early enough that the nodes can react to its end.
    const aim = withProbability(random, 40) && { aim: anyMember(context) };
    const safetyMs = Math.max(context.safetyMs - Math.min(3 * electionMs, context.safetyMs >> 2), 1 + quietMs.max);
    const generate = () => inSuccession([first, ...others], { quietMs, lengthMs })({ ...context, ...aim, safetyMs });
    // An episode can be empty, such as a partition with all nodes on one side, and a short run may have no other.
    const planned = generate();
    return planned.length > 0 ? planned : generate();
  };

/** What a run can add to its topic. */
export function storeFeatures(store: StoreFacts): FeatureKinds {
  const lasting = Object.entries(lastingRows).filter(([, { kind }]) => canHave(store, kind));
  const featureOf = (name: string, { needs, generate }: LastingRow): Feature => ({
    needs: [needs],
    generate: () => ({
      editFaults: (planned, context) => [...generate({ ...context, random: context.random.fork(name) }), ...planned],
    }),
  });
  const settings = Object.entries(store.varied ?? {}).map(
    ([name, [usual, first = usual, ...others]]): [string, Feature] => [
      name,
      { generate: (random) => ({ settings: { [name]: oneOf(random, [first, ...others]) } }) },
    ],
  );
  return {
    fault: { features: featuresOfClasses(classRowsOf(store)), percents: [0, 0, 10, 25], tunedPercents: [0, 0, 5, 10] },
    lasting: {
      features: Object.fromEntries(lasting.map(([name, row]) => [name, featureOf(name, row)])),
      percents: [0, 30, 60],
    },
    wait: { features: waits, percents: [8] },
    setting: { features: Object.fromEntries(settings), percents: [30, 60, 90] },
  };
}

/** Each episode of a run has the same victim, so that the damaged nodes stay a minority. */
const damages = (how: DamageKind): FaultClass => ({
  name: `damages/${how}`,
  generate: ({ fromMs, untilMs }, context) => {
    const { random } = context;
    const victim = anyMember({ ...context, random: random.fork("victim") });
    const restartMs = fromMs + anyMagnitude(random, { min: 1, max: Math.max(1, untilMs - fromMs) });
    return [at(fromMs).damageDisk(victim, { how, seed: random.below(1_000_000) }), at(restartMs).restart(victim)];
  },
});

/**
 * An operation comes up to three times at one node, mostly just before or after an outage of that node begins or ends. Mostly
 * another outage follows at once, because an operation has intermediate states, and may have lost writes.
 */
const operationsOf = (name: string, outages: readonly Outage[]): FaultClass => ({
  name: `operations/${name}`,
  generate: (episode, context) => {
    const { random } = context;
    const electionMs = electionMsOf(context);
    const member = anyMember(context);
    const hit = someOf(random, outages, withProbability(random, 60) ? 1 : 0).flatMap((by) =>
      outageOf(by, withProbability(random, 70) ? member : anyMember(context), episode),
    );
    const timesMs = Array.from({ length: oneOf(random, [1, 2, 3]) }, () => {
      const stepMs = hit.length > 0 && withProbability(random, 60) ? episode.untilMs : episode.fromMs;
      return Math.max(1, stepMs + (withProbability(random, 25) ? -upTo(random, 32) : upTo(random, electionMs)));
    });
    const fromMs = Math.max(...timesMs) + upTo(random, electionMs >> 2, 4);
    const untilMs = fromMs + upTo(random, 3 * electionMs, electionMs >> 3);
    const next = someOf(random, outages, withProbability(random, 70) ? 1 : 0).flatMap((by) =>
      outageOf(by, withProbability(random, 70) ? member : anyMember(context), { fromMs, untilMs }),
    );
    const target = withProbability(random, 80) ? member : "leader";
    return [...hit, ...timesMs.map((ms) => at(ms).operation(target, name)), ...next];
  },
});

interface LastingRow extends Required<Pick<ClassRow, "kind" | "needs">> {
  readonly generate: (context: GenerationContext) => readonly PlannedFault[];
}

/**
 * A large server passes hundreds of sites for one call or one start, and would answer nothing if many of them stalled for
 * long. So the stalls of a hundred sites together last at most some seconds.
 */
const atFewSites =
  (generate: LastingRow["generate"]): LastingRow["generate"] =>
  (context) => {
    const totalMs = oneOf(context.random, [300, 1_500, 6_000]);
    return generate(context).map(({ atMs, fault }) => ({
      atMs,
      fault: fault.fault === "stall" ? { ...fault, percent: Math.min(100, Math.ceil(totalMs / fault.byMs)) } : fault,
    }));
  };

/** Faults for a whole run. They lengthen the steps of a server, so that other faults and calls fall between them. */
const lastingRows: { readonly [name: string]: LastingRow } = {
  stalls: { kind: "pause", needs: "goroutines", generate: atFewSites(lastingStalls) },
  rareStalls: { kind: "pause", needs: "goroutines", generate: atFewSites(rareStalls) },
  briefStalls: { kind: "pause", needs: "goroutines", generate: briefStalls },
  slowDisks: {
    kind: "slowDisk",
    needs: "slowSync",
    generate: (context) => {
      const limits = { min: 2, max: Math.min(200, electionMsOf(context) >> 3) };
      return context.members.map((name) => at(0).slowDisk(name, anyMagnitude(context.random, limits)));
    },
  },
};
