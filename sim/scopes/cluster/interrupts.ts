/*
 * Finds the moments of `interrupt` faults in the outputs of simulated members.
 */
import type { MemberEvent, Output, PeerMessage } from "../../../core/index.ts";
import type { Interrupt } from "../../../scenarios/plan/faults/faults.ts";
import type { CriticalMoment } from "../../../scenarios/plan/faults/moments.ts";
import type { Interrupts } from "../../../scenarios/run/faults/interrupts.ts";

/** Returns the interrupt that a step begins, and the number of outputs up to its moment. One step begins at most one. */
export function interruptOf(
  interrupts: Interrupts,
  outputs: readonly Output[],
): { readonly interrupt: Interrupt; readonly afterOutputs: number } | undefined {
  if (!interrupts.isWaiting) return undefined;
  let afterOutputs = 0;
  for (const output of outputs) {
    afterOutputs += 1;
    const moment = momentOf(output);
    const interrupt = moment === undefined ? undefined : interrupts.count(moment);
    if (interrupt !== undefined) return { interrupt, afterOutputs };
  }
  return undefined;
}

const momentsOfMessages: { readonly [Type in PeerMessage["type"]]?: CriticalMoment } = {
  hello: "recoveryAsked",
  register: "recoveryAsked",
  vote: "voteRequested",
  voteReply: "voteAnswered",
  timeoutNow: "transferStarted",
  appendAccepted: "appendAccepted",
  appendRejected: "appendRejected",
  propose: "writeForwarded",
  readIndex: "readForwarded",
  leaseRenew: "renewalForwarded",
  snapshotChunk: "snapshotChunkSent",
  snapshotChunkReply: "snapshotChunkReceived",
};

const momentsOfEvents: { readonly [Type in MemberEvent["type"]]?: CriticalMoment } = {
  membersChanged: "membersChanged",
  snapshotInstalled: "snapshotInstalled",
  logCompacted: "logCompacted",
  alarmsChanged: "alarmsChanged",
};

/** The moments that `momentOf` returns. */
export const simulatedMoments: ReadonlySet<CriticalMoment> = new Set([
  ...Object.values(momentsOfMessages),
  ...Object.values(momentsOfEvents),
  ...(["appendSent", "logWritten", "segmentsChanged", "leaderElected", "backendSyncStarted", "replySent"] as const),
]);

function momentOf(output: Output): CriticalMoment | undefined {
  if (output.type === "sendMessage") {
    const { message } = output;
    return message.type === "append" && message.entries.length > 0 ? "appendSent" : momentsOfMessages[message.type];
  }
  if (output.type === "writeLog") {
    return output.operations.every(({ type }) => type === "append") ? "logWritten" : "segmentsChanged";
  }
  if (output.type === "event") {
    const { event } = output;
    return event.type === "roleChanged" && event.role === "leader" ? "leaderElected" : momentsOfEvents[event.type];
  }
  if (output.type === "syncBackend") return "backendSyncStarted";
  return output.type === "reply" && output.reply.ok ? "replySent" : undefined;
}
