/*
 * Lets rows of the table of checks judge events, without a run.
 */
import { type Results, resultsOf } from "../../../scenarios/run/checks/conclusion.ts";
import type { CheckedRun, Means, NodeCheck } from "../../../scenarios/run/checks/row.ts";
import type { NodeEvent } from "../../../scenarios/run/events.ts";
import { atOnce, launch } from "../../../scenarios/run/work.ts";
import { virtualClock } from "./virtual-clock.ts";

/** The run has the sole node n1, and by default no fault. */
export function judgedBy(
  row: NodeCheck<"logs" | "machines">,
  events: readonly NodeEvent[],
  more: Partial<CheckedRun> = {},
): Results {
  const names = ["n1"];
  const run: CheckedRun & Pick<Means, "logs" | "machines"> = {
    ...virtualClock(),
    names,
    boundMs: 20_000,
    launch,
    makeFault: () => atOnce(),
    missed: () => atOnce(),
    outcomes: () => [],
    isDamaged: () => false,
    isRestarting: () => false,
    excepts: () => false,
    ...more,
    logs: {},
    machines: { names, stateOf: () => "running", pause: () => false, resume: () => false },
  };
  const observer = row.begin(run);
  for (const event of events) observer.note?.(event);
  return resultsOf(row.name, observer.conclude({ history: [], outcome: undefined }));
}
