/*
 * A store file whose nodes are a core: a protocol without I/O (docs/cores.md).
 */
import type { CountedKind } from "../../plan/faults/kinds.ts";
import { aFunction, objectOf } from "../../shape.ts";

/** A list of records on the disk of one node. Each record is plain data, and is stored whole or not at all. */
export interface CoreFile<Entry = unknown> {
  /** Returns copies of all records, also of those that are not synced yet. */
  read(): Entry[];
  append(record: Entry): void;
  /** Replaces all records in one step. */
  replace(records: readonly Entry[]): void;
  /** Makes the earlier changes of this file durable, which takes time. A power loss keeps only some of the later ones. */
  sync(): PromiseLike<void>;
  sync(done: () => void): void;
  /** The same for a core that blocks. It takes no simulated time. */
  syncNow(): void;
}

/** All that a core has of the world, from one start until its next crash. */
export interface CoreHost<Message = unknown> {
  /** n1, n2, … */
  readonly name: string;
  /** 1, 2, … */
  readonly id: number;
  /** The ids of all nodes, and those of the others. */
  readonly ids: readonly number[];
  readonly peers: readonly number[];
  /** Sends a copy of plain data to the node with that id. */
  send(to: number, message: Message): void;
  /** @returns a function that cancels the timer */
  after(delayMs: number, callback: () => void): () => void;
  /** Monotonic milliseconds. They differ between nodes, can drift, and begin again after a power loss. */
  now(): number;
  /** From 0 to below 1. */
  random(): number;
  file<Entry = unknown>(name: string): CoreFile<Entry>;
}

/** Each copy of a request has the same values. A client has one request at a time, and numbers them from 1. */
export interface CoreCaller {
  readonly client: string;
  readonly sequence: number;
}

/** What the functions of the store file get as their client. */
export interface CoreClient<Request = unknown, Answer = unknown> {
  /** Sends the request to the client's node. It fails with the error that `request` of the core has thrown. */
  call(request: Request): PromiseLike<Answer>;
}

/** Connects a core with the simulator. An exception crashes the node, unless it is an ordinary error of `request`. */
export interface Core<Node = unknown, Message = unknown, Request = unknown, Answer = unknown> {
  /** Creates the node from its files, at the first start and after each crash. */
  start(host: CoreHost<Message>): Node | PromiseLike<Node>;
  receive(node: Node, message: Message, from: number): unknown;
  /** Returns the answer, or throws a refusal. */
  request(node: Node, request: Request, caller: CoreCaller): Answer | PromiseLike<Answer>;
  /** Whether this node believes that it leads. Absent: faults of the leader hit any node. */
  isLeader?(node: Node): boolean;
  /** Returns the node's state for `invariants` and the promise "raft", after each of its callbacks. */
  observe?(node: Node): unknown;
}

export const coreShape = objectOf(
  { start: aFunction, receive: aFunction, request: aFunction },
  { isLeader: aFunction, observe: aFunction },
);

/** The fields of a store file that are about processes, sockets or real files. */
export const fieldsOfProcesses = [
  ...(["ports", "start", "prepare", "initialize", "connect", "close", "isLeader", "inProcess", "absent"] as const),
  ...(["go", "logs", "version", "install", "fileSystem", "survivesDamage"] as const),
] as const;

/** Only cores get these kinds of faults. */
export const kindsOfMessages = ["lostMessage", "lateMessage", "repeatedMessage", "repeatedRequest"] as const;

/** A core has no connections and no threads, and its disk reports no errors. */
export const kindsOfCores: readonly CountedKind[] = [
  ...kindsOfMessages,
  ...(["kill", "powerLoss", "shutDown", "pause", "partition", "cutOneWay", "clogLinks", "slowLinks"] as const),
  ...(["slowDisk", "clockAhead", "clockBack", "clockDrift", "operation"] as const),
];
