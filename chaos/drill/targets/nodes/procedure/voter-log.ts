/*
 * Records who the voters are during a procedure. A silent node of the file says nothing about the quorum after its removal,
 * and a new voter belongs to the quorum before it starts.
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
  readonly #nodes: readonly Node[];
  readonly #observer: NodeObserver;
  readonly #closing = new AbortController();
  readonly #asking: Promise<void> | undefined;

  constructor(nodes: readonly Node[], observer: NodeObserver, tests: ClusterTests | undefined) {
    const names = nodes.map(({ name }) => name);
    this.samples = [{ atMs: performance.now(), count: nodes.length, nodes: names, unstarted: [] }];
    this.#tests = tests;
    this.#nodes = nodes;
    this.#observer = observer;
    this.#asking = tests && this.#ask(tests, observer.slowness * askEveryMs);
  }

  /** When a node of the file was last known as a voter. Infinite if one still is. */
  get leftMs(): number {
    const last = this.samples.findLast(({ nodes }) => nodes.length > 0);
    return last === undefined || last === this.samples.at(-1) ? Infinity : last.atMs;
  }

  /** @param atMs the list is no older than this */
  add(members: readonly MemberRecord[], atMs = performance.now()): void {
    const voters = votersOf(members);
    const nodes = voters.flatMap((voter) => nodeOf(this.#tests?.start ?? [], voter)?.name ?? []);
    // A node that serves is a voter, even if it advertises another address than at the start.
    const serving = this.#nodes.flatMap((it) => (this.#servedMsOf(it) === Infinity ? it.name : []));
    const unstarted = voters.flatMap(({ name, memberId }) =>
      name === "" ? `the unstarted voter ${memberId.toString(16)}` : [],
    );
    this.samples.push({ atMs, count: voters.length, nodes: [...new Set([...nodes, ...serving])], unstarted });
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#asking;
  }

  async #ask(tests: ClusterTests, everyMs: number): Promise<void> {
    while (await hasWaited(everyMs, this.#closing.signal)) {
      const [node, askedMs] = [this.#bestInformed(), performance.now()];
      const members = node && (await tests.membersAt(node.endpoint));
      if (members !== undefined) this.add(members, askedMs);
    }
  }

  /** The running node that has served last. A node that is cut off from the others keeps an old list. */
  #bestInformed(): Node | undefined {
    const running = this.#nodes.filter((it) => this.#observer.of(it).runs.outage === undefined);
    const lastMs = Math.max(...running.map((it) => this.#servedMsOf(it)));
    return running.find((it) => this.#servedMsOf(it) === lastMs);
  }

  /** Infinite while the node serves. */
  #servedMsOf(node: Node): number {
    return this.#observer.of(node).serves.outage?.fromMs ?? Infinity;
  }
}
