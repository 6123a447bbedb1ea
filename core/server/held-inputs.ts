/*
 * Holds the inputs that need keys or leases while a member loads them from a received snapshot. Raft continues meanwhile,
 * so the member answers heartbeats, votes and appends entries.
 */
import type { Input } from "../input.ts";
import type { PeerMessage } from "../peer/message.ts";

const raftInputs: ReadonlySet<Input["type"]> = new Set(["tick", "peerLink", "writeDone", "backendSynced"]);
const stateQueries: ReadonlySet<PeerMessage["type"]> = new Set([
  "leaseRenew",
  "leaseRenewReply",
  "leaseQuery",
  "leaseQueryReply",
  "hashQuery",
  "hashReply",
]);

export class HeldInputs {
  #inputs: Input[] = [];

  get count(): number {
    return this.#inputs.length;
  }

  /** Returns false if the input need not wait. */
  hold(input: Input): boolean {
    if (input.type === "streamClosed" || input.type === "clientGone") {
      // Takes effect at once. Otherwise, the member would first resume the calls of a client that has left.
      this.#inputs = this.#inputs.filter((held) => !isEndedBy(held, input));
      return false;
    }
    const mustWait = input.type === "peerMessage" ? stateQueries.has(input.message.type) : !raftInputs.has(input.type);
    if (mustWait) this.#inputs.push(input);
    return mustWait;
  }

  /** Returns the inputs in the order of their arrival, as if they arrived now. */
  release(nowMs: number): readonly Input[] {
    const inputs = this.#inputs.map((input) => ({ ...input, nowMs }));
    this.#inputs = [];
    return inputs;
  }
}

type Departure = Extract<Input, { readonly type: "streamClosed" | "clientGone" }>;

const isEndedBy = (held: Input, departure: Departure): boolean =>
  departure.type === "streamClosed"
    ? "streamId" in held && held.streamId === departure.streamId
    : "requestId" in held && held.requestId === departure.requestId;
