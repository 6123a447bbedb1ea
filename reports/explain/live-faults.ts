/*
 * Describes each fault and each repair of a run on real processes while it happens, in the words of the steps of a failure.
 */

import type { FaultEvent, HistoryEvent } from "../../scenarios/history/history.ts";
import { procedureEvent } from "../../scenarios/history/procedure.ts";
import { faultText } from "../../scenarios/plan/faults/fault-text.ts";
import { isFaultName } from "../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../scenarios/plan/plan.ts";
import type { MadeFault } from "../../scenarios/targets/client/fault-driver.ts";
import { masked } from "../host/secrets.ts";
import { idleFaultsOf } from "./history/idle-faults.ts";
import { titlesIn } from "./history/node-titles.ts";
import { programEventText } from "./program/fault-steps.ts";

type Print = (line: string) => void;
/** Receives each event of one run, in the order of its history. */
type Listener = (event: HistoryEvent) => void;

/** Prints lines such as "2.1 s  the leader n2 is killed". */
export function showDrillFaults(plan: Plan, print: Print): Listener {
  let titleOf = titlesIn([]);
  const show = showFaults(plan, print, (event) => {
    // A world can make a weaker fault in place of the planned one, and only the event knows of a power loss.
    const planned = [plan.faults[event.planned ?? -1]?.fault].find((it) => it?.fault === event.fault);
    const isLeader = planned !== undefined && "target" in planned && planned.target === "leader";
    const members = event.members.map((name, at) => `${isLeader && at === 0 ? "the leader " : ""}${titleOf(name)}`);
    const made = planned && "powerLoss" in planned ? { ...planned, powerLoss: event.powerLoss === true } : planned;
    return faultText({ ...event, members, ...(event.started && { started: event.started.map(titleOf) }) }, made);
  });
  return (event) => {
    if (event.type === "meta") titleOf = titlesIn([event]);
    show(event);
  };
}

/** @param made returns the faults that the run of the program has begun so far */
export function showProgramFaults(plan: Plan, made: () => readonly MadeFault[], print: Print): Listener {
  const matched = new Set<MadeFault>();
  return showFaults(plan, print, (event) => {
    const source = made().find((it) => it.fault.fault === event.fault && !matched.has(it));
    if (source !== undefined) matched.add(source);
    return programEventText(event, source?.fault);
  });
}

/** Leaves out skipped faults, and repairs that changed nothing. @param textOf also gets those */
function showFaults({ members }: Plan, print: Print, textOf: (event: FaultEvent) => string): Listener {
  const names = members.map(({ name }) => name);
  const events: HistoryEvent[] = [];
  // The table of faults lacks those of a program's clients and processes, which the healing ends too.
  let hasProgramFault = false;
  return (event) => {
    if (event.type === "fault" || event.type === "life") events.push(event);
    if (event.type !== "fault" || event.fault === procedureEvent) return;
    const text = textOf(event);
    const isHealing = event.fault === "healAll";
    if (event.result !== "done" || (idleFaultsOf(events).has(event) && !(isHealing && hasProgramFault))) return;
    hasProgramFault = !isHealing && (hasProgramFault || !isFaultName(event.fault));
    print(`${(event.atMs / 1_000).toFixed(1).padStart(5)} s  ${masked(text, names)}`);
  };
}
