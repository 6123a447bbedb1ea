/*
 * Runs the plan of a small scope and records its events. It finds the state at an event by running the plan again, which
 * takes milliseconds.
 */
import type { MemberSnapshot, TraceEvent } from "../../../scenarios/history/trace.ts";
import type { StepPlan } from "../../../scenarios/plan/step-plan.ts";
import { type Observation, TraceRecorder } from "../recording/recorder.ts";
import { runSteps } from "./run-steps.ts";
import type { SmallScope, StepWorld } from "./small-scope.ts";

export const recordSteps = (small: SmallScope, plan: StepPlan): readonly TraceEvent[] => record(small, plan).trace;

export const snapshotsOfSteps = (small: SmallScope, plan: StepPlan, position: number): readonly MemberSnapshot[] =>
  record(small, plan, position).snapshots;

/**
 * A world reports most events before it carries them out. So the state after an event is read when the next one is
 * reported, or at the end.
 */
function record(small: SmallScope, plan: StepPlan, wanted?: number) {
  const recorder = new TraceRecorder(small.entryText);
  let world: Pick<StepWorld<never>, "snapshots"> | undefined;
  let snapshots: readonly MemberSnapshot[] | undefined;
  let planStep: number | undefined;
  const trace = (line: string, observed?: Observation): void => {
    const position = recorder.events.length;
    if (wanted !== undefined && position > wanted) snapshots ??= world?.snapshots();
    if (snapshots === undefined)
      recorder.add(planStep === undefined ? { position } : { position, planStep }, line, observed);
  };
  const onWorld = (started: typeof world): void => {
    world = started;
  };
  const onStep = (number: number | undefined): void => {
    planStep = number;
    const observed = number === undefined ? undefined : small.observationOf?.(plan.steps[number - 1]);
    if (observed !== undefined) trace(observed.label ?? "", observed);
  };
  runSteps(small, plan, { trace, onStep, onWorld });
  return { trace: recorder.events, snapshots: snapshots ?? (wanted === undefined ? [] : (world?.snapshots() ?? [])) };
}
