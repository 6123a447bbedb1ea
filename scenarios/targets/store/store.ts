/*
 * What a store file imports from "faultline": the description of a store that lacks etcd's API
 * (docs/store-files.md).
 */

import type { StatedBudgets } from "../../plan/budget-limits.ts";
import type { DamageKind, PromisedFault } from "../../plan/faults/fault-fields.ts";
import type { Invariant } from "../../run/invariants/observed.ts";
import type { WorkloadFile, WorkloadPromise } from "../../workloads/index.ts";
import type { Awaitable } from "../../workloads/workload.ts";
import type { Core, CoreClient, fieldsOfProcesses } from "./core.ts";

/** One node of the store. Its addresses are the same for clients and for other nodes. */
export interface StoreNode<Port extends string = string> {
  /** n1, n2, … */
  readonly name: string;
  /** 1, 2, … */
  readonly id: number;
  /** Its key in `nodes`. Absent: `nodes` is a number. */
  readonly group?: string;
  /** The only address on which the node may listen. */
  readonly host: string;
  readonly ports: { readonly [Name in Port]: number };
  /** For all files of the node. It is empty when a run begins, and disk faults act on it. */
  readonly directory: string;
}

/** All nodes of a run, in the order of their ids. */
export type StoreNodes<Port extends string = string> = readonly [StoreNode<Port>, ...StoreNode<Port>[]];

export type StoreFault = PromisedFault;

/** A program and its arguments. No shell reads them. */
export type StoreCommand = readonly (string | number)[];

/** It has the type of a method, so that each `Store` is also a `Store<string, unknown>`. */
type Operation<Port extends string, Client> = {
  run(client: Client, node: StoreNode<Port>, nodes: StoreNodes<Port>): Awaitable<unknown>;
}["run"];

/** What a correct store may need. The simulator measures `startMs` and `callMs` if their defaults are too short. */
export interface StoreLimits extends StatedBudgets {
  /** Time limit for a new cluster to become ready on an idle machine; default: 8,000. A restart gets it on top of 20 s. */
  readonly startMs?: number | undefined;
  /** How long a call may take without faults. Default: 2,000. */
  readonly callMs?: number | undefined;
  /** How long a node may take to stop after SIGTERM or an error of its disk. With it, the fault `shutDown` is checked. */
  readonly stopMs?: number | undefined;
  /** How long a node may take to replace a connection that has gone silent. With it, runs have the fault `silenceConnections`. */
  readonly silenceMs?: number | undefined;
  /** The size of the largest value that the store takes, also as an item of a list. At least 32. Default: 1,024. */
  readonly valueBytesMax?: number | undefined;
  /** How far each pool or cache of a node may grow before it counts as a leak. Defaults: 1,024, 1,024 and 64. */
  readonly goroutines?: number | undefined;
  readonly descriptors?: number | undefined;
  readonly memoryMb?: number | undefined;
}

/** A store, and how to call it. `Client` is whatever `connect` returns; each client has one call at a time. */
export interface Store<Port extends string = string, Client = unknown, State = unknown>
  extends WorkloadFile<Client, State, StoreNode<Port>, StoreNodes<Port>> {
  /** The number of nodes in each run, or the numbers of several groups, such as `{ storage: 3, proxy: 1 }`. */
  readonly nodes: number | { readonly [group: string]: number };
  /** The groups whose nodes get `setUp`, the reads and the writes. Default: all. */
  readonly clientsAt?: readonly string[];
  /** A name for each port of a node. Clients use the first. */
  readonly ports: readonly [Port, ...Port[]];
  /** The guarantees that the drill checks. It always checks progress after healing, and that nodes stay up. */
  readonly promises: readonly (WorkloadPromise | "durable" | "causal-convergence" | "raft")[];
  /**
   * Each gets the states that the nodes give to `globalThis.faultline?.observe`, after each callback of a node. The
   * simulator evaluates the file once for each run, so a variable of the file can remember earlier states.
   */
  readonly invariants?: { readonly [name: string]: Invariant };
  /**
   * "leader": only one node at a time answers reads. "forwarded": each node answers them, but always with the leader's
   * data. Default: each node must answer them, and each key is read at each node in the end.
   */
  readonly readsAt?: "each" | "leader" | "forwarded";
  /**
   * The checks and faults that do not apply, each with its reason, such as `{ powerLoss: "it is a cache" }`. Use the names
   * that reports print. Each run lists them as not tested.
   */
  readonly except?: { readonly [checkOrFault: string]: string | undefined };
  readonly limits?: StoreLimits;
  /** "posix": a new name survives a power loss only after a sync of its directory. Default: "ext4", where most syncs do. */
  readonly fileSystem?: "posix" | "ext4";
  /** The damage to the files of a minority of the nodes that loses no data. A damaged node may refuse to run. */
  readonly survivesDamage?: readonly DamageKind[];
  /** About how long the store needs to replace a failed node. Faults and time limits grow with it. Default: 1,000. */
  readonly failoverMs?: number;
  /** A command that prints the server's version, for reports. */
  readonly version?: StoreCommand;
  /** The shell command that installs the server. The drill prints it if the server is missing. */
  readonly install?: string;
  /** Files that belong to the log of a node, relative to its directory. `*` stands for any part of a name: "logs/*.log". */
  readonly logs?: readonly string[];
  /**
   * The Go package of each program that `start` names: a folder relative to this file, such as "./cmd/kv", or a package
   * with its version, such as "example.com/kv/cmd/kv@v1.2.0". The simulator and the drill compile it.
   */
  readonly go?: { readonly [command: string]: string };
  /**
   * Faultline compiles the module of each command `["node", FILE, …]`. The simulator runs it in its own process, where a
   * debugger reaches it. If a node needs a real process, all nodes run as native guests instead.
   */
  readonly inProcess?: boolean;
  /** See {@link CoreStore}. */
  readonly core?: Core;
  /**
   * With `inProcess`: the paths, packages, addons and programs that your real machines lack too. Their absence then
   * excuses no failure. A folder stands for all files in it.
   */
  readonly absent?: readonly string[];
  /** Words of the errors that are harmless. An error with one of these texts is no doubt. It can still be a violation. */
  readonly allowErrors?: readonly string[];

  /** Fills the node's directory before its first start. These files count as synced. */
  prepare?(node: StoreNode<Port>, nodes: StoreNodes<Port>): Awaitable<unknown>;
  /**
   * Returns commands such as `initdb`, which run one after the other between `prepare` and the first start. They reach no
   * other node. Their files count as synced.
   */
  initialize?(
    node: StoreNode<Port>,
    nodes: StoreNodes<Port>,
  ): Awaitable<StoreCommand | readonly StoreCommand[] | undefined>;
  /**
   * Returns the command that runs the node in the foreground, or one for each of its processes. Only a file for your own
   * nodes may lack it.
   */
  start?(node: StoreNode<Port>, nodes: StoreNodes<Port>): Awaitable<StoreCommand | readonly StoreCommand[]>;
  /** Returns a client of this node. It may repeat a write only if the server recognizes the repetition. After an error, the drill closes it. */
  connect(node: StoreNode<Port>, nodes: StoreNodes<Port>): Awaitable<Client>;
  close?(client: Client): Awaitable<unknown>;
  /** Runs with a client of the first node that serves clients when all nodes have started, for example to create a table. Repeated until it succeeds. */
  setUp?(client: Client, nodes: StoreNodes<Port>): Awaitable<unknown>;
  /** Whether the node has joined its cluster. The drill also waits until each call has worked once. */
  isReady?(client: Client, node: StoreNode<Port>, nodes: StoreNodes<Port>): Awaitable<boolean>;
  /** Whether this very node believes that it leads. Absent: faults of the leader hit any node. */
  isLeader?(client: Client, node: StoreNode<Port>): Awaitable<boolean>;

  /** What an operator does to a node, such as a snapshot or a change of members. A search mixes them with faults. */
  readonly operations?: { readonly [name: string]: Operation<Port, Client> };
  /** Undoes what operations have left at this node, such as its removal. Repeated after the healing until it succeeds. */
  restore?(client: Client, node: StoreNode<Port>, nodes: StoreNodes<Port>): Awaitable<unknown>;
  /** Whether a call with this error certainly had no effect. Every other error is an unknown outcome. */
  isNotDone?(error: Error & { readonly code?: unknown }): boolean;
}

/** A store whose nodes are a core: a protocol without I/O, which gets single messages and a small disk. */
export interface CoreStore<Node = unknown, Message = unknown, Request = unknown, Answer = unknown, State = unknown>
  extends Omit<Store<string, CoreClient<Request, Answer>, State>, "core" | (typeof fieldsOfProcesses)[number]> {
  readonly core: Core<Node, Message, Request, Answer>;
}

/** Gives the description of a store its types. Make it the default export of the file. */
export const store = <const Port extends string, Client, State = unknown>(
  description: Store<Port, Client, State>,
): Store<Port, Client, State> => description;

/** As `store`, for a file with a core. An overload would worsen the compiler's errors for all other files. */
export const coreStore = <Node, Message, Request, Answer, State = unknown>(
  description: CoreStore<Node, Message, Request, Answer, State>,
): CoreStore<Node, Message, Request, Answer, State> => description;
