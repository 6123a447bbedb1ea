/*
 * Faults that only Faultline's member promises to survive. Raft assumes that a disk keeps what it has synced, so other
 * programs may panic or lose writes after an old copy of a disk. Such a result is no violation.
 */

import type { CheckResult, Violation } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { harmOfFault } from "../../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { crashReasonIn } from "../../../scenarios/run/logs/crash-log.ts";

const reason = "etcd does not promise to survive an old copy of a disk";
const remedy =
  "replace a member instead of restoring its disk, and test the other faults in a scenario without a restore";

/** The next step for an operator whose etcd has panicked on its old data. */
export const stalePanicText =
  'the known panic of etcd on a stale snapshot ("tocommit is out of range"); after a real restore, run etcdctl move-leader before the start, or replace the member';

/** Its leader remembers a longer log. A new leader remembers nothing, and sends the member all that it lacks. */
export const isStalePanic = (log: readonly string[]): boolean =>
  /tocommit\(\d+\) is out of range/.test(crashReasonIn(log) ?? "");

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
 * @param isGuarded the other nodes served before the restore, and got no fault until its end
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
  const ofRestored = new Set(
    history.flatMap((event) =>
      event.type === "watchOpen" && restore.members.includes(event.member) ? event.watch : [],
    ),
  );
  // The other members have lost nothing, so their watches must be right.
  const isOfOthers = ({ watches }: Violation): boolean =>
    isGuarded && watches.length > 0 && !watches.some((watch) => ofRestored.has(watch));
  return checks.map((check) => {
    if (check.verdict !== "violated" || (isGuarded && checksOfGuardedRestore.includes(check.name))) return check;
    const proven = check.violations.filter((it) => isEarlier(it) || isOfOthers(it));
    if (proven[0] !== undefined) return { ...check, detail: proven[0].text, violations: proven };
    return { ...check, verdict: "unknown", detail: `${reason}: ${check.detail}; ${remedy}`, violations: [] };
  });
}
