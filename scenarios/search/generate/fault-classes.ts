/*
 * The random faults of each kind: those that a user gets by naming the kind, and those from which every search chooses.
 */

import { assert, type Random } from "../../../core/index.ts";
import type { Ability } from "../../plan/faults/abilities.ts";
import { type FaultField, milliseconds, type PromisedFault } from "../../plan/faults/fault-fields.ts";
import type { FaultMenu } from "../../plan/faults/fault-names.ts";
import type { Fault, FaultName, FaultWith, KindOf, MessageFault, PlannedFault } from "../../plan/faults/faults.ts";
import { faultNames, faultShape, faultTable, repairOf } from "../../plan/faults/faults.ts";
import type { CountedKind } from "../../plan/faults/kinds.ts";
import { allKinds } from "../../plan/faults/kinds.ts";
import { anyClient, anyNode } from "../../plan/faults/messages.ts";
import { at } from "../../plan/faults/timeline.ts";
import type { WorldProfile } from "../../plan/profile.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { anyMagnitude, oneOf, someOf, withProbability } from "../../random-values.ts";
import { crashesAtCalls, laggingConnections, oneWayDelays, singleStalls, stalls } from "./host-faults.ts";
import { crashes, crashesAt, isolatedFollowers, laggingMembers, type Outage, repeatedCrashes } from "./outages.ts";
import { type Episode, type FaultClass, withinAbilities } from "./sequence.ts";
import * as swarm from "./swarm.ts";

/** One class of faults, and the runs that can have it. */
export interface ClassRow {
  readonly faults: FaultClass;
  readonly needs: Ability;
  /** The promise of a store that covers it. Absent: stores do not get it. */
  readonly promise?: PromisedFault | undefined;
  /** Its frequency among the other classes of a store. Absent: 1. */
  readonly weight?: number;
  /** Its fault, if that can make a member lag. */
  readonly outage?: Outage | undefined;
}
/** Rows by name. */
export type ClassRows = { readonly [name: string]: ClassRow };

/** The moments of the disk that need no knowledge of a server's files. */
export const fileSteps = ["renameStarted", "renamed", "fileRemoved", "directorySyncStarted", "synced"] as const;

/** A class whose values follow from the shapes of the fault's fields. They must break no assumption of the checks. */
const anyValues = (fault: FaultName, name: string = fault): FaultClass => ({
  name,
  generate: (episode, context) => episodeOf(fault, episode, context),
});

const only = (name: string, generate: FaultClass["generate"]): FaultClass[] => [{ name, generate }];

const clockJumps = (name: string, sign: 1 | -1) =>
  only(name, ({ fromMs }, context) => [
    at(fromMs).clockJump(swarm.anyTarget(context), sign * anyMagnitude(context.random, { min: 50, max: 120_000 })),
  ]);

/** A member whose write has failed has raised an alarm, or has stopped. */
function failedWrites({ fromMs, untilMs }: Episode, context: GenerationContext): PlannedFault[] {
  const [member, end] = [swarm.anyMember(context), at(untilMs)];
  const how = { error: oneOf(context.random, ["EIO", "ENOSPC"]), persistent: withProbability(context.random, 50) };
  return [
    at(fromMs).failFile(member, { call: "write", ...how }),
    end.mendDisk(member),
    end.disarmAlarms(),
    end.restart("all"),
  ];
}

export const staleSnapshotsProblem = "lostDisk needs a majority that keeps its data; give 3 or more members";

/** All old disks go to the last member, because no cluster survives old disks on a majority. */
function staleSnapshots({ fromMs, untilMs }: Episode, { members }: GenerationContext): PlannedFault[] {
  const [member, label] = [members.at(-1), `copy-at-${fromMs}`];
  if (member === undefined || members.length < 3) throw new TypeError(`faults: ${staleSnapshotsProblem}`);
  return [at(fromMs).copyDisk(member, label), at(untilMs).restoreDisk(label), at(untilMs).restart(member)];
}

const slowLinks: FaultClass = {
  name: "slowLinks",
  generate: ({ fromMs, untilMs }, context) => [
    at(fromMs).slowLinks(swarm.anyMember(context), {
      delayMs: anyMagnitude(context.random, { min: 1, max: 300 }),
      bytesPerSecond: anyMagnitude(context.random, { min: 20_000, max: 20_000_000 }),
    }),
    at(untilMs).healNetwork(),
  ],
};

/** A text says why there is no class. */
interface KindRow<Searched> extends Pick<ClassRow, "promise"> {
  /** For `faults()`, `faultPlan()`, `simulate` and `--faults`. Each class makes only this kind, and its repairs. */
  readonly named: readonly FaultClass[] | string;
  /** For the searches: a class for each fault whose traits have this kind. */
  readonly searched: Searched | string;
}
type ClassesOf<Name extends FaultName> = { readonly [Each in Name]: FaultClass | typeof anyValues | string };
/** The row of a kind that stores can get must state its promise. */
type RowOf<Kind extends CountedKind> = KindRow<ClassesOf<FaultWith<{ kind: Kind }>>> &
  (Kind extends KindOf<FaultWith<{ stores: true }>> ? Required<Pick<ClassRow, "promise">> : unknown);

const ofStores = { promise: undefined, searched: "only the rounds of a store have it" };
const ofPoints = { named: "it needs a point", searched: "only the points of a folder have it" };
const betweenNodes = { from: anyNode, to: anyNode };
const ofCores = (kind: CountedKind, faultOf: (byMs: number) => MessageFault) => ({
  promise: undefined,
  searched: "each run of a core draws its own mix of them",
  named: only(kind, ({ fromMs, untilMs }, { random }) => {
    const share = { percent: anyMagnitude(random, { min: 5, max: 100 }), forMs: untilMs - fromMs };
    return [{ atMs: fromMs, fault: { ...faultOf(anyMagnitude(random, { min: 10, max: 2_000 })), ...share } }];
  }),
});

const rows: { readonly [Kind in KindOf<FaultName>]: RowOf<Kind> } = {
  // Stores get their crashes from `sequenceClasses`.
  kill: { promise: undefined, named: [swarm.kills], searched: { kill: anyValues, killAll: anyValues } },
  powerLoss: { promise: undefined, named: [swarm.powerLosses], searched: {} },
  shutDown: {
    promise: undefined,
    named: [anyValues("terminate", "shutDown")],
    searched: { terminate: anyValues, shutDown: "its time limit holds only without other faults; see graceful-stops" },
  },
  pause: { promise: "pause", named: [swarm.pauses], searched: { pause: anyValues } },
  stall: { promise: "pause", named: [singleStalls], searched: { stall: stalls } },
  partition: {
    promise: "partition",
    named: [swarm.isolation, swarm.partitions],
    searched: { isolate: anyValues, partition: swarm.partitions },
  },
  cutOneWay: { promise: "partition", named: [swarm.oneWayCuts], searched: { cutOneWay: swarm.oneWayCuts } },
  clogLinks: { promise: "slowLinks", named: [swarm.clogs], searched: { clogLinks: anyValues } },
  slowLinks: {
    promise: "slowLinks",
    named: [swarm.badLinks],
    searched: { linkLaw: swarm.badLinks, slowLinks, delayLink: oneWayDelays },
  },
  lagConnections: { ...ofStores, named: [laggingConnections] },
  silenceConnections: {
    promise: undefined,
    named: [anyValues("silenceConnections")],
    searched: { silenceConnections: anyValues },
  },
  lostMessage: ofCores("lostMessage", () => ({ fault: "loseMessage", ...betweenNodes })),
  lateMessage: ofCores("lateMessage", (byMs) => ({ fault: "delayMessage", ...betweenNodes, byMs })),
  repeatedMessage: ofCores("repeatedMessage", (byMs) => ({ fault: "repeatMessage", ...betweenNodes, byMs })),
  repeatedRequest: ofCores("repeatedRequest", (byMs) => ({
    fault: "repeatMessage",
    from: anyClient,
    to: anyNode,
    byMs,
  })),
  lostReply: {
    ...ofStores,
    named: only("lostReply", ({ fromMs }) => [
      at(fromMs).breakConnection({ from: anyClient, to: anyNode, point: "reply" }),
    ]),
  },
  lateRequest: ofPoints,
  dropClient: { ...ofStores, named: only("dropClient", ({ fromMs }) => [at(fromMs).dropClient("all")]) },
  slowDisk: {
    promise: "slowDisk",
    named: [swarm.slowDisks],
    searched: { slowDisk: swarm.slowDisks, slowFile: anyValues, lateFileCalls: ofStores.searched },
  },
  failedWrite: { promise: "failingDisk", named: only("failedWrite", failedWrites), searched: { failFile: anyValues } },
  failedSync: { promise: "failingDisk", named: [swarm.failedSyncs], searched: { failSync: anyValues } },
  failedRead: ofPoints,
  fullDisk: { promise: "failingDisk", named: [swarm.fullDisks], searched: { fillDisk: anyValues } },
  lostDisk: { named: only("lostDisk", staleSnapshots), searched: "it needs conditions; see lost-disks" },
  damageDisk: {
    promise: undefined,
    named: "a cluster survives only some damage",
    searched: "one member must stay intact, and a compaction can hide it; scenarios and store files plan it",
  },
  clockAhead: {
    promise: "clockJump",
    named: clockJumps("clockAhead", 1),
    searched: { clockJump: swarm.clockJumps, wrongClock: "only the rounds of stores plan it" },
  },
  clockBack: { promise: "clockJump", named: clockJumps("clockBack", -1), searched: {} },
  clockDrift: { promise: "clockJump", named: [swarm.clockDrifts], searched: { clockDrift: swarm.clockDrifts } },
  membership: { named: "each change depends on the earlier ones", searched: "see changing-members, leaving-members" },
  transferLeader: {
    named: only("transferLeader", ({ fromMs }) => [at(fromMs).transferLeader("follower")]),
    searched: { transferLeader: swarm.transfers },
  },
  defragment: { named: [swarm.defragments], searched: { defragment: anyValues } },
  changeRelease: { named: "it needs the number of a second release", searched: "it needs a second release" },
  failpoint: {
    named: only("failpoint", ({ fromMs }, context) => [at(fromMs).failpoint(swarm.anyTarget(context))]),
    searched: { failpoint: anyValues },
  },
  operation: { ...ofStores, named: "it needs the name of an operation" },
};
const table: { readonly [Kind in CountedKind | "none"]?: KindRow<Partial<ClassesOf<FaultName>>> } = {
  ...rows,
  none: { named: [], searched: { interrupt: anyValues } },
};

/** Empty if the kind has no random faults of members. */
export function classesOfKind(kind: CountedKind): readonly FaultClass[] {
  const named = table[kind]?.named ?? [];
  return typeof named === "string" ? [] : named;
}

/** The kinds that have a class. */
export const classMenu: FaultMenu = {
  place: "scenario",
  kinds: allKinds.filter((kind) => classesOfKind(kind).length > 0),
  whyNot: (kind) => `${table[kind]?.named ?? "it has no random form"}, so plan it at a fixed time`,
};

/** A search chooses classes by their positions, so another order gives each seed another plan. Further faults follow. */
const order: readonly FaultName[] = [
  ...(["kill", "killAll", "pause", "isolate", "cutOneWay", "partition", "linkLaw", "clockJump", "clockDrift"] as const),
  ...(["slowDisk", "fillDisk", "defragment", "failSync", "clogLinks", "transferLeader", "interrupt"] as const),
  ...(["terminate", "slowFile", "failFile", "slowLinks", "silenceConnections", "delayLink", "stall"] as const),
];

/** The classes that make one fault and repair it, by the name of the fault. */
export const singleClasses: ClassRows = Object.fromEntries(
  [...new Set([...order, ...faultNames])].flatMap((name) => {
    const { needs, traits } = faultTable[name];
    const { promise, searched = "" } = table[traits.kind] ?? {};
    const own = typeof searched === "string" ? searched : searched[name];
    if (own === undefined || typeof own === "string") return [];
    const outage = (["pause", "isolate", "clogLinks"] as const).find((it) => it === name);
    return [[name, { faults: typeof own === "function" ? own(name) : own, needs, promise, outage }]];
  }),
);

const kill = { promise: "kill", needs: "processes" } as const;
const powerLoss = { promise: "powerLoss", needs: "powerLoss" } as const;

/** The classes that hit several members, follow each other, or wait for a moment. */
export const sequenceClasses: ClassRows = {
  kills: { ...kill, faults: crashes("kill"), outage: "kill" },
  repeatedKills: { ...kill, faults: repeatedCrashes("kill") },
  terminations: { ...kill, faults: crashes("terminate"), outage: "terminate" },
  crashesAtCalls: { ...kill, needs: "goroutines", faults: crashesAtCalls },
  crashesAtFileSteps: { ...kill, needs: "fileCalls", faults: crashesAt(fileSteps) },
  powerLosses: { ...powerLoss, faults: crashes("powerLoss"), outage: "powerLoss" },
  repeatedPowerLosses: { ...powerLoss, faults: repeatedCrashes("powerLoss") },
  isolatedFollowers: { promise: "partition", needs: "cut", faults: isolatedFollowers },
  singleStalls: { promise: "pause", needs: "goroutines", faults: singleStalls },
  // The rounds of a store combine the outages that it survives.
  laggingMembers: { needs: "cut", faults: laggingMembers(["kill", "powerLoss", "pause", "isolate", "clogLinks"]) },
};

/** The classes that the world can make, each as often as its weight says. */
export const classesOf = (rows: readonly ClassRow[], { abilities }: WorldProfile): FaultClass[] =>
  rows
    .filter(({ needs }) => abilities.has(needs))
    .flatMap(({ faults, weight = 1 }) => Array.from({ length: weight }, () => withinAbilities(faults, abilities)));

function episodeOf(name: FaultName, episode: Episode, context: GenerationContext) {
  const { fields, repair, mayStop } = faultTable[name];
  // A role may belong to another member by the time of the repair.
  const target = repair === "mendDisk" ? swarm.anyMember(context) : swarm.anyTarget(context);
  const values = Object.entries(fields).map(([field, shape]) => [
    field,
    fieldValueOf(shape, target, episode, context.random),
  ]);
  const fault: Fault = { fault: name, ...Object.fromEntries(values) };
  const issue = faultShape(fault, name);
  assert(issue === undefined, "a field of a fault has `choices`, or its row has a class", issue?.place);
  const end = at(episode.untilMs);
  const repairs = [repairOf(fault) ?? []].flat().map((each) => ({ atMs: episode.untilMs, fault: each }));
  // A member whose disk failed has raised an alarm, or has stopped.
  const afterStop = mayStop === true && repair !== "restart" ? [end.disarmAlarms(), end.restart("all")] : [];
  return [{ atMs: episode.fromMs, fault }, ...repairs, ...afterStop];
}

function fieldValueOf(field: FaultField, target: string, { fromMs, untilMs }: Episode, random: Random): unknown {
  if (field.accepts === "target or self") return withProbability(random, 70) ? "self" : target;
  if (field.accepts !== undefined) return target;
  if (field.choices !== undefined) return someOf(random, field.choices, 1)[0];
  if (field === milliseconds) return oneOf(random, [0, 1, 1]) * anyMagnitude(random, { min: 1, max: untilMs - fromMs });
  // A count, or another small number.
  return anyMagnitude(random, { min: 1, max: 8 });
}
