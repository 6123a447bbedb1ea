/*
 * Follows which nodes of a store believe that they lead, by asking its file's `isLeader`.
 */
import type { StoreCall } from "../../../../scenarios/server/store/store-calls.ts";
import type { GuestNode } from "../../world/node.ts";

export class Roles {
  readonly #nodes: readonly GuestNode[];
  readonly #call: StoreCall;
  /** The last answer of each process. */
  readonly #answers = new WeakMap<object, boolean>();

  /** @param call has a time limit */
  constructor(nodes: readonly GuestNode[], call: StoreCall) {
    this.#nodes = nodes;
    this.#call = call;
  }

  /** Asks each node that runs. A node that does not answer keeps its last role. */
  learn(done: () => void): void {
    const asked = this.#nodes.filter(({ isRunning }) => isRunning);
    let open = asked.length;
    if (open === 0) done();
    for (const node of asked) {
      const { process } = node;
      this.#call("isLeader", this.#nodes.indexOf(node), [], (result) => {
        if ("value" in result && node.process === process && node.isRunning) this.#note(node, result.value);
        if (--open === 0) done();
      });
    }
  }

  #note(node: GuestNode, leads: boolean): void {
    if (node.process === undefined || this.#answers.get(node.process) === leads) return;
    this.#answers.set(node.process, leads);
    node.believe({ role: leads ? "leader" : "follower", term: 0 });
    // A store tells no terms, and a deposed leader may not know its successor yet. So faults hit the newest claim.
    if (leads)
      for (const other of this.#nodes) if (other !== node && other.belief?.role === "leader") other.belief = undefined;
  }
}
