/*
 * Records who the voters are during a procedure, and where each of them can answer. A silent node of the file says nothing
 * about the quorum after its removal, and a new voter belongs to the quorum before it starts.
 */
import type { MemberRecord } from "../../../../core/index.ts";
import { hasWaited } from "../../../drill/load/timers.ts";
import { callableUrlsOf, nodeOf } from "../cluster-state/addresses.ts";
import type { ClusterTests } from "../cluster-state/cluster-tests.ts";
import { votersOf } from "../cluster-state/survey.ts";
import type { Node, NodesFile } from "../file/nodes-file.ts";
import type { NodeObserver } from "../observe/node-observer.ts";
import type { AbsenceLog } from "./absence-log.ts";
import type { Voter, Voters } from "./quorum-losses.ts";

const askEveryMs = 500;

interface Observers {
  readonly observer: NodeObserver;
  readonly tests: ClusterTests | undefined;
  readonly absences: AbsenceLog;
}

/** Begins to ask when it is created. Without `tests`, the nodes of the file are the voters throughout. */
export class VoterLog {
  /** In the order of time. */
  readonly samples: Voters[];
  readonly #file: NodesFile;
  readonly #observers: Observers;
  readonly #closing = new AbortController();
  readonly #asking: readonly Promise<void>[];

  constructor(file: NodesFile, observers: Observers) {
    const { observer, tests } = observers;
    const voters = file.nodes.map(({ name }) => ({ name, places: [name] }));
    this.samples = [{ atMs: performance.now(), voters }];
    this.#file = file;
    this.#observers = observers;
    // A paused node answers late, and must not delay the questions to the others.
    this.#asking = tests ? file.nodes.map((node) => this.#ask(node, tests, observer.slowness * askEveryMs)) : [];
  }

  /** When a node of the file was last known as a voter. Infinite if one still is. */
  get leftMs(): number {
    const isOfFile = ({ name }: Voter): boolean => this.#file.nodes.some((node) => node.name === name);
    const last = this.samples.findLast(({ voters }) => voters.some(isOfFile));
    return last === undefined || last === this.samples.at(-1) ? Infinity : last.atMs;
  }

  /** @param atMs the list is no older than this */
  add(members: readonly MemberRecord[], atMs = performance.now()): void {
    const { tests, absences } = this.#observers;
    const known = { file: this.#file, addresses: tests?.addresses ?? [], lastAddresses: tests?.lastAddresses ?? [] };
    this.samples.push({ atMs, voters: votersOf(members).map((it) => voterOf(it, known, absences.watch)) });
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
      const isNewest = atMs > (this.samples.at(-1)?.atMs ?? -Infinity);
      if (members === undefined || !isNewest || node !== this.#bestInformed()) continue;
      this.add(members, atMs);
      tests.noteList(members);
    }
  }

  /** The running node that has served last. A node that is cut off from the others keeps an old list. */
  #bestInformed(): Node | undefined {
    const running = this.#file.nodes.filter((it) => this.#runs(it));
    const lastMs = Math.max(...running.map((it) => this.#servedMsOf(it)));
    return running.find((it) => this.#servedMsOf(it) === lastMs);
  }

  #runs(node: Node): boolean {
    return this.#observers.observer.of(node).runs.outage === undefined;
  }

  /** Infinite while the node serves. */
  #servedMsOf(node: Node): number {
    return this.#observers.observer.of(node).serves.outage?.fromMs ?? Infinity;
  }
}

interface KnownNodes extends Pick<ClusterTests, "addresses" | "lastAddresses"> {
  readonly file: NodesFile;
}

/**
 * A voter can answer at the node that stands for its URL. With any other URL, it can answer there, or at the node at which it
 * has answered last.
 */
export function voterOf(
  member: MemberRecord,
  { file, addresses, lastAddresses }: KnownNodes,
  watch: AbsenceLog["watch"],
): Voter {
  const { name, memberId } = member;
  if (name === "") return { name: `the unstarted voter ${memberId.toString(16)}`, places: [] };
  const node = nodeOf(addresses, member);
  if (node !== undefined) return { name: node, places: [node] };
  const nodes = [...new Set(lastAddresses.flatMap((it) => (it.memberId === memberId ? it.node : [])))];
  return { name: nodes[0] ?? name, places: [...nodes, watch(memberId, callableUrlsOf(file, member))] };
}
