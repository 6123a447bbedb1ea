/*
 * The cluster of a store without etcd's API. It answers the drill's questions with the functions of the store's file.
 */
import { memberIdOf } from "../../../../core/index.ts";
import { messageOf } from "../../../../core/text.ts";
import { unreported } from "../../../../scenarios/history/operations.ts";
import { probeKey, probeReadOf, probesOf, type StoreFacts } from "../../../../scenarios/server/store/facts.ts";
import { storeOperations } from "../../../../scenarios/server/store/operations.ts";
import { attemptMs, type NotReady, untilReady } from "../../../../scenarios/server/store/readiness.ts";
import type { StoreNodes } from "../../../../scenarios/server/store/store.ts";
import type { StoreCall } from "../../../../scenarios/server/store/store-calls.ts";
import { storeClient } from "../../../../scenarios/server/store/store-client.ts";
import { findStuckCall, stuckCallText } from "../../../../scenarios/server/store/stuck-calls.ts";
import type { PlanClient } from "../../../client/with-callbacks.ts";
import { ClusterError, OptionError, RecurringError } from "../../../cluster/cluster-error.ts";
import { lastLogLines } from "../../../cluster/process/crash-reason.ts";
import { runsAt } from "../../faults/port-probe.ts";
import { Timers } from "../../load/timers.ts";
import { Cluster, type KnownMembers, type MemberStatus } from "../../members/cluster.ts";
import type { ClusterOptions } from "../../members/cluster-options.ts";
import { loadMs, onThisMachine, type StoreFile, StoreProcess } from "./store-process.ts";

/** A store file that has passed its validation. */
export interface LoadedStore extends StoreFacts {
  readonly file: StoreFile;
}

interface Place {
  readonly members: KnownMembers;
  readonly nodes: StoreNodes;
  /** Begins each key. */
  readonly prefix?: string;
  /** Runs when the nodes have started. Its argument throws if one of them has ended. */
  readonly beforeCalls?: ((check: () => void) => Promise<void>) | undefined;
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
  readonly #beforeCalls: Place["beforeCalls"];
  readonly #clientLog: string;
  readonly #timers = new Timers();
  /** The nodes that claim to lead, the newest claim last. A deposed leader may not know its successor yet. */
  readonly #claims = new Set<number>();

  /** Starts the process of the file. Call `load` next, and `close` also after an error. */
  constructor(store: LoadedStore, place: Place, options: ClusterOptions) {
    super(place.members, { clients: [] }, options);
    this.#store = store;
    this.#nodes = place.nodes;
    this.#prefix = place.prefix ?? "";
    for (const key of probesOf(store, this.#prefix + probeKey).keys) this.usedKeys.add(key);
    this.#signal = options.signal;
    this.#beforeCalls = place.beforeCalls;
    this.#clientLog = options.logFileOf("client");
    this.host = new StoreProcess(store.file, this.#clientLog);
    this.#clients = place.nodes.map((_, node) => (broken) => storeClient(this.#callOr(broken), node, this.#keyOf));
    const clock = { nowMs: () => performance.now(), later: this.#timers.later };
    this.operations = storeOperations(store, { names: this.names, call: this.host.call, ...clock });
    this.restartsAfterDiskError = store.needsRestartAfterDiskError;
  }

  /** After a failure of the file, `broken` gets that failure instead of each result. That ends the run. */
  #callOr(broken: (error: unknown) => void): StoreCall {
    const { host } = this;
    return (method, node, args, done) =>
      host.call(method, node, args, (result) => (host.failure === undefined ? done(result) : broken(host.failure)));
  }

  /** @throws OptionError */
  async load(): Promise<void> {
    await this.host.load(this.#nodes);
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

  override async serves(node: number, timeoutMs: number): Promise<boolean> {
    const { host } = this;
    const read = probeReadOf(this.#store, this.#prefix + probeKey);
    const asked = read ? host.ask(timeoutMs, read.method, node, ...read.args) : host.ask(timeoutMs, "connect", node);
    return "value" in (await asked);
  }

  override async allServe(timeoutMs = 300): Promise<boolean> {
    if (this.#store.readsAt !== "leader") return super.allServe(timeoutMs);
    const nodes = this.#runningNodes();
    const method = this.#store.has.includes("isLeader") ? "isLeader" : "connect";
    const [reads, answers] = await Promise.all([
      Promise.all(nodes.map((node) => this.serves(node, timeoutMs))),
      Promise.all(nodes.map((node) => this.host.ask(timeoutMs, method, node))),
    ]);
    return (nodes.length === 0 || reads.includes(true)) && answers.every((answer) => "value" in answer);
  }

  #runningNodes = (): number[] => this.names.flatMap((name, node) => (this.stateOf(name) === "running" ? [node] : []));

  /** Whether the node leads; undefined if it does not answer. */
  async leads(node: number, timeoutMs: number): Promise<boolean | undefined> {
    if (!this.#store.has.includes("isLeader"))
      return (await this.serves(node, timeoutMs)) ? this.names.length === 1 : undefined;
    const result = await this.host.ask(timeoutMs, "isLeader", node);
    return "value" in result ? result.value : undefined;
  }

  override async status(node: number, timeoutMs: number): Promise<MemberStatus | undefined> {
    const state = this.stateOf(this.names[node] ?? "");
    // A client may turn to other nodes, so only the port shows that a killed or paused server still runs.
    const isAlive = state !== "running" && (await runsAt(this.#clientAddressOf(node), state, timeoutMs));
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
  override async untilReady(check?: () => void) {
    const checkAll = (): void => {
      if (this.#signal.aborted) throw new ClusterError("interrupted before the cluster was ready");
      check?.();
    };
    await this.#beforeCalls?.(checkAll);
    const late = await this.untilServing(checkAll);
    if (late === undefined) {
      this.host.watch();
      return undefined;
    }
    if (this.host.failure === undefined) return { silent: [late.node], problem: late.problem };
    const log = this.logFileOf ? `;${lastLogLines(this.logFileOf(late.node)).replace("\n", " ")}` : "";
    throw new OptionError(`${late.problem}\nthe call went to ${late.node}${log}`);
  }

  /** As `untilReady`, but it goes on after Ctrl-C, and returns a failure of the file as its problem. */
  untilServing(check?: () => void): Promise<NotReady | undefined> {
    const { host, names } = this;
    const timers = new Timers();
    return new Promise<NotReady | undefined>((resolve, reject) => {
      const problem = (): string | undefined => {
        try {
          check?.();
          return host.failure?.message;
        } catch (error) {
          reject(error);
          return messageOf(error);
        }
      };
      const calls = { store: this.#store, file: host.file, names, call: host.call, key: this.#keyOf(probeKey) };
      const clock = { nowMs: () => performance.now(), later: timers.later, stretch: onThisMachine };
      untilReady({ ...calls, ...clock, problem, tell: (text) => process.stderr.write(`${text}\n`) }, resolve);
    }).finally(() => timers.close());
  }

  /** Returns the failure of the store's file during the run, if it had one. Call it while the nodes still run. */
  async failureOfFile(): Promise<ClusterError | undefined> {
    const { host: used } = this;
    if (used.failure !== undefined || this.#signal.aborted) return used.failure;
    let second: StoreProcess | undefined;
    const startSecond = async (): Promise<StoreCall> => {
      second = new StoreProcess(used.file, this.#clientLog);
      // A file that cannot run twice fails each call there, and so is not blamed.
      const { code, settings } = used.file;
      await second.ask(onThisMachine(loadMs), "load", { code, settings });
      await second.ask(onThisMachine(loadMs), "place", this.#nodes);
      return second.call;
    };
    const timers = new Timers();
    const calls = { store: this.#store, nodes: this.#runningNodes(), key: this.#keyOf(probeKey), used: used.call };
    const stuck = await new Promise<string | undefined>((resolve, reject) => {
      const fresh = (done: (call: StoreCall) => void) => void startSecond().then(done).catch(reject);
      findStuckCall({ ...calls, timeoutMs: onThisMachine(attemptMs), later: timers.later, fresh }, resolve);
    }).finally(() => {
      timers.close();
      return second?.close();
    });
    if (used.failure !== undefined || stuck === undefined) return used.failure;
    return new RecurringError(stuckCallText(used.file.name, stuck));
  }

  #clientAddressOf(node: number): { readonly host: string; readonly port: number } {
    const { host, ports } = this.#nodes[node] ?? this.#nodes[0];
    return { host, port: ports[this.#store.ports[0]] ?? 0 };
  }

  override async close(): Promise<void> {
    this.#timers.close();
    await super.close();
    await this.host.close();
  }
}
