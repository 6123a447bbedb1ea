/*
 * Asks a member to shut down, and checks that it ends in time and without an error. A service manager kills a member
 * that hangs in its shutdown, and reports an error as a failure of the service.
 */
import { type CheckResult, resultOf } from "../../../scenarios/check/verdict.ts";
import type { FaultOf } from "../../../scenarios/plan/faults.ts";
import type { MemberProcesses } from "../members/member-processes.ts";
import type { Outcome } from "./effect.ts";
import { type FaultResult, roleNote } from "./fault-targets.ts";

/** etcd waits seven seconds for open watches, which would delay the next faults. */
export const terminateWithinMs = 2_000;
/** A shell reports an end by SIGTERM in this way. null: a signal ended the process. */
const orderlyExitCodes: readonly (number | null)[] = [0, 143, null];

/** The member must be running or paused. */
export async function shutDown(
  name: string,
  fault: FaultOf<"terminate" | "shutDown">,
  processes: MemberProcesses,
): Promise<FaultResult> {
  const withinMs = fault.fault === "shutDown" ? fault.withinMs : terminateWithinMs;
  const isInTime = await processes.stop(name, withinMs);
  const end = await processes.ended(name);
  const result = (how: string) => ({ members: [name], detail: `SIGTERM${roleNote(fault.target)}; ${how}` });
  if (!isInTime) return { ...result(`it was killed after ${withinMs} ms`), brokenRule: "shutdown-late" };
  if (orderlyExitCodes.includes(end.exitCode) || processes.isCausedByFault(end)) return result(`it ended (${end.how})`);
  const reason = processes.crashReason(name) ?? "its log is empty";
  return { ...result(`it ended (${end.how}): ${reason}`), brokenRule: "shutdown-error" };
}

/** Returns the check `shutdowns`, or nothing if the run made no fault `shutDown`. */
export function checkShutdowns(outcomes: readonly Outcome[]): readonly CheckResult[] {
  const made = outcomes.filter(({ fault, result }) => fault.fault === "shutDown" && result.skipped !== true);
  if (made.length === 0) return [];
  const violations = made.flatMap(({ result: { brokenRule: rule, members, detail } }) =>
    rule === undefined ? [] : [{ rule, text: `${members[0]} did not end in order: ${detail}`, calls: [], watches: [] }],
  );
  return [resultOf("shutdowns", violations, made.length, "each member that was shut down ended in time and in order")];
}
