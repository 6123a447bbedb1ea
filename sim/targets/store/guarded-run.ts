/*
 * Repeats a run of a store file to find mistakes in its invariants, for which the server would get the blame. Only the
 * baseline run, the runs that do not hold, and the first run of a thread with each harm to a node pay for that.
 */

import { madeFaults } from "../../../scenarios/history/made-faults.ts";
import { harmOfFault } from "../../../scenarios/plan/faults/faults.ts";
import { type Plan, storeIn } from "../../../scenarios/plan/plan.ts";
import { invariants } from "../../../scenarios/run/checks/invariants.ts";
import { InvariantGuard } from "../../../scenarios/run/invariants/guard.ts";
import { isTrial } from "../../../scenarios/targets/store/trial/trial.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { BuildError } from "../../go/compile/go/build-error.ts";
import { mistakeText } from "./states.ts";
import { keptScript } from "./store-script.ts";

/** The harms, each with its store, for which a run has passed the guard. An invariant can have a branch for each. */
const guarded = new Set<string>();

/**
 * @param isAttempt another run explains this one if it is the baseline run, or does not hold
 * @param repeat runs the plan again, and throws for a change of a state
 * @throws BuildError
 */
export async function requireSoundInvariants(
  plan: Plan,
  { verdict, checks, history }: Pick<RunResult, "verdict" | "checks" | "history">,
  isAttempt: boolean,
  repeat: (guard: InvariantGuard) => unknown,
): Promise<void> {
  const store = storeIn(plan);
  if (store === undefined || !checks.some(({ name }) => name === invariants.name)) return;
  const harms = madeFaults(history).flatMap(({ fault }) => {
    const { node = "none", disk } = harmOfFault(fault) ?? {};
    const harm = disk === "damaged" ? disk : node;
    return harm === "none" ? [] : `${store.target} ${store.hash} ${harm}`;
  });
  if (verdict === "holds" && !isTrial(plan) ? harms.every((it) => guarded.has(it)) : isAttempt) return;
  const guard = new InvariantGuard();
  await repeat(guard);
  const { stored, script } = keptScript(store);
  const modules = Object.values(stored.scripts ?? {}).flatMap((it) => Object.values(it.modules));
  // A run may end before a node sets an optional field. So after the baseline run, only a name that no node knows is a mistake.
  const isKnown = (field: string): boolean => {
    const word = new RegExp(`(?<![\\w$])${RegExp.escape(field)}(?![\\w$])`);
    return modules.some(({ code }) => word.test(code));
  };
  const mistake = guard.misspelling((field) => !isTrial(plan) && isKnown(field));
  if (mistake !== undefined) throw new BuildError(mistakeText(mistake, script));
  for (const harm of harms) guarded.add(harm);
}
