/*
 * Keeps the simulated runs that the time limit has cut off, so that the user can finish them.
 */
import { join } from "node:path";
import { repeatLine } from "../../reports/explain/repeat-line.ts";
import { fileNameOf, RunDirectory } from "../../reports/files/run-directory.ts";
import { hashOfTexts } from "../../reports/host/hash.ts";
import type { CutRun } from "../../reports/host/time-limit.ts";
import { serialisePlan } from "../../scenarios/plan/plan-format.ts";
import type { RunMode } from "../scopes/scope.ts";
import type { SlowRuns } from "../search/slow-runs.ts";
import { originOf, type RunTask } from "../search/worker.ts";
import { replayLine } from "./write-run-command.ts";

interface Keeping {
  readonly out: string;
  readonly mode: RunMode;
  readonly slowRuns: SlowRuns;
}

/** Writes the plan of the batch with its logs so far. A task without a plan is named by its seed. */
export function keepCutBatch(
  [task, ...others]: readonly [RunTask, ...RunTask[]],
  { out, mode, slowRuns }: Keeping,
): Omit<CutRun, "ranMs"> {
  const { scenario, seed, plan, variations } = task;
  const name = `${variations.length > 0 ? "a variation of " : ""}${scenario} seed ${seed}`;
  if (others.length > 0) return { name: `a batch of ${others.length + 1} runs from ${name} on`, repeat: undefined };
  if (variations.length > 0) return { name, repeat: undefined };
  if (plan === undefined)
    return { name, repeat: repeatLine({ scenario, seed, world: "sim", target: "faultline", ...originOf(task, mode) }) };
  // All runs of a folder have one seed.
  const hash = hashOfTexts([serialisePlan(plan)]).slice(0, 6);
  const path = join(out, fileNameOf(`${scenario}-${seed}-cut-off-${hash}`));
  const { lines = [], position } = slowRuns.runOf(plan) ?? {};
  RunDirectory.create(path, plan).writeLogs(lines.flat());
  const state = position?.busy ? ` (busy: ${position.busy}; last fault: ${position.lastFault ?? "none"})` : "";
  return { name: name + state, repeat: replayLine(join(path, "plan.json"), mode) };
}
