/*
 * The cluster of a store without etcd's API. It answers the drill's questions with the functions of the store's file.
 */
import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import { memberIdOf } from "../../../../core/index.ts";
import { unreported } from "../../../../scenarios/history/operations.ts";
import type { FinalReads } from "../../../../scenarios/session/final.ts";
import type { PlanClient } from "../../../client/with-callbacks.ts";
import { ClusterError, OptionError } from "../../../cluster/cluster-error.ts";
import { lastLogLines } from "../../../cluster/process/crash-reason.ts";
import { Cluster, type KnownMembers, type MemberStatus } from "../../members/cluster.ts";
import type { ClusterOptions } from "../../members/cluster-options.ts";
import type { HostResult } from "./host/host.ts";
import type { StoreFacts } from "./host/load.ts";
import type { StoreNodes } from "./store.ts";
import { storeClient } from "./store-client.ts";
import { loadMs, onThisMachine, type StoreFile, StoreProcess } from "./store-process.ts";

/** A store file that has passed its validation. */
export interface LoadedStore extends StoreFacts {
  readonly file: StoreFile;
}

export const startMsOf = ({ startMs = 8_000 }: StoreFacts): number => startMs;

export function finalReadsOf({ has, promises }: StoreFacts): FinalReads {
  if (!has.includes("read")) return { keyByKey: "none" };
  if (promises.includes("linearizable-reads")) return { keyByKey: "linearizable" };
  return { keyByKey: promises.includes("durable") ? "catching-up" : "stale" };
}

/** No plan uses this key. */
const probeKey = "probe";
const retryMs = 100;
const attemptMs = 2_000;

/** One condition of readiness. It must hold at one of its nodes. */
interface Condition {
  readonly nodes: readonly number[];
  readonly test: (node: number, timeoutMs: number) => Promise<HostResult>;
  /** The problem if the test returns false. Absent: every answer will do. */
  readonly ifFalse?: string;
}

export class StoreCluster extends Cluster {
  readonly host: StoreProcess;
  /** The store's keys that a call may have created. */
  readonly usedKeys = new Set<string>();
  readonly #store: LoadedStore;
  readonly #nodes: StoreNodes;
  readonly #signal: AbortSignal;
  readonly #clients: readonly PlanClient[];
  readonly #prefix: string;
  /** The nodes that claim to lead, the newest claim last. A deposed leader may not know its successor yet. */
  readonly #claims = new Set<number>();

  /**
   * Starts the process of the file. Call `load` next, and `close` also after an error.
   *
   * @param place.prefix begins each key
   */
  constructor(
    store: LoadedStore,
    place: { readonly members: KnownMembers; readonly nodes: StoreNodes; readonly prefix?: string },
    options: ClusterOptions,
  ) {
    super(place.members, { clients: [] }, options);
    this.#store = store;
    this.#nodes = place.nodes;
    this.#prefix = place.prefix ?? "";
    this.#signal = options.signal;
    this.host = new StoreProcess(store.file, options.logFileOf("client"));
    this.#clients = place.nodes.map((_, node) => storeClient(this.host, node, this.#keyOf));
  }

  /** @throws OptionError */
  async load(): Promise<void> {
    await this.host.load();
    await this.host.require(loadMs, "place", this.#nodes);
  }

  readonly #keyOf = (key: string): string => {
    this.usedKeys.add(this.#prefix + key);
    return this.#prefix + key;
  };

  override clientsOf(): readonly PlanClient[] {
    return this.#clients;
  }

  /** Each run has new nodes, or keys of its own. */
  override async emptyStoreRevision(): Promise<number> {
    return unreported;
  }

  /** A store has no alarms. */
  override disarm(): void {}

  override async serves(node: number, timeoutMs: number): Promise<boolean> {
    const { host } = this;
    const asked = this.#store.has.includes("read")
      ? host.ask(timeoutMs, "read", node, this.#keyOf(probeKey))
      : host.ask(timeoutMs, "connect", node);
    return "value" in (await asked);
  }

  /** Whether the node leads; undefined if it does not answer. */
  async leads(node: number, timeoutMs: number): Promise<boolean | undefined> {
    if (!this.#store.has.includes("isLeader"))
      return (await this.serves(node, timeoutMs)) ? this.names.length === 1 : undefined;
    const result = await this.host.ask(timeoutMs, "isLeader", node);
    return "value" in result ? result.value : undefined;
  }

  override async status(node: number, timeoutMs: number): Promise<MemberStatus | undefined> {
    const state = this.stateOf(this.names[node] ?? "");
    // A client may turn to other nodes, so only the port shows that a killed server still runs.
    const isAlive = state === "down" && (await this.#listens(node, timeoutMs));
    const leads = state === "running" ? await this.leads(node, timeoutMs) : isAlive ? false : undefined;
    if (leads === true) this.#claims.add(node);
    else this.#claims.delete(node);
    const memberId = memberIdOf(BigInt(node + 1));
    return leads === undefined
      ? undefined
      : { memberId, leaderId: leads ? memberId : undefined, term: 0, revision: unreported };
  }

  override async leader(): Promise<string | undefined> {
    if (this.names.length === 1) return this.names[0];
    await Promise.all(this.names.map((_, node) => this.status(node, 1_000)));
    return this.names[[...this.#claims].at(-1) ?? -1];
  }

  /** Waits until the nodes are set up and ready, and each call has worked. @throws OptionError for a mistake in the file */
  override untilReady(check?: () => void) {
    return this.untilServing(() => {
      if (this.#signal.aborted) throw new ClusterError("interrupted before the cluster was ready");
      check?.();
    });
  }

  /** As `untilReady`, but it goes on after Ctrl-C. */
  async untilServing(check?: () => void) {
    const beganMs = performance.now();
    for (const { nodes, test, ifFalse } of this.#conditions()) {
      for (let attempt = 0; ; attempt++, await pause(retryMs)) {
        const node = nodes[attempt % nodes.length] ?? 0;
        const name = this.names[node] ?? "";
        const result = await test(node, onThisMachine(attemptMs));
        check?.();
        if ("value" in result && (result.value !== false || ifFalse === undefined)) break;
        const reason = "error" in result ? this.host.textOf(result.error) : `${this.#store.file.name}: ${ifFalse}`;
        if (this.host.end !== undefined || ("error" in result && result.error.isMistake)) {
          throw new OptionError(
            `${reason}\nthe call went to ${name}${this.logFileOf ? `;${lastLogLines(this.logFileOf(name)).replace("\n", " ")}` : ""}`,
          );
        }
        const waitedMs = Math.round(performance.now() - beganMs);
        if (waitedMs <= onThisMachine(startMsOf(this.#store))) continue;
        return {
          silent: [name],
          problem: `${reason}\n${name} is not ready after ${waitedMs} ms; correct the file, or raise its startMs`,
        };
      }
    }
    return undefined;
  }

  #conditions(): Condition[] {
    const { host } = this;
    const all = [...this.names.keys()];
    const key = this.#keyOf(probeKey);
    const atEach = (condition: Omit<Condition, "nodes">): Condition[] =>
      all.map((node) => ({ ...condition, nodes: [node] }));
    const atOne = (test: Condition["test"]): Condition => ({ nodes: all, test });
    const write = (value: string) => atOne((node, ms) => host.ask(ms, "write", node, key, value));
    const compareAndSet = (expected: string | undefined, value: string) =>
      atOne((node, ms) => host.ask(ms, "compareAndSet", node, key, expected, value));
    const written = this.#store.has.includes("write") ? "2" : "3";
    const ifHas = (name: StoreFacts["has"][number], conditions: Condition | Condition[]) =>
      this.#store.has.includes(name) ? [conditions].flat() : [];
    return [
      ...atEach({ test: (node, ms) => host.ask(ms, "connect", node) }),
      // It may take long, and an abandoned attempt would go on beside the next one.
      ...ifHas("setUp", { nodes: [0], test: (node) => host.ask(onThisMachine(startMsOf(this.#store)), "setUp", node) }),
      ...ifHas(
        "isReady",
        atEach({ test: (node, ms) => host.ask(ms, "isReady", node), ifFalse: "isReady returns false" }),
      ),
      ...ifHas("read", atEach({ test: (node, ms) => host.ask(ms, "read", node, key) })),
      // Each call must also work with a key that exists. In a run its errors are unknown outcomes, which break no check.
      ...ifHas("write", [write("1"), write("2")]),
      ...ifHas("compareAndSet", [compareAndSet(undefined, "3"), compareAndSet(written, "4")]),
      ...ifHas(
        "read",
        atOne((node, ms) => host.ask(ms, "read", node, key)),
      ),
      ...ifHas("isLeader", {
        nodes: all,
        test: (node, ms) => host.ask(ms, "isLeader", node),
        ifFalse: "isLeader returns false for each node",
      }),
    ];
  }

  async #listens(node: number, timeoutMs: number): Promise<boolean> {
    const { host, ports } = this.#nodes[node] ?? this.#nodes[0];
    const socket = connect({ host, port: ports[this.#store.ports[0]] ?? 0 });
    const isOpen = await once(socket, "connect", { signal: AbortSignal.timeout(timeoutMs) }).then(
      () => true,
      () => false,
    );
    socket.destroy();
    return isOpen;
  }

  override async close(): Promise<void> {
    await super.close();
    await this.host.close();
  }
}
