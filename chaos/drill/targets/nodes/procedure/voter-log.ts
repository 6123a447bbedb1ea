/*
 * Records who the voters are during a procedure. A silent node of the file says nothing about the quorum after its removal,
 * and a new voter belongs to the quorum before it starts.
 */
import type { MemberRecord } from "../../../../../core/index.ts";
import { hasWaited } from "../../../load/timers.ts";
import { type AddressLog, nodeOf } from "../cluster-state/addresses.ts";
import type { ClusterTests } from "../cluster-state/cluster-tests.ts";
import { votersOf } from "../cluster-state/survey.ts";
import type { Node } from "../file/nodes-file.ts";
import type { NodeObserver } from "../observe/node-observer.ts";
import type { Voters } from "./quorum-losses.ts";

const askEveryMs = 500;

interface MemberList {
  /** The list is no older than this. */
  readonly atMs: number;
  readonly members: readonly MemberRecord[];
}

/** Begins to ask when it is created. Without `tests`, the nodes of the file are the voters throughout. */
export class VoterLog {
  readonly #first: Voters;
  /** In the order of time. */
  readonly #lists: MemberList[] = [];
  readonly #tests: ClusterTests | undefined;
  readonly #nodes: readonly Node[];
  readonly #observer: NodeObserver;
  readonly #closing = new AbortController();
  readonly #asking: readonly Promise<void>[];

  constructor(nodes: readonly Node[], observer: NodeObserver, tests: ClusterTests | undefined) {
    const names = nodes.map(({ name }) => name);
    this.#first = { atMs: performance.now(), count: nodes.length, nodes: names, possibleNodes: [], unstarted: [] };
    this.#tests = tests;
    this.#nodes = nodes;
    this.#observer = observer;
    // A paused node answers late, and must not delay the questions to the others.
    this.#asking = tests ? nodes.map((node) => this.#ask(node, tests, observer.slowness * askEveryMs)) : [];
  }

  /** In the order of time. */
  get samples(): Voters[] {
    return [this.#first, ...this.#lists.map((list) => sampleOf(list, this.#tests?.addresses))];
  }

  /** When a node of the file was last known as a voter. Infinite if one still is. */
  get leftMs(): number {
    const { samples } = this;
    const last = samples.findLast(({ nodes }) => nodes.length > 0);
    return last === undefined || last === samples.at(-1) ? Infinity : last.atMs;
  }

  /** Adds the list of the end, after `close`. */
  add(members: readonly MemberRecord[]): void {
    this.#lists.push({ atMs: performance.now(), members });
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all(this.#asking);
  }

  async #ask(node: Node, tests: ClusterTests, everyMs: number): Promise<void> {
    while (await hasWaited(everyMs, this.#closing.signal)) {
      if (!this.#runs(node)) continue;
      const atMs = performance.now();
      const members = await tests.membersAt(node);
      const isNewest = atMs > (this.#lists.at(-1)?.atMs ?? -Infinity);
      if (members === undefined || !isNewest || node !== this.#bestInformed()) continue;
      this.#lists.push({ atMs, members });
      tests.noteList(members);
    }
  }

  /** The running node that has served last. A node that is cut off from the others keeps an old list. */
  #bestInformed(): Node | undefined {
    const running = this.#nodes.filter((it) => this.#runs(it));
    const lastMs = Math.max(...running.map((it) => this.#servedMsOf(it)));
    return running.find((it) => this.#servedMsOf(it) === lastMs);
  }

  #runs(node: Node): boolean {
    return this.#observer.of(node).runs.outage === undefined;
  }

  /** Infinite while the node serves. */
  #servedMsOf(node: Node): number {
    return this.#observer.of(node).serves.outage?.fromMs ?? Infinity;
  }
}

/** Matches the voters of a list with the nodes of the file. An uncertain match goes to `possibleNodes`. */
export function sampleOf({ atMs, members }: MemberList, log: AddressLog | undefined): Voters {
  const voters = votersOf(members);
  const addresses = log?.at(atMs) ?? [];
  const nodes = [...new Set(voters.flatMap((voter) => nodeOf(addresses, voter) ?? []))];
  const possibleNodes = voters
    .flatMap(({ memberId }) => log?.nodeAround(atMs, memberId) ?? [])
    .filter((it) => !nodes.includes(it));
  const unstarted = voters.flatMap(({ name, memberId }) =>
    name === "" ? `the unstarted voter ${memberId.toString(16)}` : [],
  );
  return { atMs, count: voters.length, nodes, possibleNodes, unstarted };
}
