/*
 * Faults that only Faultline's member promises to survive. Raft assumes that a disk keeps what it has synced, so other
 * programs may panic or lose writes after an old copy of a disk. Such a result is no violation.
 */
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";

const reason = "etcd does not promise to survive an old copy of a disk";

const isOldDisk = (fault: string): boolean => fault === "restoreDisk" || fault === "rollBackDisk";

/** Whether etcd promises to survive all faults of the plan. */
export const isPromised = ({ faults }: Plan): boolean => !faults.some(({ fault }) => isOldDisk(fault.fault));

/** Turns violated checks into undecided ones if the run made such a fault. */
export function withoutUnpromised(
  checks: readonly CheckResult[],
  history: readonly HistoryEvent[],
): readonly CheckResult[] {
  const wasRestored = history.some(
    (event) => event.type === "fault" && isOldDisk(event.fault) && event.result === "done",
  );
  if (!wasRestored) return checks;
  return checks.map((check) =>
    check.verdict === "violated"
      ? { ...check, verdict: "unknown", detail: `${reason}: ${check.detail}`, violations: [] }
      : check,
  );
}
