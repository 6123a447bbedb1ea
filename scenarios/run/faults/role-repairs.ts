/*
 * Finds the node that a repair with a role means. After `kill("leader")`, another node leads, so `restart("leader")`
 * would otherwise go to a node that is running.
 */

import { isRole } from "../../plan/faults/fault-fields.ts";
import { type Fault, faultTable, isFaultName } from "../../plan/faults/faults.ts";
import { asOutage, repairsOfNodes } from "../../verdict/fault-periods.ts";
import type { FaultSources } from "../../verdict/run-tally.ts";

/** Returns the field `pair` of a planned fault. */
type PairOf = (fault: Fault) => number | undefined;

/**
 * Aims the repair at the node that got a fault in that role, and has waited longest for this repair. Any other fault stays
 * as it is. If no node waits for a restart, it goes to the last one that a fault may have ended, such as a failed sync.
 *
 * @param earlier the faults of the run so far, in order
 */
export function aimedRepair(repair: Fault, earlier: FaultSources, pairOf: PairOf): Fault {
  if (!("target" in repair) || !isRole(repair.target) || !repairsOfNodes.includes(repair.fault)) return repair;
  const pair = pairOf(repair);
  const [waiting, maybeDown] = [new Set<string>(), new Set<string>()];
  const targetsOfCopies = new Map<string, string>();
  for (const [event, fault] of earlier) {
    const { fault: name, members, result } = asOutage(event);
    if (result !== "done" || !isFaultName(name)) continue;
    if (fault.fault === "copyDisk") targetsOfCopies.set(fault.label, fault.target);
    const target = "target" in fault ? fault.target : "label" in fault && targetsOfCopies.get(fault.label);
    const isMeant = target === repair.target && (pair === undefined || pair === pairOf(fault));
    for (const member of members) {
      if (name === repair.fault || name === "healAll") {
        waiting.delete(member);
        maybeDown.delete(member);
      } else if (isMeant && faultTable[name].repair === repair.fault) waiting.add(member);
      else if (isMeant && faultTable[name].mayStop && repair.fault === "restart") maybeDown.add(member);
    }
  }
  const [target = [...maybeDown].at(-1) ?? repair.target] = waiting;
  return { ...repair, target };
}
