/*
 * A fault class for each row of the table of faults. The values of a fault follow from the shapes of its fields, and its
 * repair from its row. So a new row takes part in the search without further code, unless it is listed here.
 */
import { assert, type Random } from "../../core/index.ts";
import { type FaultField, milliseconds } from "../plan/fault-fields.ts";
import { type Fault, type FaultName, faultNames, faultShape, faultTable, repairOf } from "../plan/faults.ts";
import type { GenerationContext } from "../plan/scenario.ts";
import { at } from "../plan/timeline.ts";
import { anyMagnitude, oneOf, someOf, withProbability } from "../random-values.ts";
import { oneWayDelays, stalls } from "./host-faults.ts";
import type { Episode, FaultClass } from "./sequence.ts";
import * as swarm from "./swarm.ts";

const ofMembership = "it depends on earlier changes; the topics changing-members and leaving-members plan it";
const ofStateLoss = "a cluster survives it only under conditions; the topic lost-disks plans it";
const ofReleases = "it needs a second release";

export const slowLinks: FaultClass = {
  name: "slowLinks",
  generate: ({ fromMs, untilMs }, context) => [
    at(fromMs).slowLinks(swarm.anyMember(context), {
      delayMs: anyMagnitude(context.random, { min: 1, max: 300 }),
      bytesPerSecond: anyMagnitude(context.random, { min: 20_000, max: 20_000_000 }),
    }),
    at(untilMs).healNetwork(),
  ],
};

/** Rows for which arbitrary values would break an assumption of the checks: their class, or why they have none. */
const specialRows: { readonly [Name in FaultName]?: FaultClass | string } = {
  partition: swarm.partitions,
  cutOneWay: swarm.oneWayCuts,
  linkLaw: swarm.badLinks,
  clockJump: swarm.clockJumps,
  clockDrift: swarm.clockDrifts,
  slowDisk: swarm.slowDisks,
  transferLeader: swarm.transfers,
  slowLinks,
  delayLink: oneWayDelays,
  stall: stalls,
  shutDown: "its time limit holds only without other faults; the topic graceful-stops plans it",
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
  operation: "a store file names its operations",
  changeRelease: ofReleases,
  enableDowngrade: ofReleases,
};

/** Makes the fault with arbitrary values, and repairs it. */
export const classOfRow = (name: FaultName): FaultClass => ({
  name,
  generate: (episode, context) => episodeOf(name, episode, context),
});

/** The rows that break something and have a class. */
export const classesOfRows: ReadonlyMap<FaultName, FaultClass> = new Map(
  faultNames.flatMap((name) => {
    const special = specialRows[name];
    if (faultTable[name].isRepair === true || typeof special === "string") return [];
    return [[name, special ?? classOfRow(name)] as const];
  }),
);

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
