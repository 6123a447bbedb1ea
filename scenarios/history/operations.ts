import { unreachable } from "../../core/index.ts";
import { storeWorkloadOf } from "../workloads/index.ts";
import { unreported } from "../workloads/registers/calls.ts";
import type {
  CompareOperation,
  HistoryEvent,
  HistoryMeta,
  Operation,
  OperationAnswer,
  WatchOpenEvent,
  WatchReplyEvent,
} from "./history.ts";

export { unreported };

/** Return position of a call without a reply or with an unknown outcome. Larger than every position. */
export const never = 0x3fff_ffff;

export interface CompiledCompare {
  readonly low: number;
  readonly high: number;
  readonly source: CompareOperation;
}
export interface CompiledTxn {
  readonly compares: readonly CompiledCompare[];
  readonly success: readonly Step[];
  readonly failure: readonly Step[];
  readonly nested: boolean;
}
export type StepKind = "range" | "put" | "delete" | "txn" | "compact" | "grant" | "revoke" | "other";

/** One operation with its keys as numbers. All kinds have the same fields, which keeps the replay fast. */
export interface Step {
  readonly kind: StepKind;
  /** The keys with low ≤ number < high. */
  readonly low: number;
  readonly high: number;
  /** Of a put. */
  readonly value: string;
  /** Of a put ("0": none), grant or revoke. */
  readonly lease: string;
  /** Of a range (0: current) or compaction. */
  readonly revision: number;
  /** True for a range of one key at the current revision without options. */
  readonly plain: boolean;
  readonly txn: CompiledTxn | undefined;
  readonly source: Operation;
}

/**
 * - "ordered": the header contains the exact revision of the operation's effect. The operation must be linearizable.
 * - "read": a serializable read, which may return old state.
 * - "observation": it has no part in the order of the keys. Its header shows only that a revision existed.
 */
export type Role = "ordered" | "read" | "observation";

/** One call with its outcome, in the form that the checks read. A stale compare-and-set counts as failed. */
export interface Op {
  /** Position in {@link CompactHistory.ops}, which is sorted by call. */
  readonly index: number;
  readonly id: number;
  readonly client: number;
  readonly member: string;
  /** The user who sent the call; undefined: none. */
  readonly user: string | undefined;
  /** Id of the login that returned the token of this call. */
  readonly login: number | undefined;
  readonly role: Role;
  readonly step: Step;
  /** Positions in the history. */
  readonly call: number;
  readonly callMs: number;
  ret: number;
  retMs: number;
  outcome: "ok" | "failed" | "unknown";
  /**
   * Revision in the header of the answer; {@link unreported} if the format has none. For a compaction, the latest
   * revision at which it can have taken effect (compactions.ts).
   */
  revision: number;
  answer: OperationAnswer | undefined;
  /** Error text of a refusal; "" otherwise. */
  error: string;
}

export interface WatchReplyAt {
  readonly at: number;
  readonly reply: WatchReplyEvent;
}
/** One watch with all of its replies. */
export interface Watch {
  readonly open: WatchOpenEvent;
  readonly at: number;
  readonly replies: WatchReplyAt[];
  /** Positions and times at which the client requested progress. */
  readonly asked: { readonly at: number; readonly atMs: number }[];
  endAt: number;
  /** Time at which its client closed it; undefined: not closed by its client, but the stream may have ended. */
  closedMs: number | undefined;
}

/** How an operation takes part in the order, see {@link Columns}. */
export const effects = { unanswered: 0, refused: 1, unchanged: 2, wrote: 3, revoked: 4, unordered: 5 } as const;

/** The numbers of all operations in typed arrays, for passes that need nothing else. Same positions as in `ops`. */
export interface Columns {
  /**
   * - unanswered: no reply, or an unknown outcome.
   * - refused: no effect.
   * - unchanged, wrote, revoked: ordered and answered. It changed nothing; it changed something; only the state can
   *   tell.
   * - unordered: answered, but not part of the order.
   */
  readonly effect: Uint8Array;
  readonly call: Int32Array;
  readonly ret: Int32Array;
  readonly revision: Float64Array;
}

/** A revision that existed at a position of the history. */
export interface Sighting {
  readonly revision: number;
  readonly at: number;
}

/** An event that belongs to no call and no watch. */
export interface ClusterEvent {
  /** Position in the history. */
  readonly at: number;
  readonly event: Extract<
    HistoryEvent,
    { type: "fault" | "autoCompaction" | "role" | "life" | "phase" | "replica" | "alarms" }
  >;
}

/** The result of `compileHistory`. */
export interface CompactHistory {
  readonly events: readonly HistoryEvent[];
  /** In order. They are few, so checks search these instead of all events. */
  readonly clusterEvents: readonly ClusterEvent[];
  readonly meta: HistoryMeta | undefined;
  readonly startRevision: number;
  /** Sorted by call. */
  readonly ops: readonly Op[];
  /** In byte order. The number of a key is its position. */
  readonly keys: readonly string[];
  readonly keyNumbers: ReadonlyMap<string, number>;
  readonly watches: readonly Watch[];
  readonly columns: Columns;
  /** Headers of compactions that are newer than their effect. Each shows that its revision existed at that position. */
  readonly lateHeaders: readonly Sighting[];
  /** Revisions of other clients. They change no key of this history. */
  readonly otherRevisions: ReadonlySet<number>;
  /** Number of ordered operations that did not fail. */
  readonly orderedCount: number;
  /** Upper limit for the number of revisions: each write counts once, and each lease can end once. */
  readonly writesMax: number;
  /** True if an operation reads a past revision, so that a replay must keep old revisions. */
  readonly readsPast: boolean;
  /** True if every answered ordered operation has a revision. */
  readonly revisioned: boolean;
  /** The first inconsistency in the file itself, for example an answer without a call. */
  readonly malformed: string | undefined;
}

/** Position of the start of the final phase. A write that is acknowledged later may be missing from the final reads. */
export const finalPositionOf = ({ clusterEvents, events }: CompactHistory): number =>
  clusterEvents.find(({ event }) => event.type === "phase" && event.phase === "final")?.at ?? events.length;

export const compareText = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

/** Whether the answer has a delete that does not say how many keys it has removed. It shows no change, but may be one. */
export const hasUncountedDelete = (answer: OperationAnswer): boolean =>
  answer.op === "txn"
    ? answer.responses.some(hasUncountedDelete)
    : answer.op === "deleteRange" && answer.deleted === unreported;

/** Returns true if the answer shows a change of the store. undefined: only the state can tell, as for a revoke. */
export function answerWrote(answer: OperationAnswer): boolean | undefined {
  switch (answer.op) {
    case "put":
      return true;
    case "deleteRange":
      return answer.deleted > 0;
    case "txn":
      return answer.responses.some((inner) => answerWrote(inner) === true);
    case "leaseRevoke":
      return undefined;
    case "auth":
    case "compact":
    case "leaseGrant":
    case "range":
    case "leaseTimeToLive":
    case "hashKv":
    case "leaseKeepAlive":
    case "look":
    case "login":
      return false;
    default:
      // The calls that only store files have.
      return storeWorkloadOf(answer).writes(answer);
  }
}

/** Returns true if the step can change a key in some state. */
export function mayWrite(step: Step): boolean {
  switch (step.kind) {
    case "put":
    case "delete":
    case "revoke":
      return true;
    case "txn":
      return step.txn !== undefined && (step.txn.success.some(mayWrite) || step.txn.failure.some(mayWrite));
    case "compact":
    case "range":
    case "grant":
    case "other":
      return false;
    default:
      return unreachable(step.kind);
  }
}

/** Whether the step is a put that keeps the value of its key. Its own `value` then has no meaning. */
export const keepsValue = ({ source }: Step): boolean => source.op === "put" && source.ignoreValue === true;
/** Whether the step is a put that keeps the lease of its key. */
export const keepsLease = ({ source }: Step): boolean => source.op === "put" && source.ignoreLease === true;

interface Content {
  readonly value: string;
  readonly lease: string;
}

/** Returns the value and lease of a key after a put; undefined if the put is refused because the key is missing. */
export function contentAfter(put: Step, old: Content | undefined): Content | undefined {
  if (!keepsValue(put) && !keepsLease(put)) return put;
  return old && { value: keepsValue(put) ? old.value : put.value, lease: keepsLease(put) ? old.lease : put.lease };
}
