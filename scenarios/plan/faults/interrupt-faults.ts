/*
 * The fault that an `interrupt` makes at its moment, and the repair after it. Both worlds use the same ones.
 */
import { unreachable } from "../../../core/index.ts";
import { type Ability, abilities } from "./abilities.ts";
import { abilitiesOf, type Fault, type Interrupt } from "./faults.ts";

/** Healing does not shorten a simulated sync that has begun, so a longer one would use up the time for catching up. */
const syncDelayMsMax = 500;

/** @param target the name of the member */
export function faultsOfInterrupt(
  { by, forMs, tears }: Pick<Interrupt, "by" | "forMs" | "tears">,
  target: string,
): { readonly fault: Fault; readonly repair?: Fault } {
  switch (by) {
    case "kill":
    case "powerLoss":
      return {
        fault: { fault: "kill", target, powerLoss: by === "powerLoss", ...(tears && { tears }) },
        repair: { fault: "restart", target },
      };
    case "powerLossOfAll":
      return { fault: { fault: "killAll", powerLoss: true }, repair: { fault: "restart", target: "all" } };
    case "terminate":
      return { fault: { fault: by, target }, repair: { fault: "restart", target } };
    case "pause":
      return { fault: { fault: by, target }, repair: { fault: "resume", target } };
    case "isolate":
    case "clogLinks":
      return { fault: { fault: by, target }, repair: { fault: "healNetwork" } };
    case "slowDisk":
      return {
        fault: { fault: by, target, byMs: Math.min(forMs, syncDelayMsMax) },
        repair: { fault: by, target, byMs: 0 },
      };
    case "stallDisk":
      return {
        fault: { fault: "slowFile", target, call: "any", file: "any", byMs: forMs },
        repair: { fault: "mendDisk", target },
      };
    case "failDisk":
      return {
        fault: { fault: "failFile", target, call: "any", file: "any", error: "EIO", persistent: false },
        repair: { fault: "mendDisk", target },
      };
    case "defragment":
      return { fault: { fault: by, target } };
    default:
      return unreachable(by);
  }
}

/** The fault itself and, for an interrupt, the fault that it makes. */
export const withMadeFault = (fault: Fault): readonly Fault[] =>
  fault.fault === "interrupt" ? [fault, faultsOfInterrupt(fault, fault.target).fault] : [fault];

/** Returns a plain kill for a power loss, also in an interrupt, and any other fault as it is. */
export function withoutPowerLoss(fault: Fault): Fault {
  if (fault.fault === "interrupt") return fault.by.startsWith("powerLoss") ? { ...fault, by: "kill" } : fault;
  return "powerLoss" in fault && fault.powerLoss ? { ...fault, powerLoss: false } : fault;
}

/** Everything that a drill must be able to do in order to make the fault, or the fault that an interrupt makes. */
export const allAbilitiesOf = (fault: Fault): readonly Ability[] => withMadeFault(fault).flatMap(abilitiesOf);

/** Whether no drill can make the fault. */
export const needsSimulator = (fault: Fault): boolean =>
  allAbilitiesOf(fault).some((ability) => abilities[ability].on === "none");
