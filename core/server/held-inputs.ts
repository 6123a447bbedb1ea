/*
 * Holds the inputs that need keys or leases while a member loads them from a received snapshot. Raft continues meanwhile,
 * so the member answers heartbeats, votes and appends entries.
 */
import type { Input } from "../input.ts";
import type { PeerMessage } from "../peer/message.ts";
import { withFields } from "../with-fields.ts";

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
    if (input.type === "streamClosed") {
      // Its client expects no further replies, so the inputs that still wait for this stream must not cause one.
      this.#inputs = this.#inputs.filter((held) => !("streamId" in held && held.streamId === input.streamId));
      return false;
    }
    const mustWait = input.type === "peerMessage" ? stateQueries.has(input.message.type) : !raftInputs.has(input.type);
    if (mustWait) this.#inputs.push(input);
    return mustWait;
  }

  /** Returns the inputs in the order of their arrival, as if they arrived now. */
  release(nowMs: number): readonly Input[] {
    const inputs = this.#inputs.map((input) => withFields(input, { nowMs }));
    this.#inputs = [];
    return inputs;
  }
}
