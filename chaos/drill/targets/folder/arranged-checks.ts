/*
 * A drill cannot copy the state of a run. If the checks of a folder disturb each other, each run gets only one of them.
 */

import { causeOf } from "../../../../scenarios/findings/causes.ts";
import { testedTooLittle } from "../../../../scenarios/findings/judgement.ts";
import type { TestFolder } from "../../../../scenarios/folder/folder.ts";
import { arrangementsOf } from "../../../../scenarios/folder/search/orders.ts";
import { withCommands } from "../../../../scenarios/folder/search/plans.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import type { RunResult } from "../../../../scenarios/run.ts";
import { ClusterError } from "../../../cluster/cluster-error.ts";

/** Drills a plan without faults. The plan of the result says how its checks ran. @throws ClusterError */
export async function drillBaseline<Run extends RunResult>(
  plan: Plan,
  folder: TestFolder,
  drill: (plan: Plan) => Promise<Run>,
): Promise<Run> {
  const first = await drill(plan);
  const alone = arrangementsOf(folder, first)?.alone;
  if (alone === undefined) return first;
  let run = await drill(plan);
  // Real runs differ, so another order must not get the credit for a failure that does not repeat.
  if (testedTooLittle(run))
    throw new ClusterError(
      `${folder.target} failed in one of two runs without any fault (${causeOf(first)}); use faultline sim with --seeds to repeat such a failure`,
    );
  for (const changes of alone) {
    run = await drill(withCommands(plan, changes));
    if (!testedTooLittle(run)) break;
  }
  return run;
}
