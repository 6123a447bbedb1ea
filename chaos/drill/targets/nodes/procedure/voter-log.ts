/*
 * Records who the voters are during a procedure. A silent node of the file says nothing about the quorum after its removal.
 */
import type { MemberRecord } from "../../../../../core/index.ts";
import { hasWaited } from "../../../load/timers.ts";
import type { ClusterTests } from "../cluster-state/cluster-tests.ts";
import { nodeOf, votersOf } from "../cluster-state/survey.ts";
import type { Node } from "../file/nodes-file.ts";
import type { NodeObserver } from "../observe/node-observer.ts";
import type { Voters } from "./quorum-losses.ts";

const askEveryMs = 500;

/** Begins to ask when it is created. Without `tests`, the nodes of the file are the voters throughout. */
export class VoterLog {
  /** In the order of time. */
  readonly samples: Voters[];
  readonly #tests: ClusterTests | undefined;
  readonly #serving: () => Node[];
  readonly #closing = new AbortController();
  readonly #asking: Promise<void> | undefined;

  constructor(nodes: readonly Node[], observer: NodeObserver, tests: ClusterTests | undefined) {
    this.samples = [{ atMs: performance.now(), count: nodes.length, nodes: nodes.map(({ name }) => name) }];
    this.#tests = tests;
    this.#serving = () => nodes.filter((it) => observer.of(it).serves.outage === undefined);
    this.#asking = tests && this.#ask(tests, observer.slowness * askEveryMs);
  }

  /** When a node of the file was last known as a voter. Infinite if one still is. */
  get leftMs(): number {
    const last = this.samples.findLast(({ nodes }) => nodes.length > 0);
    return last === undefined || last === this.samples.at(-1) ? Infinity : last.atMs;
  }

  add(members: readonly MemberRecord[]): void {
    const voters = votersOf(members);
    const nodes = voters.flatMap((voter) => nodeOf(this.#tests?.start ?? [], voter)?.name ?? []);
    // A node that serves is a voter, even if it advertises another address than at the start.
    const serving = this.#serving().map(({ name }) => name);
    this.samples.push({ atMs: performance.now(), count: voters.length, nodes: [...new Set([...nodes, ...serving])] });
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#asking;
  }

  async #ask(tests: ClusterTests, everyMs: number): Promise<void> {
    while (await hasWaited(everyMs, this.#closing.signal)) {
      const [node] = this.#serving();
      const members = node && (await tests.membersAt(node.endpoint));
      if (members !== undefined) this.add(members);
    }
  }
}
