/*
 * The kind under which a result counts a fault, and the kinds that a target can get. Both follow from the table of faults.
 */

import type { WorldProfile } from "../profile.ts";
import { type Fault, type FaultName, faultNames, faultTable, isRepair } from "./faults.ts";
import type { CountedKind } from "./kinds.ts";

/** What the runs on a target can have. A result names each kind of these that has never occurred. */
export interface Possibilities {
  readonly faults: readonly string[];
  /** Only the calls that the user has defined and that a run may leave out, such as operations. */
  readonly calls?: readonly string[];
}

/** Returns undefined for a repair, and for a fault whose values break nothing. */
export function countedKindOf(fault: Fault): CountedKind | undefined {
  const { traits, variant } = faultTable[fault.fault];
  if (traits.kind === "none" || breaksNothing(fault)) return undefined;
  return variant?.when(fault) ? variant.kind : traits.kind;
}

/** The kinds that this fault can have, whether or not its values break anything. A failure of any call can hit a sync. */
export function kindsMadeBy(fault: Fault): CountedKind[] {
  const { variant } = faultTable[fault.fault];
  const kinds = kindsOfFault(fault.fault);
  if (fault.fault === "wrongClock" || (fault.fault === "failFile" && fault.call === "any")) return kinds;
  return variant?.when(fault) ? [variant.kind] : kinds.slice(0, 1);
}

/** The kinds that faults of this name can have. */
export function kindsOfFault(name: FaultName): CountedKind[] {
  const { traits, variant } = faultTable[name];
  return traits.kind === "none" ? [] : [traits.kind, ...(variant ? [variant.kind] : [])];
}

/** The kinds that the world can make, and that the target allows. */
export function possibleKinds(
  { abilities }: WorldProfile,
  allows: (name: FaultName, kind: CountedKind) => boolean,
): CountedKind[] {
  const kinds = faultNames
    .filter((name) => abilities.has(faultTable[name].needs))
    .flatMap((name) => kindsOfFault(name).filter((kind) => allows(name, kind)));
  return [...new Set(kinds)].filter((kind) => kind !== "powerLoss" || abilities.has(kind));
}

/** For members with etcd's API. Only Faultline's own promise to survive a lost disk, and no search lags their connections. */
export function possibilitiesOfEtcd(profile: WorldProfile): Possibilities {
  const isOwn = profile.abilities.has("ownMember");
  const hasOperator = isOwn || profile.abilities.has("flags");
  const allows = (name: FaultName, kind: CountedKind): boolean =>
    kind === "lostDisk" ? isOwn : hasOperator || faultTable[name].traits.stores;
  return { faults: possibleKinds(profile, allows).filter((kind) => kind !== "lagConnections") };
}

/** Whether the fault is a partition that has all nodes on one side. */
export const separatesNone = (fault: Fault | undefined, nodes: readonly string[]): boolean =>
  fault?.fault === "partition" &&
  nodes.length > 1 &&
  fault.groups.every((group) => nodes.every((node) => group.includes(node)));

/** Whether the fault is a repair, or has only neutral values. */
export const breaksNothing = (fault: Fault): boolean =>
  isRepair(fault) || faultTable[fault.fault].isNeutral?.(fault) === true;
