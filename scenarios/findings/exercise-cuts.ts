/*
 * Removes the exercises that a failure does not need.
 */
import type { PlannedExercises } from "../plan/exercises.ts";
import type { Plan } from "../plan/plan.ts";
import type { Failure } from "./plan-parts.ts";
import type { Attempts, SmallestPlan } from "./smallest-plan.ts";

const lists = ["during", "after", "procedures"] as const;
type Keeps = (name: string, list: (typeof lists)[number]) => boolean;

/** Tries no exercise, then only the one that the violation names, and then removes one at a time. */
export function* fewerExercises(smallest: SmallestPlan<Plan>, { violation }: Failure): Attempts<Plan> {
  const { exercises, ...without } = smallest.plan;
  if (exercises === undefined) return;
  const [named] = violation?.place?.split(":") ?? [];
  const isNamed = lists.some((list) => exercises[list].some((name) => name === named));
  if (!isNamed && (yield* smallest.offer(without))) return;
  const changed = (change: (present: PlannedExercises) => PlannedExercises): Plan | undefined => {
    const { plan } = smallest;
    const present = plan.exercises ?? exercises;
    const next = change(present);
    return JSON.stringify(next) === JSON.stringify(present) ? undefined : { ...plan, exercises: next };
  };
  const keeping = (keeps: Keeps): Plan | undefined =>
    changed((present) => ({
      ...present,
      during: present.during.filter((name) => keeps(name, "during")),
      after: present.after.filter((name) => keeps(name, "after")),
      procedures: present.procedures.filter((name) => keeps(name, "procedures")),
    }));
  yield* smallest.offer(keeping((name) => name === named));
  for (const list of lists) {
    for (const gone of exercises[list]) yield* smallest.offer(keeping((name, of) => name !== gone || of !== list));
  }
  yield* smallest.offer(changed((present) => ({ ...present, gatewayPercent: 0 })));
}
