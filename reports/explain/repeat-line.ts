/*
 * The command that repeats a run.
 */
import { shellWord } from "../../core/text.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";

/** The run's own command if it has one; otherwise the command for its scenario and seed. */
export function repeatLine(
  run: Pick<RunResult, "scenario" | "seed" | "world" | "target" | "network" | "repeat" | "varied">,
): string {
  if (run.repeat !== undefined) return run.repeat;
  if (run.varied) return "# no seed gives this plan, and it was not kept; repeat another run with its signature";
  if (run.world === "sim") return `faultline sim ${run.scenario} --seed ${run.seed}`;
  const network = run.network === undefined ? "" : ` --network ${run.network}`;
  return `faultline drill ${run.scenario} --target ${shellWord(run.target)} --seed ${run.seed}${network}`;
}

/** The warning for a shrunk run with another cause. @param found names the found plan, or the command that runs it */
export const slipText = (found: string): string =>
  `shrinking has changed the signature of this failure, so the shrunk run may show another bug; confirm a repair with ${found}`;
