/*
 * Follows which nodes of a store believe that they lead, by asking its file's `isLeader`.
 */
import { all, type Work } from "../../../scenarios/run/work.ts";
import type { GuestNode } from "../../world/node.ts";

export class Roles {
  readonly #nodes: readonly GuestNode[];
  readonly #leads: (position: number, timeoutMs: number) => Work<boolean | undefined>;
  /** The last answer of each process. */
  readonly #answers = new WeakMap<object, boolean>();

  /** @param leads returns undefined if the node does not answer */
  constructor(nodes: readonly GuestNode[], leads: (position: number, timeoutMs: number) => Work<boolean | undefined>) {
    this.#nodes = nodes;
    this.#leads = leads;
  }

  /** Asks each node that runs. A node that does not answer keeps its last role. */
  *learn(timeoutMs: number): Work {
    yield* all(this.#nodes.flatMap(({ isRunning }, position) => (isRunning ? [this.ask(position, timeoutMs)] : [])));
  }

  /** Returns whether that node leads, or undefined if it does not answer. */
  *ask(position: number, timeoutMs: number): Work<boolean | undefined> {
    const node = this.#nodes[position];
    const process = node?.process;
    const leads = yield* this.#leads(position, timeoutMs);
    if (leads !== undefined && node?.isRunning && node.process === process) this.note(node, leads);
    return leads;
  }

  /** Returns whether the role has changed. @param isExact the role has begun just now */
  note(node: GuestNode, leads: boolean, isExact = false): boolean {
    if (node.process === undefined || this.#answers.get(node.process) === leads) return false;
    this.#answers.set(node.process, leads);
    node.believe({ role: leads ? "leader" : "follower", term: 0, ...(isExact && { isLogged: true }) });
    // A store tells no terms, and a deposed leader may not know its successor yet. So faults hit the newest claim.
    if (leads)
      for (const other of this.#nodes) if (other !== node && other.belief?.role === "leader") other.belief = undefined;
    return true;
  }
}
