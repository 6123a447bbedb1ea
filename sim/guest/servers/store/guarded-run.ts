/*
 * Repeats a run of a store file to find mistakes in its invariants, for which the server would get the blame. Only the
 * baseline run and the runs that do not hold pay for that.
 */

import { invariants } from "../../../../scenarios/drive/checks/invariants.ts";
import { InvariantGuard } from "../../../../scenarios/invariants/guard.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import type { RunResult } from "../../../../scenarios/run.ts";
import { isTrial } from "../../../../scenarios/store/trial.ts";
import { BuildError } from "../../compile/go/build-error.ts";
import { mistakeText } from "./states.ts";
import { keptScript } from "./store-script.ts";

/** @param repeat runs the plan again, and throws for a change of a state @throws BuildError */
export async function requireSoundInvariants(
  plan: Plan,
  { verdict, checks }: Pick<RunResult, "verdict" | "checks">,
  repeat: (guard: InvariantGuard) => unknown,
): Promise<void> {
  const check = checks.find(({ name }) => name === invariants.name);
  if (plan.store === undefined || check === undefined || (verdict === "holds" && !isTrial(plan))) return;
  const guard = new InvariantGuard();
  await repeat(guard);
  const { stored, script } = keptScript(plan.store);
  const modules = Object.values(stored.scripts ?? {}).flatMap((it) => Object.values(it.modules));
  // A shrunk run may end before a node sets an optional field. So there, only a name that no node knows is a mistake.
  const mistake = guard.misspelling(
    (field) => !isTrial(plan) && (check.verdict !== "violated" || modules.some(({ code }) => code.includes(field))),
  );
  if (mistake !== undefined) throw new BuildError(mistakeText(mistake, script));
}
