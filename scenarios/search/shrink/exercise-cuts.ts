/*
 * Removes the exercises that a failure does not need.
 */
import type { Violation } from "../../check/verdict.ts";
import type { Plan } from "../../plan/plan.ts";
import type { Attempts, PlanList, SmallestPlan } from "./smallest-plan.ts";

const lists = ["during", "after", "procedures"] as const;
type Keeps = (name: string, list: (typeof lists)[number]) => boolean;

export function keepingExercises(plan: Plan, keeps: Keeps): Plan {
  if (plan.exercises === undefined) return plan;
  const { during, after, procedures } = plan.exercises;
  const exercises = {
    ...plan.exercises,
    during: during.filter((name) => keeps(name, "during")),
    after: after.filter((name) => keeps(name, "after")),
    procedures: procedures.filter((name) => keeps(name, "procedures")),
  };
  return { ...plan, exercises };
}

/** Removes all exercises, unless one of them has failed. */
export function withNeededExercises(plan: Plan, { check }: { readonly check?: string | undefined }): Plan {
  const { exercises: _removed, ...rest } = plan;
  return check === "exercises" ? plan : rest;
}

/** Keeps only the exercise or procedure that the violation names. The steps that all exercises share still run. */
export const withNamedExercise = (plan: Plan, violation: Violation | undefined): Plan =>
  keepingExercises(plan, (name) => name === violation?.place?.split(":")[0]);

const entriesOf = ({ exercises }: Plan): string[] =>
  lists.flatMap((list) => exercises?.[list].map((name) => `${list} ${name}`) ?? []);

export const exerciseCountOf = (plan: Plan): number => entriesOf(plan).length + Number(plan.exercises !== undefined);

const exerciseList: PlanList<Plan> = {
  length: (plan) => entriesOf(plan).length,
  without: (plan, from, count) => {
    const removed = entriesOf(plan).slice(from, from + count);
    return keepingExercises(plan, (name, list) => !removed.includes(`${list} ${name}`));
  },
};

/** Removes exercises in ever smaller groups, and then their use of the gateway. */
export function* fewerExercises(smallest: SmallestPlan<Plan>): Attempts<Plan> {
  yield* smallest.removeItems([exerciseList]);
  const { plan } = smallest;
  if (plan.exercises === undefined || plan.exercises.gatewayPercent === 0) return;
  yield* smallest.offer({ ...plan, exercises: { ...plan.exercises, gatewayPercent: 0 } });
}
