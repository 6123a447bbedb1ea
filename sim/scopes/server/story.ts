/*
 * The setup and the steps in plain words.
 */
import { unreachable } from "../../../core/index.ts";
import type { StoryStep } from "../../../scenarios/verdict/run-result.ts";
import type { Observation } from "../recording/recorder.ts";
import type { Command } from "../store/operations.ts";
import { callerText, storeOperationText } from "../store/story.ts";
import type { CallStep, ServerFault, ServerSetup, ServerStep } from "./plan.ts";

export function setupText({ members, settings }: ServerSetup): string {
  const named = Object.entries(settings).map(([field, value]) => `${field} ${value}`);
  return `${members === 1 ? "n1 starts" : `${members} members start`} with ${named.join(", ") || "the default settings"}`;
}

const finalTexts: { readonly [Check in ServerSetup["finalCheck"]]: string } = {
  heal: "the faults end",
  awaitCalls: "the faults end, and clients wait for their replies",
  restartAll: "all members lose power and restart",
  forceNewCluster: "all members lose power, and one continues with force-new-cluster",
};

export const finishText = ({ finalCheck }: ServerSetup): string =>
  `${finalTexts[finalCheck]}; clients repeat their open calls and read all state, and the cluster comes to rest`;

export function tell(step: ServerStep): Pick<StoryStep, "kind" | "text"> {
  if (step.step === "wait") return { kind: "step", text: `${step.ms} ms pass` };
  if (step.step === "abandon") return { kind: "call", text: "the clients of all open calls give up" };
  if (step.step === "closeStreams") return { kind: "call", text: "the clients close their streams" };
  if (step.step === "fault") return { kind: "fault", text: faultText(step.fault) };
  const options = `${step.requireLeader ? ", only with a leader" : ""}${step.overlaps ? ", without waiting" : ""}`;
  const text = `${callerText(step)} at ${step.member}: ${requestText(step)}${options}`;
  return { kind: step.step === "watch" ? "watch" : "call", text };
}

export function observationOf(step: ServerStep): Observation | undefined {
  if ("member" in step) return { kind: "request", lane: "client", to: step.member, label: requestText(step) };
  return step.step === "fault" && "target" in step.fault && step.fault.target !== "all"
    ? { kind: "fault", lane: step.fault.target, label: faultText(step.fault) }
    : undefined;
}

function requestText(step: Extract<ServerStep, { member: string }>): string {
  if (step.step === "call") return serverOperationText(step.operation);
  if (step.step === "keepAlive") return `keep-alives of the leases ${step.leases.join(", ")} on one stream`;
  const { key, rangeEnd, revisionBack } = step;
  const keys = storeOperationText({ op: "range", key, ...(rangeEnd === undefined ? {} : { rangeEnd }) });
  return `watch the keys of ${keys}${revisionBack === undefined ? "" : ` from ${revisionBack} revisions back`}`;
}

export function serverOperationText(operation: CallStep["operation"] | Command): string {
  switch (operation.op) {
    case "moveLeader":
      return `move the leadership to member ${operation.id}`;
    case "validateDowngrade":
      return `validate a downgrade to 3.${operation.minor}`;
    case "listAlarms":
      return `list the alarms ${operation.alarm}`;
    case "grantAnyLease":
      return `grant a lease with any id for ${operation.ttlSeconds} s`;
    case "loggedRange":
      return `${storeOperationText({ ...operation, op: "filteredRange" })}, in a nested transaction`;
    default:
      // The store scope has all other operations.
      return storeOperationText(operation);
  }
}

function faultText(fault: ServerFault): string {
  switch (fault.fault) {
    case "kill":
      return `${fault.target} ${fault.powerLoss ? "loses power" : "crashes"}`;
    case "killAll":
      return `all members ${fault.powerLoss ? "lose power" : "crash"}`;
    case "restart":
      return fault.target === "all" ? "all stopped members restart" : `${fault.target} restarts`;
    case "isolate":
      return `${fault.target} is cut off`;
    case "healNetwork":
      return "all links work again";
    case "slowDisk":
      return `each sync of ${fault.target} takes ${fault.byMs} ms longer`;
    default:
      return unreachable(fault);
  }
}
