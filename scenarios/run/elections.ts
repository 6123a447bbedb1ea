/*
 * Sees the moment `leaderElected` of a server whose log Faultline does not understand. It asks each node for its role again
 * and again. These calls are costly, so it makes them only while an interrupt waits.
 */
import type { Later } from "../later.ts";
import { all, sleep, type Work } from "./work.ts";

/** What the watch needs of its run. */
export interface ElectionWorld {
  readonly names: readonly string[];
  readonly failoverMs: number;
  readonly later: Later;
  /** Returns undefined if the node does not answer. */
  readonly leads: (node: number) => Work<boolean | undefined>;
  readonly isAwaited: () => boolean;
  readonly onElected: (name: string) => void;
}

/** The pause between two questions to one node. */
export const electionPollMs = (failoverMs: number): number => Math.ceil(failoverMs / 16);

/** One for each run. */
export class ElectionWatch {
  readonly #world: ElectionWorld;
  readonly #followed = new Set<string>();

  constructor(world: ElectionWorld) {
    this.#world = world;
  }

  /** Polls the nodes until no interrupt waits. It skips the nodes that an earlier call still polls. */
  *follow(): Work {
    yield* all(this.#world.names.map((name, node) => this.#followNode(name, node)));
  }

  /** Only a change from false to true is an election. A paused leader gives no answer, and then answers true again. */
  *#followNode(name: string, node: number): Work {
    const { leads, isAwaited, onElected, later, failoverMs } = this.#world;
    if (this.#followed.has(name)) return;
    this.#followed.add(name);
    for (let last: boolean | undefined; isAwaited(); yield* sleep(later, electionPollMs(failoverMs))) {
      const answer = yield* leads(node);
      if (answer === true && last === false) onElected(name);
      last = answer ?? last;
    }
    this.#followed.delete(name);
  }
}
