/*
 * The part of a history that a workload sees.
 */
import { isOfWorkload } from "../workload/index.ts";
import type { Call, Calls, Tagged, Workload } from "../workload/workload.ts";
import { restartsIn } from "./member-crashes.ts";
import { opText } from "./operation-text.ts";
import { type CompactHistory, finalPositionOf, type Op } from "./operations.ts";

const callOf = (op: Op): Call => ({ ...op, request: op.step.source, text: () => opText(op) });

export const callsOf = <Request extends Tagged, Answer extends Tagged>(
  history: CompactHistory,
  workload: Workload<Request, Answer, string>,
): Calls<Request, Answer> => ({
  calls: history.ops.map(callOf).filter((call) => isOfWorkload(workload, call)),
  finalAt: finalPositionOf(history),
  restarts: restartsIn(history),
});
