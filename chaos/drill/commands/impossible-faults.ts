/*
 * A plan from a file is meant to repeat a failure, which it may not do without the faults that this machine cannot make.
 */
import { UsageError } from "../../../reports/exit-code.ts";
import { abilities } from "../../../scenarios/plan/abilities.ts";
import { type Fault, isRepair } from "../../../scenarios/plan/faults.ts";
import { allAbilitiesOf } from "../../../scenarios/plan/interrupt-faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { type Capabilities, whyNotPossible } from "../machine/abilities.ts";

const nameOf = (fault: Fault): string => ("powerLoss" in fault && fault.powerLoss ? "powerLoss" : fault.fault);

/** One line for each kind of fault that the drill will skip, with the reason. A skipped repair has nothing to repair. */
export function linesOfImpossibleFaults({ faults }: Pick<Plan, "faults">, capabilities: Capabilities): string[] {
  const lines = faults.flatMap(({ fault }) => {
    const why = isRepair(fault) ? undefined : whyNotPossible(fault, capabilities);
    return why === undefined ? [] : `skipping the fault ${nameOf(fault)} of the plan: ${why}`;
  });
  return [...new Set(lines)];
}

/**
 * Faults that only the simulator has do not count, because real timing can take the place of a stalled thread.
 *
 * @throws UsageError if the plan has faults, and the drill would skip all of them
 */
export function requirePossibleFault({ faults }: Pick<Plan, "faults">, capabilities: Capabilities): void {
  const needed = faults
    .map(({ fault }) => fault)
    .filter((fault) => !isRepair(fault) && allAbilitiesOf(fault).every((it) => abilities[it].on !== "none"));
  const [first] = needed;
  if (first === undefined || needed.some((fault) => whyNotPossible(fault, capabilities) === undefined)) return;
  throw new UsageError(
    `the failure needs the fault ${nameOf(first)}, which is not possible here: ${whyNotPossible(first, capabilities)}`,
  );
}
