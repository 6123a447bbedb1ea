/*
 * Describes the faults of a failed program, one sentence for each.
 */

import type { FaultEvent, HistoryEvent } from "../../../scenarios/history/history.ts";
import { faultText } from "../../../scenarios/plan/faults/fault-text.ts";
import type { MadeFault } from "../../../scenarios/targets/client/fault-driver.ts";
import type { StoryStep } from "../../../scenarios/verdict/run-result.ts";
import { durationText } from "../../host/html.ts";

/**
 * The history tells which member was the leader, which client was selected, and whether the fault was skipped.
 *
 * @param isPlanShown the user also sees the plan, which selects clients and processes by numbers
 */
export function faultSteps(
  faults: readonly MadeFault[],
  history: readonly HistoryEvent[],
  isPlanShown = false,
): StoryStep[] {
  const events = history.filter((event) => event.type === "fault");
  return faults.map(({ atMs, fault, forMs, moment }) => {
    const position = events.findIndex((event) => event.fault === fault.fault && event.atMs >= atMs);
    const [event] = position < 0 ? [] : events.splice(position, 1);
    const fromMs = event?.atMs ?? atMs;
    const healing = history.find((it) => it.type === "fault" && it.fault === "healAll" && it.atMs >= fromMs);
    // The healing ends all faults early.
    const lastedMs = forMs && Math.min(forMs, healing?.type === "fault" ? healing.atMs - fromMs : forMs);
    const duration = lastedMs === undefined ? "" : ` for ${durationText(lastedMs)}`;
    const text =
      event?.result === "done"
        ? `${programFaultText(fault, event)}${duration}${moment === undefined ? "" : `, ${moment}`}`
        : `${fault.fault} is skipped: ${event?.detail ?? "the run ended"}`;
    return {
      atMs: fromMs,
      kind: "fault",
      text: isPlanShown && event?.result === "done" ? text + selectionText(fault) : text,
    };
  });
}

/** Describes a fault or a repair while the run goes on. @param fault undefined for a repair */
export function programEventText(event: FaultEvent, fault: MadeFault["fault"] | undefined): string {
  const { fault: name, detail } = event;
  if (name === "reconnect") return `${detail} reaches all members again`;
  if (name === "speedUpClient") return `the messages of ${detail} are no longer delayed`;
  if (name === "restartProcess" || name === "resumeProcess")
    return programFaultText({ fault: name, process: detail }, event);
  return fault === undefined ? faultText(event) : programFaultText(fault, event);
}

function selectionText(fault: MadeFault["fault"]): string {
  const [field, target] =
    "client" in fault ? ["client", fault.client] : "process" in fault ? ["process", fault.process] : [];
  return typeof target === "number" ? ` ("${field}":${target} in the counterexample selects this ${field})` : "";
}

/** The duration follows these phrases, so they describe a state. */
function programFaultText(fault: MadeFault["fault"], event: FaultEvent): string {
  const { members, detail } = event;
  const member = `${"target" in fault && fault.target === "leader" ? "the leader " : ""}${members.join(", ")}`;
  switch (fault.fault) {
    case "cutOff":
      return `${detail} is silently cut off from all members`;
    case "disconnect":
      return fault.except === undefined
        ? `${detail} loses its connections and cannot connect`
        : `${detail} reaches only ${fault.except}`;
    case "loseReply":
      return `${detail} loses its next reply`;
    case "slowClient":
      return `each message of ${detail} takes ${durationText(fault.byMs)} longer`;
    case "killProcess":
      return `the process ${detail} is killed and is down`;
    case "restartProcess":
      return `the process ${detail} starts again`;
    case "pauseProcess":
      return `the process ${detail} is paused`;
    case "resumeProcess":
      return `the process ${detail} continues`;
    case "moveClock":
      return `the clock of ${detail} is ${durationText(Math.abs(fault.byMs))} ${fault.byMs < 0 ? "behind" : "ahead"}`;
    case "stallProcess":
      return `goroutines of ${detail} stall up to ${durationText(fault.byMs)} at a time`;
    case "slowDisk":
      return `each sync of ${member} takes ${durationText(fault.byMs)} longer`;
    case "compact":
      return "an operator compacts at the current revision";
    case "kill":
      return `${member} ${fault.powerLoss ? "loses power" : "crashes"} and is down`;
    case "killAll":
      return `all members ${fault.powerLoss ? "lose power" : "crash"} and are down`;
    case "pause":
      return `${member} is paused`;
    case "isolate":
      return `${member} is cut off from the other members`;
    case "cutOneWay":
      return `messages from ${members.join(" to ")} are lost`;
    default:
      // All other faults are those of members, which have their phrases in the table of faults.
      return faultText(event, fault);
  }
}
