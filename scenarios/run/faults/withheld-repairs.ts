/*
 * Withholds the repair of a fault that did nothing, in a user's scenario. That repair could only end another fault early:
 * n1 is isolated from 1 s to 9 s, a partition at 2 s is skipped, and its `healNetwork` at 3 s would end the isolation.
 */

import type { FaultEvent } from "../../history/history.ts";
import { isRole } from "../../plan/faults/fault-fields.ts";
import { type Fault, faultTable, isRepair, type PlannedFault } from "../../plan/faults/faults.ts";
import type { FaultSources } from "../../verdict/run-tally.ts";
import { aimedRepair } from "./role-repairs.ts";

/** A run of a user's scenario. */
export interface WrittenRun {
  readonly faults: readonly PlannedFault[];
  /** Returns undefined for a fault that is not in the plan, such as that of an interrupt. */
  readonly plannedOf: (fault: Fault) => PlannedFault | undefined;
  /** The faults of the run so far, in order. */
  readonly earlier: FaultSources;
}

const withheld = "the fault that it repairs was skipped";

/** Returns why the repair is left out, or undefined if it is to be made. */
export function whyNoRepair(repair: Fault, run: WrittenRun): string | undefined {
  const { faults, plannedOf, earlier } = run;
  const planned = isRepair(repair) ? plannedOf(repair) : undefined;
  if (planned === undefined) return undefined;
  const owners = ownersOf(faults);
  const owner = owners.get(planned);
  if (owner === undefined) return undefined;
  const results = [...earlier].flatMap(([{ result }, fault]) => (plannedOf(fault) === owner ? result : []));
  const wasSkipped = results.length > 0 && !results.includes("done");
  if (!wasSkipped) return undefined;
  if (planned.pair !== undefined) return withheld;
  const ownEndMs = new Map([...owners].map(([{ atMs }, fault]) => [fault, atMs]));
  // The plan does not say which of the random faults a random repair belongs to. A written fault may share its repair.
  const endsLater = (other: PlannedFault): boolean =>
    originOf(other) !== originOf(planned) || (!planned.isRandom && (ownEndMs.get(other) ?? -1) > planned.atMs);
  const others = faultsEndedBy(repair, run);
  return others.length > 0 && others.every(endsLater) ? withheld : undefined;
}

/** A repair belongs to a fault with the same origin: one entry with `forMs`, the random faults, or the written ones. */
const originOf = ({ pair, isRandom }: PlannedFault): number | string => pair ?? (isRandom ? "random" : "written");

/** Whether the fault lasts until a repair of this name. Random links return to their old law by another `linkLaw`. */
const awaits = ({ fault, isRandom, pair }: PlannedFault, repair: Fault): boolean =>
  faultTable[fault.fault].repair === repair.fault &&
  !isRepair(fault) &&
  !(fault.fault === "linkLaw" && isRandom && pair === undefined);

/** Gives each repair the last fault before it that has none yet. A repair with a role gets the first, as in `aimedRepair`. */
function ownersOf(faults: readonly PlannedFault[]): Map<PlannedFault, PlannedFault> {
  const owners = new Map<PlannedFault, PlannedFault>();
  const open = new Set<PlannedFault>();
  for (const planned of faults.toSorted((a, b) => a.atMs - b.atMs)) {
    const { fault } = planned;
    if (!isRepair(fault)) {
      open.add(planned);
      continue;
    }
    const target = "target" in fault ? fault.target : "all";
    const isAtTarget = (it: Fault): boolean => target === "all" || !("target" in it) || it.target === target;
    const fitting = [...open].filter(
      (it) => originOf(it) === originOf(planned) && awaits(it, fault) && isAtTarget(it.fault),
    );
    const owner = fitting.at(isRole(target) ? 0 : -1);
    if (owner !== undefined && open.delete(owner)) owners.set(planned, owner);
  }
  return owners;
}

/** The planned faults that are active now, and that the repair would end. */
function faultsEndedBy(repair: Fault, { plannedOf, earlier }: WrittenRun): PlannedFault[] {
  let active: (Pick<FaultEvent, "members"> & { readonly planned: PlannedFault })[] = [];
  for (const [{ fault: name, members, result }, fault] of earlier) {
    if (result !== "done") continue;
    const planned = plannedOf(fault);
    if (name === "healAll" || (name === repair.fault && name === "healNetwork")) active = [];
    else if (name === repair.fault) active = active.filter((it) => it.members.some((node) => !members.includes(node)));
    else if (planned !== undefined && awaits(planned, repair)) active.push({ planned, members });
  }
  const aimed = aimedRepair(repair, earlier, (fault) => plannedOf(fault)?.pair);
  const target = "target" in aimed ? aimed.target : "all";
  return active.filter(({ members }) => target === "all" || members.includes(target)).map(({ planned }) => planned);
}
