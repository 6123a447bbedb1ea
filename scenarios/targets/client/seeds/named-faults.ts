/*
 * Finds a fault that the user of a program has asked for, and that its members cannot have. The choice "all" names no
 * kind, so its runs only skip what their target lacks.
 */
import { countedKindOf } from "../../../plan/faults/counted-faults.ts";
import { type Fault, isRepair } from "../../../plan/faults/faults.ts";
import { isMemberFault } from "../faults.ts";
import { basicFaultKinds, programFaultKinds } from "./program-faults.ts";
import { faultsOf, type PlanSettings } from "./seed-plans.ts";

/** Each seed has only some faults of a kind, such as the power losses of "crashes". */
const testedSeeds = 30;

/** Returns the message that refuses these settings. @param whyNot why the members cannot have a fault */
export function whyFaultsAreRefused(
  settings: PlanSettings,
  whyNot: (fault: Fault) => string | undefined,
): string | undefined {
  const isAll = basicFaultKinds.every((kind) => settings.kinds.includes(kind));
  const kinds = settings.kinds.filter((kind) => !isAll || !programFaultKinds.includes(kind));
  for (let seed = 1; seed <= (kinds.length === 0 ? 1 : testedSeeds); seed++) {
    for (const { fault } of faultsOf({ ...settings, kinds }, seed, { isComplete: true })) {
      if (!isMemberFault(fault) || isRepair(fault)) continue;
      const reason = whyNot(fault);
      if (reason !== undefined)
        return `the members cannot have the fault ${countedKindOf(fault) ?? fault.fault}: ${reason}`;
    }
  }
  return undefined;
}
