/*
 * The part of a history that a workload sees.
 */

import { opText } from "../history/operation-text.ts";
import { type CompactHistory, finalPositionOf, type Op } from "../history/operations.ts";
import { isOfWorkload } from "../workloads/index.ts";
import type { Call, Calls, Tagged, Workload } from "../workloads/workload.ts";
import { restartsIn } from "./member-crashes.ts";

const callOf = (op: Op): Call => ({ ...op, request: op.step.source, text: () => opText(op) });

export const callsOf = <Request extends Tagged, Answer extends Tagged>(
  history: CompactHistory,
  workload: Workload<Request, Answer, string>,
): Calls<Request, Answer> => ({
  calls: history.ops.map(callOf).filter((call) => isOfWorkload(workload, call)),
  finalAt: finalPositionOf(history),
  restarts: restartsIn(history),
});
