/*
 * Records since when a cluster is calm: all members run without a fault and follow one leader, which neither transfers
 * its leadership nor sends a snapshot, and no proposal arrives too late. A calm cluster loses no message and no reply.
 */
import { type Input, type Member, type MemberId, type Output, Raft } from "../../../core/index.ts";
import type { Fault } from "../../../scenarios/plan/faults/faults.ts";

export class Calm {
  readonly #slowDisks = new Set<string>();
  /** The members that lacked a leader, or transferred their leadership, after their last step. */
  readonly #unsettled = new Set<MemberId>();
  readonly #lostLinks = new Set<string>();
  /** The highest number of a forwarded proposal that has arrived, by receiver, sender and incarnation. */
  readonly #sequences = new Map<string, number>();
  #isPartitioned = false;
  #term = 0;
  #disturbedMs = 0;

  /** The last disturbance. Infinite while one lasts. */
  get sinceMs(): number {
    const isDisturbed = this.#isPartitioned || this.#slowDisks.size + this.#unsettled.size + this.#lostLinks.size > 0;
    return isDisturbed ? Number.POSITIVE_INFINITY : this.#disturbedMs;
  }

  noteFault(fault: Fault, nowMs: number): void {
    this.#disturbedMs = nowMs;
    if (fault.fault === "isolate" || fault.fault === "healNetwork") this.#isPartitioned = fault.fault === "isolate";
    else if (fault.fault === "slowDisk" && fault.byMs > 0) this.#slowDisks.add(String(fault.target));
    else if (fault.fault === "slowDisk") this.#slowDisks.delete(String(fault.target));
  }

  noteStep({ raft }: Member, inputs: readonly Input[], outputs: readonly Output[], nowMs: number): void {
    if (raft.leaderId === undefined || (raft instanceof Raft && raft.transferee !== undefined))
      this.#unsettled.add(raft.id);
    else if (this.#unsettled.size > 0 && this.#unsettled.delete(raft.id)) this.#disturbedMs = nowMs;
    for (const input of inputs) {
      if (input.type !== "peerLink") continue;
      this.#disturbedMs = nowMs;
      if (input.connected) this.#lostLinks.delete(`${raft.id} ${input.memberId}`);
      else this.#lostLinks.add(`${raft.id} ${input.memberId}`);
    }
    if (raft.term !== this.#term || outputs.some(isSnapshotChunk)) this.#disturbedMs = nowMs;
    this.#term = raft.term;
  }

  /** A leader takes a proposal for a duplicate if it arrives after one whose number is higher by `window` or more. */
  noteProposals(
    inputs: readonly Input[],
    { window, nowMs }: { readonly window: number; readonly nowMs: number },
  ): void {
    for (const input of inputs) {
      if (input.type !== "peerMessage") continue;
      const { message } = input;
      if (message.type !== "propose" && message.type !== "proposeConfiguration") continue;
      const path = `${message.to} ${message.from} ${message.incarnation}`;
      const highest = Math.max(this.#sequences.get(path) ?? 0, message.sequence);
      this.#sequences.set(path, highest);
      if (message.sequence <= highest - window) this.#disturbedMs = nowMs;
    }
  }
}

const isSnapshotChunk = (output: Output): boolean =>
  output.type === "sendMessage" && output.message.type === "snapshotChunk";
