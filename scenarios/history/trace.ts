/*
 * What only a simulator can see of a run: messages between members, writes to their disks, and their state. Reports draw
 * these events beside those of the history.
 */
import type { RoleEvent } from "./history.ts";

/** `send`, `receive` and `lose` concern messages between members; `request` and `reply` those of clients. */
export type TraceKind = "send" | "receive" | "lose" | "request" | "reply" | "state" | "disk" | "fault" | "note";

/** Something that the simulator saw and no client can, such as a message between members. */
export interface TraceEvent {
  readonly kind: TraceKind;
  /** The position in the run at which a replay finds the state after this event. Several events can share one. */
  readonly position: number;
  /** The member or client at which it happens. For a message: its sender. Empty: the whole cluster. */
  readonly lane: string;
  /** The receiver of a message, a request or a reply. */
  readonly to?: string;
  /** One line with all details. */
  readonly text: string;
  /** A few words for a diagram. Default: `text`. */
  readonly label?: string;
  /** The same in all events of one message between members. */
  readonly message?: number;
  /** For a reply: the `message` of its request. */
  readonly answers?: number;
  /** Of a message whose text leaves out some of its bytes. */
  readonly checksum?: number;
  /** A message of the nodes of a store file, with its whole text. It is routine until a report chooses it. */
  readonly isOfUser?: true;
  /** The run without faults lacks this message or log line. */
  readonly isExtra?: true;
  /** Present if the member's role or term has changed. */
  readonly belief?: Belief;
  /** The member's log or store in a few short phrases, if it has changed. */
  readonly summary?: readonly string[];
  /** The name of a fault or repair, as in a plan, and the members that it affects. */
  readonly fault?: { readonly name: string; readonly members: readonly string[] };
  /** Ticks, heartbeats and the like, which seldom explain anything. */
  readonly isRoutine?: true;
  /** `text` is a line of the member's own log, as it was written. */
  readonly isLog?: true;
  /** Only before the history, where `atMs` is 0: the time since the first node was started. */
  readonly sinceStartMs?: number;
  /** Only in a cluster: the time, and the number of history events before this event. */
  readonly atMs?: number;
  readonly historyLength?: number;
  /** Only in a small scope: the step of the plan, from 1. Absent before the first step and after the last. */
  readonly planStep?: number;
}

/** The role and term of a member in its own view. A term of 0 is unknown. */
export type Belief = Pick<RoleEvent, "role" | "term" | "isLogged">;

/** One member at one moment of a replay. Members are named as in the plan. */
export interface MemberSnapshot {
  readonly name: string;
  readonly role: RoleEvent["role"];
  /** Pairs such as ["term", "3"] and ["vote", "n1"]. Empty while the member is down. */
  readonly facts: readonly Fact[];
  /** The last entries of the log in memory. */
  readonly log: readonly EntrySnapshot[];
  /** Keys and their values, as text. Absent: the scope has no keys. */
  readonly keys?: readonly Fact[];
  /** What a power loss would certainly leave. */
  readonly durable: readonly Fact[];
}

/** One line in the description of a member's state. */
export type Fact = readonly [name: string, value: string];

export interface EntrySnapshot {
  readonly index: number;
  readonly term: number;
  readonly text: string;
  readonly progress: "appended" | "committed" | "applied";
}
