/*
 * The cluster of a store without etcd's API. Its file runs in a process of its own.
 */

import { setTimeout as pause } from "node:timers/promises";
import { memberIdOf } from "../../../core/index.ts";
import { unreported } from "../../../scenarios/history/operations.ts";
import type { AuditedServer } from "../../../scenarios/run/audited.ts";
import type { Server } from "../../../scenarios/run/server.ts";
import { excepts } from "../../../scenarios/targets/store/contract.ts";
import { probeKey, probesOf, problemOfVaried, type StoreFacts } from "../../../scenarios/targets/store/facts.ts";
import type { NotReady } from "../../../scenarios/targets/store/readiness.ts";
import type { StoreNodes } from "../../../scenarios/targets/store/store.ts";
import type { StoreCall } from "../../../scenarios/targets/store/store-calls.ts";
import { StoreServer } from "../../../scenarios/targets/store/store-server.ts";
import { stuckCallText } from "../../../scenarios/targets/store/stuck-calls.ts";
import { ClusterError, OptionError, RecurringError } from "../../cluster/cluster-error.ts";
import { lastLogLines } from "../../cluster/process/crash-reason.ts";
import { runsAt } from "../../drill/faults/port-probe.ts";
import { afterTimeLimit, orderlyEndMs } from "../../drill/load/timers.ts";
import { promiseOf, workOf } from "../../drill/load/work-promises.ts";
import { Cluster, type KnownMembers, type MemberStatus } from "../../drill/members/cluster.ts";
import type { ClusterOptions } from "../../drill/members/cluster-options.ts";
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

/** Time in which a node that fails when its clients go away has ended. */
const disconnectMs = 50;

export class StoreCluster extends Cluster {
  readonly host: StoreProcess;
  /** The store's keys that a call may have created. */
  readonly usedKeys = new Set<string>();
  readonly #store: LoadedStore;
  readonly #place: Place;
  readonly #signal: AbortSignal;
  readonly #server: StoreServer;
  readonly #clientLog: string;
  #broken: ((error: unknown) => void) | undefined;
  /** The nodes that claim to lead, the newest claim last. A deposed leader may not know its successor yet. */
  readonly #claims = new Set<number>();

  /** Starts the process of the file. Call `load` next, and `close` also after an error. */
  constructor(store: LoadedStore, place: Place, options: ClusterOptions) {
    super(place.members, { clients: [] }, options);
    this.#store = store;
    this.#place = place;
    const { prefix = "" } = place;
    for (const key of probesOf(store, prefix + probeKey).keys) this.usedKeys.add(key);
    this.#signal = options.signal;
    this.#clientLog = options.logFileOf("client");
    this.host = new StoreProcess(store.file, this.#clientLog);
    // `prepare` and `setUp` can take minutes. A run gives up first, so that no check sees the calls that fail here.
    afterTimeLimit({ signal: options.signal, closing: this.closing }, orderlyEndMs + 500, () => void this.host.close());
    this.#server = new StoreServer(store, {
      ...{ file: store.file, names: this.names, call: this.#call, random: options.random },
      ...{ nowMs: () => performance.now(), later: this.later, stretch: onThisMachine },
      isRunning: (node) => this.stateOf(this.names[node] ?? "") === "running",
      keyOf: (key) => {
        this.usedKeys.add(prefix + key);
        return prefix + key;
      },
    });
    this.operations = this.#server.operations;
    this.restartsAfterDiskError = excepts(store, "disk-recovery");
  }

  /** A failure of the file ends the run. */
  readonly #call: StoreCall = (method, node, args, done, late) => {
    const checked: typeof done = (result) => {
      if (this.host.failure !== undefined) this.#broken?.(this.host.failure);
      done(result);
    };
    return this.host.call(method, node, args, checked, late);
  };

  /** @throws OptionError */
  async load(): Promise<void> {
    const {
      file,
      withoutFailover: _failover,
      withoutDeletes: _deletes,
      keepsUtf8: _utf8,
      withoutUtf8: _ascii,
      itemBytesMax: _items,
      refusedValue: _value,
      writesAtEachNode: _nodes,
      ...usual
    } = this.#store;
    const problem = problemOfVaried(await this.host.load(this.#place.nodes), usual, file.planned);
    if (problem !== undefined) throw new OptionError(`${file.name}: ${problem}`);
  }

  override serverOf(broken: (error: unknown) => void): Server {
    this.#broken = broken;
    return this.#server;
  }

  /** Each run has new nodes, or keys of its own. */
  override async emptyStoreRevision(): Promise<number> {
    return unreported;
  }

  override allServe(timeoutMs?: number): Promise<boolean> {
    return promiseOf(this.#server.allServe(timeoutMs));
  }

  override async serves(node: number, timeoutMs: number): Promise<boolean> {
    if ((await promiseOf(this.#server.audited.whyNotReady(node))) !== undefined) return false;
    if (this.#store.readsAt !== "leader") return promiseOf(this.#server.serves(node, timeoutMs));
    return !this.#store.has.includes("isLeader") || (await this.leads(node, timeoutMs)) !== undefined;
  }

  /** What the store promises while a node is away. */
  get failover(): Pick<AuditedServer, "needsOnlyMajority" | "failoverMs"> {
    return this.#server.audited;
  }

  /** Whether the node leads; undefined if it does not answer. */
  leads(node: number, timeoutMs: number): Promise<boolean | undefined> {
    return promiseOf(this.#server.leads(node, timeoutMs));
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

  override async leader(timeoutMs = 1_000): Promise<string | undefined> {
    if (this.names.length === 1) return this.names[0];
    await Promise.all(this.names.map((_, node) => this.status(node, timeoutMs)));
    return this.names[[...this.#claims].at(-1) ?? -1];
  }

  /** Waits until the nodes are set up and ready, and each call has worked. @throws OptionError for a mistake in the file */
  override async untilReady(check?: () => void) {
    const checkAll = (): void => {
      if (this.#signal.aborted) throw new ClusterError("interrupted before the cluster was ready");
      check?.();
    };
    await this.#place.beforeCalls?.(checkAll);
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
    const problem = (): string | undefined => {
      check?.();
      return this.host.failure?.message;
    };
    return promiseOf(this.#server.untilReady({ problem, tell: (text) => process.stderr.write(`${text}\n`) }));
  }

  /** Returns the failure of the store's file during the run, if it had one. Call it while the nodes still run. */
  async failureOfFile(): Promise<ClusterError | undefined> {
    const { host: used } = this;
    if (used.failure !== undefined || this.#signal.aborted) return used.failure;
    let second: StoreProcess | undefined;
    const startSecond = async (): Promise<StoreCall> => {
      second = new StoreProcess(used.file, this.#clientLog);
      // A file that cannot run twice fails each call there, and so is not blamed.
      const { code, settings, planned } = used.file;
      await second.ask(onThisMachine(loadMs), "load", { code, settings, planned });
      await second.ask(onThisMachine(loadMs), "place", this.#place.nodes);
      return second.call;
    };
    const stuck = await promiseOf(this.#server.stuckCall(workOf(startSecond))).finally(() => second?.close());
    if (used.failure !== undefined || stuck === undefined) return used.failure;
    return new RecurringError(stuckCallText(used.file.name, stuck));
  }

  #clientAddressOf(node: number): { readonly host: string; readonly port: number } {
    const { host, ports } = this.#place.nodes[node] ?? this.#place.nodes[0];
    return { host, port: ports[this.#store.ports[0]] ?? 0 };
  }

  override async close(): Promise<void> {
    await super.close();
    await this.host.close();
    if (this.#broken !== undefined) await pause(disconnectMs);
  }
}
