/*
 * What a node shows of its state, and what a store file says about it (docs/store-files.md#invariants). These types are public.
 */

/** The global `faultline` of a node with `inProcess`. It is undefined outside the simulator. */
export interface Faultline<State = unknown> {
  /** Faultline calls this function after each callback of the node. It may return undefined while the node has no state. */
  observe(stateOf: () => State | undefined): void;
}

/** The same value names a node in `id`, `vote` and `voters`. */
export type RaftId = string | number;

/** What a node shows for the promise `raft`. */
export interface RaftState {
  readonly id: RaftId;
  /** A pre-vote does not change it. */
  readonly term: number;
  /** The candidate for which the node has voted in this term. The field must be present, also without a vote. */
  readonly vote: RaftId | null | undefined;
  readonly isLeader: boolean;
  readonly commit: number;
  /** That of the snapshot, if the log is empty. */
  readonly lastIndex: number;
  /** Gets an index from 1 to `lastIndex`. Returns undefined, null, 0 or -1 if the entry is compacted. */
  termAt(index: number): number | null | undefined;
  readonly applied?: number | undefined;
  /** Of the state machine after the entry `applied`. Faultline reads it once for each `applied`, so it can be a getter. */
  readonly hash?: string | number | undefined;
  /** Those of the node's present configuration. Default: all nodes of the store file. */
  readonly voters?: Iterable<RaftId> | undefined;
  /** In a joint configuration: the voters of the old one. */
  readonly outgoingVoters?: Iterable<RaftId> | null | undefined;
  /** What a power loss would leave now. Default: the term, the vote and the log are durable after each callback. */
  readonly stored?: Pick<RaftState, "term" | "vote" | "lastIndex"> | undefined;
}

/** A node that is up and shows a state. */
export interface ObservedNode<State = unknown> {
  /** n1, n2, … */
  readonly name: string;
  readonly state: State;
  /** 1 until its first restart. */
  readonly starts: number;
  readonly isPaused: boolean;
  /** A fault of `survivesDamage` has hit its files in this run. */
  readonly isDamaged: boolean;
}

/**
 * Returns true if it holds. Otherwise it returns false, or a text that says what is wrong. It has the type of a method, so
 * that its parameter can name the type of the state.
 */
export type Invariant = { holds(nodes: readonly ObservedNode[]): boolean | string }["holds"];
