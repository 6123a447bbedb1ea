/*
 * Makes the run without faults that a target demands before all others. Only a trial that finds something keeps its report.
 */
import { join } from "node:path";
import { UsageError } from "../../../reports/exit-code.ts";
import type { RunResult } from "../../../scenarios/run.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import { capabilitiesFrom, type NetworkKind } from "../machine/abilities.ts";
import { type DrillOptions, drillOne } from "../record/drill-plans.ts";
import type { Trial } from "../targets/target.ts";

/** @throws UsageError if the target's own code is to blame; ClusterError if its members do not start */
export async function runTrial(
  trial: Trial,
  { network, ...options }: Pick<DrillOptions, "target" | "out" | "signal"> & { readonly network: NetworkKind },
): Promise<void> {
  process.stderr.write(`trying ${options.target.name} without faults\n`);
  const machine = { network, capabilities: capabilitiesFrom(() => ({ whyNot: "a trial makes no faults" })) };
  const keeps = (run: RunResult): boolean => run.verdict !== "holds";
  const { run, directory, failure } = await drillOne(trial.plan, { ...options, machine }, { keeps });
  if (failure !== undefined) throw failure;
  if (options.signal.aborted) throw new ClusterError("interrupted before the first drill");
  const found = trial.judge(run);
  const report = `report   ${join(directory, "report.html")}`;
  if (found !== undefined && "problem" in found) throw new UsageError(`${found.problem}\n${report}`);
  if (found !== undefined) process.stderr.write(`faultline: ${found.warning}\n${report}\n`);
}
