/*
 * The history of a run: what clients observed, one JSON object a line. The order of the lines is the order of events
 * and serves as the clock of the history. A call is recorded before it is sent, its return after the reply was
 * received. Lines are written during the run, before any check.
 *
 * Keys and values are strings with one character for each byte. 64-bit ids are decimal strings.
 */

import type { Retention } from "../../core/index.ts";
import type { StoreAnswer, StoreRequest } from "../workloads/index.ts";
import type { HistoryKeyValue, KvOperation } from "../workloads/registers/calls.ts";
import type { Tested } from "./tested.ts";

/** The first event of a history: its format and the run that it comes from. */
export interface HistoryMeta {
  readonly type: "meta";
  readonly format: 1;
  /** 2: Faultline's members promise no progress notification before the start of a watch. Earlier releases sent some. */
  readonly promises?: 2;
  readonly scenario: string;
  readonly seed: number;
  readonly world: "sim" | "real";
  /** "faultline", "etcd" or a list of endpoints. */
  readonly target: string;
  /** Absent in old histories, and for Faultline's simulated member. */
  readonly tested?: Tested;
  readonly members: readonly string[];
  /** The group of each member, if a store file has several kinds of nodes. */
  readonly groups?: readonly string[];
  /** Revision of the store before the first operation; normally 1. */
  readonly startRevision: number;
  /** Only after reading a file whose times have no unit: its distinct times. Each `atMs` is a position in this list. */
  readonly ownTimes?: readonly number[];
}

export type {
  CompareOperation,
  DeleteRangeOperation,
  HistoryKeyValue,
  KvOperation,
  PutOperation,
  RangeOperation,
  TxnOperation,
} from "../workloads/registers/calls.ts";

/** Enables authentication, or changes users or roles. */
export type AuthOperation = { readonly op: "auth" } & (
  | { readonly change: "enable" }
  | { readonly change: "addUser" | "changePassword"; readonly user: string; readonly password: string }
  | { readonly change: "addRole"; readonly role: string }
  | { readonly change: "grantRole" | "revokeRole"; readonly user: string; readonly role: string }
  /** Replaces an earlier grant of exactly this range. */
  | {
      readonly change: "grantRange";
      readonly role: string;
      readonly right: "read" | "write" | "readWrite";
      readonly key: string;
      readonly rangeEnd?: string;
    }
  | { readonly change: "revokeRange"; readonly role: string; readonly key: string; readonly rangeEnd?: string }
);
/** What an operator can query. The replies are not checked. */
export const statusTopics = ["status", "members", "membersNow", "leases", "alarms", "auth", "users", "roles"] as const;
export type StatusTopic = (typeof statusTopics)[number];
/** Sends a password and receives a token. */
export interface LoginOperation {
  readonly op: "login";
  readonly user: string;
  readonly password: string;
}
/** Any request that a history records. */
export type Operation = EtcdOperation | StoreRequest;
/** A request of etcd's API. */
export type EtcdOperation =
  | KvOperation
  /** The reply comes only after the old revisions are removed from the backend. */
  | { readonly op: "compact"; readonly revision: number; readonly physical?: true }
  | { readonly op: "leaseGrant"; readonly lease: string; readonly ttlSeconds: number }
  | { readonly op: "leaseRevoke"; readonly lease: string }
  | { readonly op: "leaseKeepAlive"; readonly lease: string }
  | { readonly op: "leaseTimeToLive"; readonly lease: string; readonly keys?: boolean }
  | { readonly op: "hashKv"; readonly revision: number }
  | { readonly op: "look"; readonly at: StatusTopic }
  | AuthOperation
  | LoginOperation;

/** Whether an operation, a planned one or an answer reads or writes keys. */
export { isOfRegister as isKv } from "../workloads/registers/calls.ts";

/** Bodies of replies. Each inner reply of a transaction has the `revision` of its own header. */
export type OperationAnswer =
  | StoreAnswer
  | { readonly op: "range"; readonly kvs: readonly HistoryKeyValue[]; readonly count: number; readonly more: boolean }
  | { readonly op: "put"; readonly prevKv?: HistoryKeyValue }
  | { readonly op: "deleteRange"; readonly deleted: number; readonly prevKvs?: readonly HistoryKeyValue[] }
  | {
      readonly op: "txn";
      readonly succeeded: boolean;
      /** Of a store's compare-and-set: it wrote nothing, and may have compared an old value. */
      readonly isStale?: true;
      readonly responses: readonly (OperationAnswer & { readonly revision: number })[];
    }
  | { readonly op: "compact" }
  | { readonly op: "leaseGrant"; readonly lease: string; readonly ttlSeconds: number }
  | { readonly op: "leaseRevoke" }
  /** 0: the lease is unknown or has expired. */
  | { readonly op: "leaseKeepAlive"; readonly ttlSeconds: number }
  /** −1: the lease is unknown. */
  | {
      readonly op: "leaseTimeToLive";
      readonly ttlSeconds: number;
      readonly grantedTtlSeconds: number;
      readonly keys?: readonly string[];
    }
  | { readonly op: "hashKv"; readonly hash: number; readonly compactRevision: number; readonly hashRevision: number }
  | { readonly op: "look" }
  | { readonly op: "auth" }
  | { readonly op: "login"; readonly token: string };

/**
 * `id` is unique in the history. A client number has at most one call in flight. After an unknown outcome it is not
 * used again.
 */
export interface CallEvent {
  readonly type: "call";
  readonly id: number;
  readonly client: number;
  readonly atMs: number;
  /** The member that the call was sent to. */
  readonly member: string;
  readonly operation: Operation;
  /** The user who sends the call. Absent: none. */
  readonly user?: string;
  /** Id of the login that returned the token of this call. Absent: the client authenticated with a certificate. */
  readonly login?: number;
  /** The name of the client in a program under test. One such client uses several client numbers. */
  readonly caller?: string;
}
/** The end of a call: answered, refused without an effect, or with an unknown outcome. */
export type ReturnEvent = {
  readonly type: "return";
  readonly id: number;
  readonly client: number;
  readonly atMs: number;
  /** A store's client has turned to this other node. Only the simulated run that a page draws knows that. */
  readonly answeredBy?: string;
} & (
  | {
      readonly outcome: "ok";
      /** Revision in the reply's header. */
      readonly revision: number;
      readonly raftTerm: number;
      readonly answer: OperationAnswer;
    }
  /** The request had no effect and never will. */
  | { readonly outcome: "failed"; readonly error: string }
  /** Any other error. The request may take effect once at any later time, or never. */
  | { readonly outcome: "unknown"; readonly error: string }
);

export interface HistoryWatchEvent {
  /** For a format without create revisions: the event says that its key existed before. */
  readonly isUpdate?: true;
  readonly type: "put" | "delete";
  readonly kv: HistoryKeyValue;
  readonly prevKv?: HistoryKeyValue;
}
/**
 * A watch as its client requested it. `watch` is unique in the history. A client that resumes on another member opens a
 * new watch whose `resumes` names the previous one.
 */
export interface WatchOpenEvent {
  readonly type: "watchOpen";
  readonly watch: number;
  readonly client: number;
  readonly atMs: number;
  readonly member: string;
  readonly key: string;
  readonly rangeEnd?: string;
  /** Absent: from the next change. */
  readonly startRevision?: number;
  readonly prevKv: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly progressNotify: boolean;
  readonly resumes?: number;
  /** As for a call. */
  readonly caller?: string;
}
/** One response to a watch: its creation, events, a progress notification, or its cancellation. */
export interface WatchReplyEvent {
  readonly type: "watchReply";
  readonly watch: number;
  readonly atMs: number;
  /** Revision in the reply's header. */
  readonly revision: number;
  readonly created: boolean;
  readonly canceled: boolean;
  readonly compactRevision: number;
  /** A reply to a progress request, or a progress notification: no events, neither created nor canceled. */
  readonly progress: boolean;
  readonly events: readonly HistoryWatchEvent[];
}
/** The client requested progress on the stream of that watch. */
export interface WatchAskEvent {
  readonly type: "watchAsk";
  readonly watch: number;
  readonly atMs: number;
}
/** The `reason` of a watch that its client closed. */
export const closedByClient = "closed by its client";

/** The last event of a watch: the client closed it, or its stream ended. */
export interface WatchEndEvent {
  readonly type: "watchEnd";
  readonly watch: number;
  readonly atMs: number;
  readonly reason: string;
  /** A program under test has ended the watch itself. */
  readonly byProgram?: true;
}

/** A fault was applied, or could not be. `members` are the affected ones. */
export interface FaultEvent {
  readonly type: "fault";
  readonly atMs: number;
  readonly fault: string;
  readonly members: readonly string[];
  readonly result: "done" | "skipped";
  /** In a drill: the members also lost the data that they had not synced. */
  readonly powerLoss?: true;
  /** For a power loss: what each of `members` has lost. */
  readonly losses?: readonly string[];
  /** For a healing: the members that were down. Absent if there were none. */
  readonly started?: readonly string[];
  /** For a defragmentation: the member has not reported its end. */
  readonly isUnfinished?: true;
  /** For a copy on an operator's nodes: its node may have stood still meanwhile, so it counts as a pause. */
  readonly isPause?: true;
  /** For a stall: a thread of a native program sleeps, and not a goroutine. */
  readonly isOfThread?: true;
  /** This event follows the end of the run. It says that an earlier fault, recorded as done, had no observed effect. */
  readonly withdraws?: { readonly fault: string; readonly atMs: number };
  /** The position of the fault among those of the plan. Absent: a repair or an interrupt has begun it. */
  readonly planned?: number;
  /** For a stall: the number of the function at which a goroutine sleeps. */
  readonly site?: number;
  /** For a fault of a program's client or process: its name. */
  readonly detail: string;
}
/** A member was not started with a flag as the user wrote it. A drill records this once for each flag and release. */
export interface FlagEvent {
  readonly type: "flag";
  readonly atMs: number;
  readonly given: string;
  /** The spelling that the program got instead. Absent: the flag was dropped. */
  readonly passed?: string;
  /** For example "etcd 3.7.5". */
  readonly program: string;
}
/** An event in a process of a program under test. No check reads it. */
export interface ProgramEvent {
  readonly type: "program";
  readonly atMs: number;
  /** The name of the process. Its calls have the same `caller`, unless its client has a name of its own. */
  readonly caller: string;
  /**
   * "log": the program reports an event of its own. "output": a line that the process printed. The other kinds are
   * changes of its state; after "exited" and "killed" it is down until "started".
   */
  readonly kind: "log" | "output" | "started" | "exited" | "killed" | "paused" | "resumed";
  /** The message, the line, or the reason of an exit. May be empty. */
  readonly text: string;
}
/** A member took a role, as far as the world can observe it. "unreachable": it runs, but does not answer. */
export interface RoleEvent {
  readonly type: "role";
  readonly atMs: number;
  readonly member: string;
  readonly role: "follower" | "preCandidate" | "candidate" | "leader" | "down" | "paused" | "unreachable";
  readonly term: number;
  /** Its time is exact, because it comes from the member's log or from a core. Otherwise a drill has polled it, and its term can lag. */
  readonly isLogged?: true;
}
/** Start or end of a member's process. */
export interface IncarnationEvent {
  readonly type: "life";
  readonly atMs: number;
  readonly member: string;
  readonly event: "started" | "ended";
  /** The process of a real member ended without a signal from the run. */
  readonly byItself?: true;
  readonly detail: string;
}
/** The start of a phase of the run. */
export interface PhaseEvent {
  readonly type: "phase";
  readonly atMs: number;
  readonly phase: "safety" | "liveness" | "final";
}
/**
 * State of one member at the end of a run or when requested. Members with an equal `revision` must have an equal
 * `hash`.
 */
export interface ReplicaEvent {
  readonly type: "replica";
  readonly atMs: number;
  readonly member: string;
  readonly revision: number;
  readonly compactRevision: number;
  readonly hash: number;
}
/** A leader started a compaction automatically. `retention` is the history that it must keep readable. */
export interface AutoCompactionEvent {
  readonly type: "autoCompaction";
  readonly atMs: number;
  readonly member: string;
  readonly revision: number;
  readonly retention: Retention;
}
/** All active alarms at a member from now on. In the list, `member` is empty if the alarm does not name one. */
export interface AlarmsEvent {
  readonly type: "alarms";
  readonly atMs: number;
  /** The member that reports the alarms. */
  readonly member: string;
  readonly alarms: readonly { readonly member: string; readonly alarm: "noSpace" | "corrupt" }[];
}

/** Revisions in which other clients changed only keys that the run does not use. A drill finds them at its end. */
export interface OtherWritesEvent {
  readonly type: "otherWrites";
  readonly atMs: number;
  readonly revisions: readonly number[];
}

/** One line of a history. A list of them is in the order in which they happened. */
export type HistoryEvent =
  | OtherWritesEvent
  | HistoryMeta
  | CallEvent
  | ReturnEvent
  | WatchOpenEvent
  | WatchReplyEvent
  | WatchAskEvent
  | WatchEndEvent
  | FaultEvent
  | FlagEvent
  | ProgramEvent
  | RoleEvent
  | IncarnationEvent
  | PhaseEvent
  | ReplicaEvent
  | AutoCompactionEvent
  | AlarmsEvent;

/** True for a history of Faultline's members from a release that did not keep the rule `watch-progress-early`. */
export const allowsEarlyProgress = (meta: HistoryMeta | undefined): boolean =>
  meta !== undefined && meta.promises === undefined && /^faultline(?:-tls)?$/.test(meta.target);
