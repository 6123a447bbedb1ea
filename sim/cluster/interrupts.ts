/*
 * Carries out `interrupt` faults: it watches the outputs of members for a critical moment, makes the fault then, and
 * repairs it later. Such a moment lasts less than a millisecond, so a fault at a random time rarely meets it.
 */
import type { MemberEvent, Output, PeerMessage } from "../../core/index.ts";
import type { Fault, Interrupt } from "../../scenarios/plan/faults.ts";
import { faultsOfInterrupt } from "../../scenarios/plan/interrupt-faults.ts";
import { type CriticalMoment, criticalMoments } from "../../scenarios/plan/moments.ts";
import type { MemberHost } from "./machine/member-host.ts";

export interface InterruptWorld {
  /** Calls the action in an event of its own, after that simulated time. */
  later(afterMs: number, action: () => void): void;
  makeFault(fault: Fault): void;
  /** Returns the name of the member that has this role or name now. */
  nameOf(target: string): string | undefined;
  record(fault: Fault["fault"], host: MemberHost, detail: string): void;
}

export class Interrupts {
  readonly #world: InterruptWorld;
  /** Bounded by the faults of the plan. */
  #waiting: { readonly interrupt: Interrupt; momentsLeft: number }[] = [];
  #cancellations = 0;

  constructor(world: InterruptWorld) {
    this.#world = world;
  }

  arm(interrupt: Interrupt): void {
    this.#waiting.push({ interrupt, momentsLeft: interrupt.count });
  }

  /** Drops all faults and repairs that have not happened yet, except the repairs of slow disks. */
  cancel(): void {
    this.#waiting = [];
    this.#cancellations += 1;
  }

  /** Call this before the host carries out the outputs of a step. One step starts at most one interrupt. */
  beforeOutputs(host: MemberHost, outputs: readonly Output[]): void {
    if (this.#waiting.length === 0) return;
    let afterOutputs = 0;
    for (const output of outputs) {
      afterOutputs += 1;
      const moment = momentOf(output);
      if (moment === undefined) continue;
      for (const waiting of this.#waiting) {
        if (waiting.interrupt.after !== moment) continue;
        waiting.momentsLeft -= 1;
        if (waiting.momentsLeft > 0) continue;
        this.#waiting = this.#waiting.filter((other) => other !== waiting);
        this.#begin(waiting.interrupt, host, afterOutputs);
        return;
      }
    }
  }

  #begin({ after, by, target, delayMs, forMs }: Interrupt, host: MemberHost, afterOutputs: number): void {
    const world = this.#world;
    const name = target === "self" ? host.name : world.nameOf(target);
    const objection = name === undefined ? `, but there is no ${target}` : "";
    world.record("interrupt", host, `it ${criticalMoments[after]}${objection}`);
    if (name === undefined) return;
    const { fault, repair } = faultsOfInterrupt({ by, forMs }, name);
    if (fault.fault === "kill" && name === host.name && delayMs === 0) {
      host.killWithinStep({ afterOutputs, powerLoss: fault.powerLoss });
      world.record("kill", host, "");
    } else this.#makeLater(delayMs, fault);
    if (repair === undefined) return;
    // A slow leader outside of a healed quorum would stay in office and delay every write.
    if (by === "slowDisk" || by === "stallDisk") world.later(delayMs + forMs, () => world.makeFault(repair));
    else this.#makeLater(delayMs + forMs, repair);
  }

  #makeLater(afterMs: number, fault: Fault): void {
    const cancellations = this.#cancellations;
    this.#world.later(afterMs, () => {
      if (cancellations === this.#cancellations) this.#world.makeFault(fault);
    });
  }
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
