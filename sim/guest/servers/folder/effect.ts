/*
 * Runs a failed plan with services once more without its faults, so that its report can show what they have changed.
 */

import { effectOf } from "../../../../scenarios/folder/effect/effect.ts";
import { withCommands } from "../../../../scenarios/folder/search/plans.ts";
import type { TraceEvent } from "../../../../scenarios/history/trace.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import type { RunResult } from "../../../../scenarios/run.ts";
import type { GuestWorld } from "../../world/world.ts";

/** Returns nothing for any other run. @param record runs a plan with a trace */
export async function effectOfFaults(
  { plan, history, story }: RunResult,
  trace: readonly TraceEvent[],
  record: <Seen>(plan: Plan, look: (world: GuestWorld) => Seen) => Seen | Promise<Seen>,
): Promise<Pick<RunResult, "story" | "trace">> {
  if (plan.commands === undefined || plan.members.length === 1 || story === undefined) return {};
  const failed = { history, trace, story };
  if (plan.faults.length + plan.commands.pointFaults.length === 0) return effectOf(failed, failed);
  const baseline = await record(withCommands({ ...plan, faults: [] }, { pointFaults: [] }), ({ run, ending }) =>
    // A run that has ended early lacks messages for another reason.
    run.isComplete ? { history: run.recorder.history, trace: ending.trace } : failed,
  );
  return effectOf(failed, baseline);
}
