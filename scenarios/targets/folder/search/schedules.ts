/*
 * The further schedules of a folder's kept plan. Its faults wait for a step with a certain number, which an edit of the
 * program raises or lowers.
 */

import { commandsIn, type Plan, traitsOfTarget } from "../../../plan/plan.ts";
import { withCommands } from "./plans.ts";

/**
 * Returns the plans with the faults of the drivers so many steps later, and as many earlier. Undefined for the plan of
 * another kind of target.
 */
export function atNeighbouringPoints(plan: Plan, steps: number): Plan[] | undefined {
  return traitsOfTarget(plan.target).hasPoints ? [steps, -steps].flatMap((by) => withMovedPoints(plan, by)) : undefined;
}

/** Empty if the drivers have no fault, or if one would precede the first step. */
function withMovedPoints(plan: Plan, steps: number): Plan[] {
  const { pointFaults } = commandsIn(plan);
  const moved = pointFaults.map((it) => (it.during === "drivers" ? { ...it, point: it.point + steps } : it));
  const isPossible = moved.some(({ during }) => during === "drivers") && moved.every(({ point }) => point >= 1);
  return isPossible ? [withCommands(plan, { pointFaults: moved })] : [];
}
