/*
 * The faults of a user's scenario that did nothing. A search skips many of its random faults, which is no gap. But a user
 * expects each written fault to take effect, and a run without it tests something else.
 */

import type { FaultEvent, HistoryEvent } from "../history/history.ts";
import { isClockJump } from "../plan/faults/clock.ts";
import { breaksNothing, countedKindOf, separatesNone } from "../plan/faults/counted-faults.ts";
import { type Fault, faultTable, isRepair, type PlannedFault } from "../plan/faults/faults.ts";
import { ActiveFaults } from "./fault-periods.ts";
import type { Untested } from "./untested.ts";

/** One warning for each such fault, with its planned time and a remedy. A fault that the run did not reach has none. */
export function idleWrittenFaults(
  planned: readonly PlannedFault[],
  history: readonly HistoryEvent[],
): ReadonlyMap<PlannedFault, Untested> {
  const events = history.filter((event) => event.type === "fault");
  const reasons = reasonsOf(events);
  const nodes = history.find((event) => event.type === "meta")?.members ?? [];
  const reached = withEvents(planned, events);
  return new Map(
    reached.flatMap((own, position): [PlannedFault, Untested][] => {
      const { atMs, fault, isRandom } = own.planned;
      if (isRandom) return [];
      const at = planned.indexOf(own.planned);
      const why =
        whyHarmless(own, reached.slice(0, position), nodes) ??
        (reached.slice(position + 1).some((next) => undoesAtOnce(next, own)) ? undoneAtOnce : reasons.get(own.event)) ??
        (!own.event.isPause && isUnusedCopy(fault, planned.slice(at + 1)) ? unusedCopy : undefined);
      if (why === undefined) return [];
      const name =
        fault.fault === "linkLaw" ? "links" : fault.fault === "kill" && fault.powerLoss ? "powerLoss" : fault.fault;
      const reason = `it did nothing at ${atMs} ms: ${withRemedy(why, fault)}`;
      return [[own.planned, { kind: "fault", name, reason, isLasting: true, isWarning: true }]];
    }),
  );
}

/**
 * Returns the first written fault that did nothing, or a kind of random faults of which none did anything. An idle repair
 * takes nothing from the run.
 */
export function whyNamedFaultIsMissing(
  planned: readonly PlannedFault[],
  history: readonly HistoryEvent[],
): string | undefined {
  const [, idle] = [...idleWrittenFaults(planned, history)].find(([{ fault }]) => !isRepair(fault)) ?? [];
  if (idle !== undefined) return `the fault ${idle.name} is missing, because ${idle.reason}`;
  const events = history.filter((event) => event.type === "fault");
  const reasons = reasonsOf(events);
  const random = withEvents(planned, events).filter((it) => it.planned.isRandom);
  for (const [kind, all] of Map.groupBy(random, (it) => countedKindOf(it.planned.fault))) {
    if (kind === undefined || !all.every(({ event }) => reasons.has(event))) continue;
    return `no fault of the kind ${kind} took effect: ${reasons.get(all[0].event)}; raise durationMs, or remove the kind`;
  }
  return undefined;
}

interface Reached {
  readonly planned: PlannedFault;
  readonly event: FaultEvent;
}

/** A stored run of the core may have positions only for interrupts that miss. It has made each fault at its planned time. */
function withEvents(faults: readonly PlannedFault[], events: readonly FaultEvent[]): Reached[] {
  const hasPositions = events.some(({ fault, planned }) => planned !== undefined && fault !== "interrupt");
  const open = new Set(hasPositions ? [] : events);
  return faults.flatMap((planned, position) => {
    const onTime = events.find((it) => it.atMs === planned.atMs && it.fault === planned.fault.fault && open.delete(it));
    const event = events.find((it) => it.planned === position) ?? onTime;
    return event === undefined ? [] : { planned, event };
  });
}

/** Finds values with which a fault breaks nothing. */
function whyHarmless(
  { planned: { fault }, event: { members } }: Reached,
  earlier: readonly Reached[],
  nodes: readonly string[],
): string | undefined {
  if (separatesNone(fault, nodes))
    return 'all nodes are in one group; give each side its own list, as in partition(["n1"], ["n2", "n3"])';
  if (faultTable[fault.fault].isRepair || !breaksNothing(fault)) return undefined;
  // A speed or a delay of 0 ends an earlier one of the same node.
  const isEnded = ({ planned, event }: Reached): boolean =>
    planned.fault.fault === fault.fault &&
    !breaksNothing(planned.fault) &&
    (members.length === 0 || members.some((node) => event.members.includes(node)));
  const isReset = !isClockJump(fault.fault) && earlier.some(isEnded);
  return isReset ? undefined : "its amount is 0; give another amount";
}

const undoneAtOnce = "it ends at the time at which it begins; plan its repair or its restore later";

/** A process that has ended, or a connection that is silent, stays so after the quickest repair. */
function undoesAtOnce(next: Reached, { planned: { atMs, fault }, event }: Reached): boolean {
  const later = next.planned.fault;
  if (next.planned.atMs !== atMs || event.result !== "done" || next.event.result !== "done") return false;
  if (fault.fault === "copyDisk") return !isUnusedCopy(fault, [next.planned]);
  const { repair } = faultTable[fault.fault];
  if (repair === undefined || repair === "restart" || fault.fault === "silenceConnections" || breaksNothing(fault))
    return false;
  if (later.fault !== repair) return later.fault === "healAll";
  return repair === "healNetwork" || event.members.every((node) => next.event.members.includes(node));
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
  }
  return reasons;
}

/** On an operator's nodes, a command can fail although the plan is right. */
const failedCommand = / (?:failed with exit code \d|did not end within \d)|the command of a fault may still be running/;

/** A reason with a semicolon has its own remedy. */
function withRemedy(why: string, fault: Fault): string {
  if (why.includes("; ")) return why;
  if (failedCommand.test(why)) return `${why}; check that command and its node`;
  const remedy = remedies.find(([pattern]) => pattern.test(why))?.[1];
  if (isRepair(fault) && !why.endsWith("was skipped"))
    return `${why}; plan it after the fault that it repairs${"target" in fault ? ", with the same target" : ""}`;
  return `${why}; ${remedy ?? "change its time, its target or the workload, or remove it"}`;
}

const withoutRole = /knows a leader|no follower|few followers/;
const isDown = /(?:is|are) (?:already )?(?:down|stopped)/;

/** Whether a fault was skipped with this reason because no running node had its role or its name at that moment. */
export const lacksTarget = (reason: string): boolean => withoutRole.test(reason) || isDown.test(reason);

const remedies: readonly (readonly [RegExp, string])[] = [
  [/waited in vain/, "plan it earlier, lower its count, or choose a moment that this scenario reaches"],
  [/repairs was skipped/, "correct that fault, or remove both"],
  [/in one group/, 'leave some nodes out of the group, as in partition(["leader", "follower"])'],
  [withoutRole, 'plan it later, or name a node such as "n1"'],
  [isDown, "restart or resume the node first, or choose another one"],
  [/no copy/, "plan copyDisk with that label before it"],
  [/sole (?:member|voter)/, "raise cluster.voters"],
  [/^only .* (?:fault|sees|operations)|does not have the fault/, "faultline list faults shows where it works"],
];
