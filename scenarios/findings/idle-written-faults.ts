/*
 * The faults of a user's scenario that did nothing. A search skips many of its random faults, which is no gap. But a user
 * expects each written fault to take effect, and a run without it tests something else.
 */
import type { FaultEvent, HistoryEvent } from "../history/history.ts";
import { type Fault, isRepair, type PlannedFault } from "../plan/faults.ts";
import { ActiveFaults } from "./fault-periods.ts";
import type { Untested } from "./untested.ts";

/** One warning for each such fault, with its planned time and a remedy. A fault that the run did not reach has none. */
export function idleWrittenFaults(planned: readonly PlannedFault[], history: readonly HistoryEvent[]): Untested[] {
  const events = history.filter((event) => event.type === "fault");
  const reasons = reasonsOf(events);
  const open = new Set(events);
  // The simulator of the core records no positions, but makes each fault at its planned time.
  const hasPositions = events.some((event) => event.planned !== undefined);
  return planned.flatMap(({ atMs, fault, isRandom }, position): Untested[] => {
    const event = events.find((it) =>
      hasPositions ? it.planned === position : it.atMs === atMs && it.fault === fault.fault && open.delete(it),
    );
    if (event === undefined || isRandom) return [];
    const why = reasons.get(event) ?? (isUnusedCopy(fault, planned.slice(position + 1)) ? unusedCopy : undefined);
    if (why === undefined) return [];
    const name =
      fault.fault === "linkLaw" ? "links" : fault.fault === "kill" && fault.powerLoss ? "powerLoss" : fault.fault;
    const reason = `it did nothing at ${atMs} ms: ${withRemedy(why, fault)}`;
    return [{ kind: "fault", name, reason, isLasting: true, isWarning: true }];
  });
}

const unusedCopy = "no later fault restores this copy; add restoreDisk with its label";

const isUnusedCopy = (copy: Fault, later: readonly PlannedFault[]): boolean =>
  copy.fault === "copyDisk" &&
  !later.some(({ fault }) => fault.fault !== "copyDisk" && "label" in fault && fault.label === copy.label);

/** For each event without an effect: why it had none. */
function reasonsOf(events: readonly FaultEvent[]): ReadonlyMap<FaultEvent, string> {
  const reasons = new Map<FaultEvent, string>();
  const active = new ActiveFaults();
  for (const [position, event] of events.entries()) {
    const { fault: name, members, atMs, result, detail } = event;
    const hasRepaired = result === "done" && active.note({ name, members }, atMs);
    const later = events.slice(position + 1);
    const withdrawal = later.find(
      (it) => it.withdraws?.fault === name && it.withdraws.atMs === atMs && `${it.members}` === `${members}`,
    );
    if (result === "skipped" || withdrawal !== undefined) reasons.set(event, withdrawal?.detail ?? detail);
    else if (
      name === "restart" || name === "resume"
        ? members.length === 0
        : (name === "mendDisk" || name === "healNetwork") && !hasRepaired
    )
      reasons.set(event, "there was nothing to repair");
    else if (
      name === "interrupt" &&
      members.length === 0 &&
      !later.some((it) => it.fault === name && it.members.length > 0)
    )
      reasons.set(event, "its moment never came");
  }
  return reasons;
}

/** A reason with a semicolon has its own remedy. */
function withRemedy(why: string, fault: Fault): string {
  if (why.includes("; ")) return why;
  if (isRepair(fault))
    return `${why}; plan it after the fault that it repairs${"target" in fault ? ", with the same target" : ""}`;
  const remedy = remedies.find(([pattern]) => pattern.test(why))?.[1];
  return `${why}; ${remedy ?? "change its time, its target or the workload, or remove it"}`;
}

const remedies: readonly (readonly [RegExp, string])[] = [
  [/knows a leader|no follower/, 'plan it later, or name a node such as "n1"'],
  [/(?:is|are) (?:already )?(?:down|stopped)/, "restart or resume the node first, or choose another one"],
  [/no copy/, "plan copyDisk with that label before it"],
  [/sole (?:member|voter)/, "raise cluster.voters"],
  [/^only .* (?:fault|sees|operations)|does not have the fault/, "faultline list faults shows where it works"],
];
