/*
 * Runs one plan in two worlds side by side and compares their digests after each event. It shows the first event after
 * which they differ, and the events before it.
 */
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { ScheduledEvent } from "../../machine/schedule.ts";
import { traceLine } from "./trace.ts";
import type { World } from "./world.ts";

/** Whether two runs of one plan agree, and where they first differ. */
export type Verification =
  | { readonly same: true; readonly world: World }
  | {
      readonly same: false;
      readonly world: World;
      /** Position of the first event that differs, from 1. */
      readonly event: number;
      /** The events before the difference, then the differing event of each run, as text. */
      readonly lines: readonly string[];
    };

/** Events shown before the first difference. */
const contextMax = 8;

/** @param make returns a new world for the plan; two worlds must share no state */
export function verifyPlan(plan: Plan, make: (plan: Plan) => World): Verification {
  const first = make(plan);
  const second = make(plan);
  const context: ScheduledEvent[] = [];
  while (!first.isOver && !second.isOver) {
    first.stepEvent();
    second.stepEvent();
    if (first.digest.word !== second.digest.word || first.isOver !== second.isOver) {
      return { same: false, world: first, event: first.events, lines: linesOf(first, second, context) };
    }
    const event = first.lastEvent;
    if (event === undefined) continue;
    context.push(event);
    if (context.length > contextMax) context.shift();
  }
  if (`${first.digest}` !== `${second.digest}`) {
    return { same: false, world: first, event: first.events, lines: linesOf(first, second, context) };
  }
  return { same: true, world: first };
}

function linesOf(first: World, second: World, context: readonly ScheduledEvent[]): readonly string[] {
  return [
    ...context.map((event) => `  both    ${traceLine(first, event)}`),
    ...[first, second].map((world, position) => {
      const event = world.lastEvent;
      const line = event === undefined ? "nothing" : traceLine(world, event);
      return `  ${position === 0 ? "first " : "second"}  ${line} → ${world.digest}${world.isOver ? " (over)" : ""}`;
    }),
  ];
}
