/*
 * Makes the run without faults that a store demands before all others. Only a trial that finds something keeps its report.
 */
import { join } from "node:path";
import { UsageError } from "../../reports/exit-code.ts";
import { runNameOf } from "../../reports/files/run-path.ts";
import { runCompleteCheck } from "../../scenarios/check/verdict.ts";
import type { Trial, TrialFinding } from "../../scenarios/server/store/trial.ts";
import type { Pool } from "../campaign/pool.ts";
import type { GuestSubject } from "../guest/servers/subject.ts";
import { isGuestPlan } from "../guest/world/target.ts";
import { writeRun } from "./write-run-command.ts";

/** Returns early after an abort. @throws UsageError if the store's file is to blame, or its nodes do not start */
export async function runTrial({ name, trial: trialOf }: GuestSubject, pool: Pool, out: string): Promise<void> {
  const trial = trialOf?.();
  if (trial === undefined) return;
  process.stderr.write(`trying ${name} without faults\n`);
  for (const plan of trial.plans.filter(isGuestPlan)) {
    const run = await pool.runOnGuests(plan, { keep: true });
    const found = run && findingOf({ ...run, plan }, trial);
    if (run === undefined || found === undefined) return;
    if (plan === trial.plans[0] && ("undecided" in found || "needsTime" in found)) continue;
    const directory = join(out, runNameOf(run));
    writeRun(directory, (await pool.runOnGuests(plan, { isExplained: true })) ?? run);
    const report = `report   ${join(directory, "report.html")}`;
    if (!("warning" in found))
      throw new UsageError(`${"problem" in found ? found.problem : found.undecided}\n${report}`);
    process.stderr.write(`faultline: ${found.warning}\n${report}\n`);
    return;
  }
}

function findingOf(run: Parameters<Trial["judge"]>[0], trial: Trial): TrialFinding | undefined {
  const incomplete = run.checks.find(({ name }) => name === runCompleteCheck);
  return incomplete === undefined ? trial.judge(run) : { problem: incomplete.detail };
}
