/*
 * The table of fault classes from which every search takes its rows. Each row of the table of faults has a class here,
 * whose values follow from the shapes of its fields. So a new fault takes part without further code, unless it is listed.
 */
import { assert, type Random } from "../../../core/index.ts";
import type { Ability } from "../../plan/faults/abilities.ts";
import { type FaultField, milliseconds, type PromisedFault } from "../../plan/faults/fault-fields.ts";
import { type Fault, type FaultName, faultNames, faultShape, faultTable, repairOf } from "../../plan/faults/faults.ts";
import { at } from "../../plan/faults/timeline.ts";
import type { WorldProfile } from "../../plan/profile.ts";
import type { GenerationContext } from "../../plan/scenario.ts";
import { anyMagnitude, oneOf, someOf, withProbability } from "../../random-values.ts";
import { crashesAtCalls, oneWayDelays, singleStalls, stalls } from "./host-faults.ts";
import { crashes, crashesAt, isolatedFollowers, laggingMembers, type Outage, repeatedCrashes } from "./outages.ts";
import { type Episode, type FaultClass, withinAbilities } from "./sequence.ts";
import * as swarm from "./swarm.ts";

/** One class of faults, and the runs that can have it. */
export interface ClassRow {
  readonly faults: FaultClass;
  readonly needs: Ability;
  /** The promise of a store that covers it. Absent: stores do not get it. */
  readonly kind?: PromisedFault;
  /** Its frequency among the other classes of a store. Absent: 1. */
  readonly weight?: number;
  /** Its fault, if that can make a member lag. */
  readonly outage?: Outage;
}
/** Rows by name. */
export type ClassRows = { readonly [name: string]: ClassRow };

/** The moments of the disk that need no knowledge of a server's files. */
export const fileSteps = ["renameStarted", "renamed", "fileRemoved", "directorySyncStarted", "synced"] as const;

const ofMembership =
  "it depends on earlier changes; the search strategies changing-members and leaving-members plan it";
const ofStateLoss = "a cluster survives it only under conditions; the search strategy lost-disks plans it";
const ofReleases = "it needs a second release";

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

/** A fault has a class of its own if arbitrary values would break an assumption of the checks. A text says why it has none. */
const ofFaults: { readonly [Name in FaultName]?: Partial<ClassRow> | string } = {
  pause: { kind: "pause", outage: "pause" },
  stall: { kind: "pause", faults: stalls },
  isolate: { kind: "partition", outage: "isolate" },
  partition: { kind: "partition", faults: swarm.partitions },
  cutOneWay: { kind: "partition", faults: swarm.oneWayCuts },
  linkLaw: { kind: "slowLinks", faults: swarm.badLinks },
  slowLinks: { kind: "slowLinks", faults: slowLinks },
  clogLinks: { kind: "slowLinks", outage: "clogLinks" },
  delayLink: { kind: "slowLinks", faults: oneWayDelays },
  slowDisk: { kind: "slowDisk", faults: swarm.slowDisks },
  slowFile: { kind: "slowDisk" },
  failSync: { kind: "failingDisk" },
  failFile: { kind: "failingDisk" },
  fillDisk: { kind: "failingDisk" },
  clockJump: { kind: "clockJump", faults: swarm.clockJumps },
  clockDrift: { kind: "clockJump", faults: swarm.clockDrifts },
  transferLeader: { faults: swarm.transfers },
  shutDown: "its time limit holds only without other faults; the search strategy graceful-stops plans it",
  damageRecord: "one member must stay intact; the scenarios bit-rot-in-backend and mixed-everything plan it",
  flipValue: "a compaction or a snapshot may hide it; the scenario silent-corruption plans it",
  addMember: ofMembership,
  removeMember: ofMembership,
  promoteMember: ofMembership,
  changeMembers: ofMembership,
  copyDisk: ofStateLoss,
  restoreDisk: ofStateLoss,
  rollBackDisk: ofStateLoss,
  wipeDisk: ofStateLoss,
  damageLog: ofStateLoss,
  damageDisk: "a store file names the kinds of damage; see disk-damage.ts",
  lagConnections: "only the search of stores has it; see fault-parts.ts",
  lateFileCalls: "only the search of stores has it; see optional-parts.ts",
  dropReply: "only the points of a folder have it",
  failRead: "only the points of a folder have it",
  delayRequest: "only the points of a folder have it",
  dropClient: "only the search of stores has it; see each-fault.ts",
  operation: "a store file names its operations",
  changeRelease: ofReleases,
  enableDowngrade: ofReleases,
};

/** The classes that make one fault and repair it, by the name of the fault. */
export const singleClasses: ClassRows = Object.fromEntries(
  faultNames.flatMap((name) => {
    const [row, { needs, isRepair }] = [ofFaults[name], faultTable[name]];
    if (isRepair === true || typeof row === "string") return [];
    const faults: FaultClass = { name, generate: (episode, context) => episodeOf(name, episode, context) };
    return [[name, { faults, needs, ...row }]];
  }),
);

const kill = { kind: "kill", needs: "processes" } as const;
const powerLoss = { kind: "powerLoss", needs: "powerLoss" } as const;

/** The classes that hit several members, follow each other, or wait for a moment. */
export const sequenceClasses: ClassRows = {
  kills: { ...kill, faults: crashes("kill"), outage: "kill" },
  repeatedKills: { ...kill, faults: repeatedCrashes("kill") },
  terminations: { ...kill, faults: crashes("terminate"), outage: "terminate" },
  crashesAtCalls: { ...kill, needs: "goroutines", faults: crashesAtCalls },
  crashesAtFileSteps: { ...kill, needs: "fileCalls", faults: crashesAt(fileSteps) },
  powerLosses: { ...powerLoss, faults: crashes("powerLoss"), outage: "powerLoss" },
  repeatedPowerLosses: { ...powerLoss, faults: repeatedCrashes("powerLoss") },
  isolatedFollowers: { kind: "partition", needs: "cut", faults: isolatedFollowers },
  singleStalls: { kind: "pause", needs: "goroutines", faults: singleStalls },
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
