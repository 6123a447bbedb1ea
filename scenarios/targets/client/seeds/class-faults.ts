/*
 * Turns an episode of a scenario's fault class into the faults of a program, in which a fault and its repair are one item.
 */
import { defaultMemberConfig, type Random } from "../../../../core/index.ts";
import { breaksNothing } from "../../../plan/faults/counted-faults.ts";
import { profiles } from "../../../plan/profile.ts";
import type { Episode, FaultClass } from "../../../search/generate/sequence.ts";
import { memberRepairOf, type ProgramFault } from "../faults.ts";

const faultlessLink = { minDelayMs: 0, maxDelayMs: 0, lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 };

/** Further steps of a repair, such as the restart after a failed sync, stay items of their own. */
export function faultsOfClass(
  faultClass: FaultClass,
  episode: Episode,
  { random, members }: { readonly random: Random; readonly members: readonly string[] },
): ProgramFault[] {
  const { fromMs, untilMs } = episode;
  const planned = faultClass.generate(episode, {
    ...{ random, members, spares: [], config: defaultMemberConfig, link: faultlessLink },
    ...{ world: "sim", pace: profiles.sim.pace, safetyMs: untilMs, callsUntilMs: untilMs },
  });
  const lasting = planned.filter(({ fault }) => !breaksNothing(fault) && memberRepairOf(fault) !== undefined);
  // A class can also end a fault by giving it neutral values.
  const repairs = lasting.flatMap(({ fault }) => [fault.fault, memberRepairOf(fault)?.fault]);
  return planned.flatMap((item) => {
    if (lasting.includes(item)) return { ...item, forMs: untilMs - fromMs };
    return repairs.includes(item.fault.fault) ? [] : item;
  });
}
