/*
 * Asks a member to shut down, and checks that it ends in time and without an error. A service manager kills a member
 * that hangs in its shutdown, and reports an error as a failure of the service.
 */
import { type FaultResult, terminateWithinMs } from "../../../scenarios/drive/fault-effect.ts";
import { isCrash } from "../../../scenarios/drive/process-exit.ts";
import type { FaultOf } from "../../../scenarios/plan/faults.ts";
import type { MemberProcesses } from "../members/member-processes.ts";
import { roleNote } from "./fault-targets.ts";

/** A shell reports an end by SIGTERM as 143. SIGKILL comes from another fault. Any other signal is a crash. */
const orderlyEnds: readonly (number | string | null)[] = [0, 143, "SIGTERM", "SIGKILL"];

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
  if (orderlyEnds.includes(end.exitCode ?? end.signal) || !isCrash(processes.reasonOf(end)))
    return result(`it ended (${end.how})`);
  const reason = processes.crashReason(name) ?? "its log is empty";
  return { ...result(`it ended (${end.how}): ${reason}`), brokenRule: "shutdown-error" };
}
