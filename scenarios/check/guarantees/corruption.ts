/*
 * Checks the CORRUPT alarm. It must be raised for every member whose stored data was changed by a fault, and for no
 * other member. Once a member reports it, no later write may be accepted.
 */
import { counted } from "../../../core/text.ts";
import type { AlarmsEvent } from "../../history/history.ts";
import { type ClusterEvent, compareText, mayWrite, type Op } from "../../history/operations.ts";
import type { CheckContext } from "../context.ts";
import { type CheckResult, resultOf, type Violation, violationBy } from "../verdict.ts";

export function checkCorruption(context: CheckContext): CheckResult {
  const { events, history } = context;
  const changed = changedMembers(history.clusterEvents);
  const alarmed = new Set<string>();
  let raisedAt = events.length;
  for (const { at, event } of history.clusterEvents) {
    if (event.type !== "alarms") continue;
    for (const member of corruptOf(event)) {
      alarmed.add(member);
      raisedAt = Math.min(raisedAt, at);
    }
  }
  const violations: Violation[] = [];
  const report = (text: string, ...calls: Op[]) => violations.push(violationBy("corruption-alarm", text, ...calls));
  for (const member of [...alarmed].sort(compareText)) {
    if (changed.has(member)) continue;
    const whose = member === "" ? "an unnamed member" : member;
    report(`the CORRUPT alarm was raised for ${whose}, but no fault changed the data of that member`);
  }
  for (const member of [...changed].sort(compareText)) {
    if (!alarmed.has(member))
      report(`a fault changed the stored data of ${member}, but the CORRUPT alarm was not raised for it`);
  }
  for (const op of history.ops) {
    const { source } = op.step;
    if (op.outcome !== "ok" || op.call < raisedAt || !(mayWrite(op.step) || source.op === "compact")) continue;
    report(`call ${op.id} was accepted while the CORRUPT alarm was active; expected it to be refused`, op);
    break;
  }
  const detail = `the alarm was raised for ${changed.size === 1 ? "the" : "all"} ${counted(changed.size, "member")} with changed data and for no others`;
  return resultOf("corruption", violations, changed.size, detail);
}

const corruptOf = ({ alarms }: AlarmsEvent): readonly string[] =>
  alarms.flatMap(({ member, alarm }) => (alarm === "corrupt" ? [member] : []));

function changedMembers(events: readonly ClusterEvent[]): ReadonlySet<string> {
  const changed = new Set<string>();
  for (const { event } of events) {
    if (event.type !== "fault" || event.result !== "done") continue;
    if (event.fault === "flipValue") for (const member of event.members) changed.add(member);
  }
  return changed;
}
