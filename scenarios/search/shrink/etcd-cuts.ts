/*
 * The cuts for plans of etcd. These have no rounds, but they have exercises, and settings that decide when a snapshot is due.
 */
import type { Plan } from "../../plan/plan.ts";
import { withNamedExercise, withNeededExercises } from "./exercise-cuts.ts";
import { type FailedPlan, idsOf, without } from "./failed-plan.ts";
import { withMadeTargets } from "./made-plan.ts";
import type { Cut } from "./next-cut.ts";
import { withoutSpan, withSnapshotsAfter } from "./shrink-plan.ts";
import { withLaggingMember, withTimedInterrupts } from "./simpler-faults.ts";

/** @param found the plan before shrinking, whose calls no fault has delayed */
export function etcdCuts(failed: FailedPlan, found: Plan): Cut[] {
  const { plan, failure } = failed;
  const plain = withNeededExercises(plan, failure);
  return [
    ...(failure.check === "exercises" ? exerciseCuts(failed) : []),
    // Interrupts, exercises and roles all react to the load, so the other cuts miss more often while they stay.
    { name: "interrupts", probability: 0.8, gain: 0.7, propose: () => withTimedInterrupts(plan, failure) },
    {
      name: "exercises",
      probability: 0.7,
      gain: 0.6,
      propose: () => (plan.exercises === plain.exercises ? undefined : plain),
    },
    {
      name: "targets",
      probability: 0.9,
      gain: 1,
      propose: () => withMadeTargets(plan, failure.events, ["leader", "follower"]),
    },
    ...(failure.hasInstalledSnapshot ? snapshotCuts(failed, withNeededExercises(found, failure)) : []),
  ];
}

/** An exercise makes its own calls, so most of its failures need neither the load nor the faults. */
function exerciseCuts(failed: FailedPlan): Cut[] {
  const unloaded = without(failed, idsOf(failed.parts.filter(({ family }) => family !== "fault")));
  const calm = unloaded && withoutSpan(unloaded, { fromMs: 0, toMs: unloaded.phases.safetyMs });
  return Object.entries({ calm, unloaded }).flatMap(([name, plan]) => [
    { name, probability: 0.3, propose: () => plan },
    {
      name: `${name} exercise`,
      probability: 0.3,
      propose: () => plan && withNamedExercise(plan, failed.failure.violation),
    },
  ]);
}

/** A failure that needs a snapshot needs as many writes as the settings say, and a member that falls behind. */
function snapshotCuts({ plan, failure }: FailedPlan, found: Plan): Cut[] {
  return [
    ...[2, 6].map((entries) => ({
      name: `snapshots after ${entries}`,
      probability: 0.5,
      gain: 0.7,
      propose: () => withSnapshotsAfter(plan, entries),
    })),
    ...withLaggingMember(found, failure).map((it, turn) => ({
      name: `lag ${turn}`,
      probability: 0.2,
      propose: () => it,
    })),
  ];
}
