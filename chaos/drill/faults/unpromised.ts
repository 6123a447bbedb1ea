/*
 * Faults that only Faultline's member promises to survive. Raft assumes that a disk keeps what it has synced, so other
 * programs may panic or lose writes after an old copy of a disk. Such a result is no violation.
 */

import type { CheckResult, Violation } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { harmOfFault } from "../../../scenarios/plan/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";

const reason = "etcd does not promise to survive an old copy of a disk";

/** The calls of these violations are their whole evidence. A lost write, for example, names only the write. */
const rulesOfAnswers = ["wrong-answer", "no-order", "real-time", "revision-claimed-twice"];

const isOldDisk = (fault: string): boolean => harmOfFault(fault)?.disk === "oldCopy";

/** Whether etcd promises to survive all faults of the plan. */
export const isPromised = ({ faults }: Plan): boolean => !faults.some(({ fault }) => isOldDisk(fault.fault));

/** These checks must hold if the other nodes have all acknowledged writes at the restore, and get no fault until its end. */
const checksOfGuardedRestore = ["linearizable", "durable", "failover-limit"];

/**
 * Turns the violations that such a fault can explain into undecided checks. One that was complete before it stays.
 *
 * @param isGuarded the restore has had the cycle of an operator's nodes
 */
export function withoutUnpromised(
  checks: readonly CheckResult[],
  history: readonly HistoryEvent[],
  isGuarded = false,
): readonly CheckResult[] {
  const restore = history
    .filter((event) => event.type === "fault")
    .find(({ fault, result }) => isOldDisk(fault) && result === "done");
  if (restore === undefined) return checks;
  // A call with an unknown outcome may take effect later.
  const endedBefore = new Set(
    history.flatMap((event) =>
      event.type === "return" && event.outcome !== "unknown" && event.atMs < restore.atMs ? event.id : [],
    ),
  );
  const isEarlier = ({ endedAtMs, calls, watches, rule }: Violation): boolean =>
    endedAtMs === undefined
      ? rulesOfAnswers.includes(rule) &&
        watches.length === 0 &&
        calls.length > 0 &&
        calls.every((id) => endedBefore.has(id))
      : endedAtMs < restore.atMs;
  return checks.map((check) => {
    if (check.verdict !== "violated" || (isGuarded && checksOfGuardedRestore.includes(check.name))) return check;
    const earlier = check.violations.filter(isEarlier);
    if (earlier[0] !== undefined) return { ...check, detail: earlier[0].text, violations: earlier };
    return { ...check, verdict: "unknown", detail: `${reason}: ${check.detail}`, violations: [] };
  });
}
