/*
 * Decides whether a run tested anything. A run in which no fault had an effect shows nothing that its scenario is
 * about, so it must not pass. Repairs and preparations are no faults.
 */
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import { type Fault, isRepair } from "../../../scenarios/plan/faults.ts";
import type { FaultResult } from "./fault-targets.ts";

export interface Outcome {
  readonly fault: Fault;
  readonly result: FaultResult;
}

/** Returns the check `faults` with the verdict unknown, or nothing if the faults had an effect or the plan has none. */
export function checkEffect(outcomes: readonly Outcome[]): readonly CheckResult[] {
  const unknown = (detail: string): CheckResult[] => [
    { name: "faults", verdict: "unknown", detail, violations: [], judged: 0 },
  ];
  const ignored = outcomes.find(({ result }) => result.wasIgnored === true);
  if (ignored !== undefined) {
    return unknown(
      `${ignored.fault.fault} had no effect on ${ignored.result.members.join(", ")}: ${ignored.result.detail}`,
    );
  }
  // An interrupt that occurred is counted by the fault that it made.
  const faults = outcomes.filter(
    ({ fault, result }) => !breaksNothing(fault) && (fault.fault !== "interrupt" || result.skipped === true),
  );
  const [first] = faults;
  if (first === undefined || faults.some(({ result }) => result.skipped !== true)) return [];
  return unknown(
    `all ${faults.length} faults of the plan were skipped, the first with this reason: ${first.result.detail}`,
  );
}

function breaksNothing(fault: Fault): boolean {
  switch (fault.fault) {
    case "copyDisk":
      return true;
    case "linkLaw":
      return fault.law.maxDelayMs + fault.law.lossPpm + fault.law.duplicatePpm + fault.law.reorderPpm === 0;
    case "slowLinks":
      return fault.delayMs === 0 && fault.bytesPerSecond === 0;
    case "clockJump":
    case "slowFile":
      return fault.byMs === 0;
    case "clockDrift":
      return fault.ppm === 0;
    default:
      // The table knows the other repairs.
      return isRepair(fault);
  }
}
