/*
 * The changes at each revision, as far as the history reveals them. With a verified order everything is known. Without
 * one, only what answered writes say about themselves. Watches, leases and serializable reads are compared with this
 * log.
 */
import type { HistoryKeyValue, OperationAnswer } from "../history/history.ts";
import {
  type CompactHistory,
  compareText,
  keepsLease,
  keepsValue,
  type Op,
  type Step,
  unreported,
} from "../history/operations.ts";
import { ReplayStore } from "./order/replay-store.ts";
import type { Order } from "./order/verify-order.ts";

/** What one revision did to one key. */
export interface LogChange {
  readonly key: string;
  /** undefined: deleted. Unknown numbers are {@link unreported}. */
  readonly kv: HistoryKeyValue | undefined;
  /** The key-value before the change. Valid only in an exact log. */
  readonly before: HistoryKeyValue | undefined;
}
/** The changes of one revision. */
export interface LogEntry {
  readonly revision: number;
  /** In the order in which they were made. */
  readonly changes: readonly LogChange[];
  /** True if `changes` is complete. */
  readonly complete: boolean;
  readonly op: Op | undefined;
  /** The lease that ended at this revision, by revoke or expiry. */
  readonly endedLease: string | undefined;
}
/** The changes of the store by revision, as far as a history determines them. */
export interface RevisionLog {
  /** By revision; undefined: unknown. */
  readonly entries: readonly (LogEntry | undefined)[];
  /** True if every revision is known, including previous values. */
  readonly exact: boolean;
  readonly maxRevision: number;
  /** Returns the state at any revision. Present only in an exact log of a history with serializable reads. */
  readonly past: ReplayStore | undefined;
}

/**
 * The checks walk through the log, but a restore can raise the revision by a billion. The log leaves out such answers.
 * `linearizable` reports each revision that the writes cannot reach.
 */
const unexplainedMax = 1_000_000;

/** @param order the verified order, if there is one */
export function buildLog(history: CompactHistory, order: Order | undefined): RevisionLog {
  return order === undefined ? fromAnswers(history) : fromOrder(history, order);
}

function fromOrder(history: CompactHistory, order: Order): RevisionLog {
  const keepPast = history.ops.some((op) => op.role === "read");
  const store = new ReplayStore(history, { keepPast, keepTrail: false });
  store.explaining = keepPast;
  const entries: (LogEntry | undefined)[] = new Array(history.startRevision + 1).fill(undefined);
  const last: (HistoryKeyValue | undefined)[] = new Array(history.keys.length).fill(undefined);
  for (let position = 0; position < order.entries.length; position++) {
    const number = order.entries[position] as number;
    const op = number < 0 ? undefined : history.ops[number];
    if (op?.step.kind === "range" || op?.step.kind === "other") continue;
    const before = store.revision;
    const lease =
      op === undefined ? order.expiries[-1 - number] : op.step.kind === "revoke" ? op.step.lease : undefined;
    if (op === undefined) store.expire(lease ?? "");
    // The answer of a transaction is verified already. Comparing it again could need past revisions.
    else store.run(op.step, op.step.kind === "txn" ? undefined : op.answer);
    if (store.revision === before) continue;
    const changes = changesOf(store, history.keys, (key) => last[key]);
    for (const key of store.changed) last[key] = store.record(key);
    entries[store.revision] = { revision: store.revision, changes, complete: true, op, endedLease: lease };
  }
  return { entries, exact: true, maxRevision: store.revision, past: keepPast ? store : undefined };
}

/**
 * Returns the changes of the revision that the store has just written. If a transaction changes a key twice, etcd gives
 * both events the value from before the transaction, except that a put which creates its key has no previous value.
 */
export function changesOf(
  { changed, changedTo }: ReplayStore,
  keys: readonly string[],
  recordBefore: (key: number) => HistoryKeyValue | undefined,
): LogChange[] {
  return changed.map((key, position) => {
    const kv = changedTo[position];
    return { key: keys[key] as string, kv, before: kv?.version === 1 ? undefined : recordBefore(key) };
  });
}

/** Without a verified order, each answered write still tells its own changes. */
function fromAnswers(history: CompactHistory): RevisionLog {
  const entries: (LogEntry | undefined)[] = [];
  let maxRevision = history.startRevision;
  const limit = history.startRevision + history.writesMax + unexplainedMax;
  for (const op of history.ops) {
    if (op.role !== "ordered" || op.outcome !== "ok" || op.answer === undefined || op.revision < 1) continue;
    if (op.revision > limit) continue;
    maxRevision = Math.max(maxRevision, op.revision);
    const changes: LogChange[] = [];
    const complete = describe(op.step, op.answer, op.revision, changes);
    if (changes.length > 0 && entries[op.revision] === undefined && op.revision < 0x7fff_ffff) {
      entries[op.revision] = { revision: op.revision, changes, complete, op, endedLease: undefined };
    }
  }
  return { entries, exact: false, maxRevision, past: undefined };
}

/** @returns whether these are all changes of the operation */
function describe(step: Step, answer: OperationAnswer, revision: number, into: LogChange[]): boolean {
  const { source } = step;
  if (keepsValue(step) || keepsLease(step)) return false;
  if (source.op === "put" && answer.op === "put") {
    const kv: HistoryKeyValue = {
      key: source.key,
      value: source.value,
      createRevision: unreported,
      modRevision: revision,
      version: unreported,
      lease: step.lease,
    };
    into.push({ key: source.key, kv, before: undefined });
    return true;
  }
  if (source.op === "deleteRange" && answer.op === "deleteRange") {
    if (answer.deleted === 0) return true;
    if (step.high !== step.low + 1) return false;
    into.push({ key: source.key, kv: undefined, before: undefined });
    return true;
  }
  if (source.op === "txn" && answer.op === "txn" && step.txn !== undefined) {
    const branch = answer.succeeded ? step.txn.success : step.txn.failure;
    let complete = branch.length === answer.responses.length;
    branch.forEach((inner, position) => {
      const response = answer.responses[position];
      if (response !== undefined && !describe(inner, response, revision, into)) complete = false;
    });
    return complete;
  }
  return source.op === "range";
}

export function isInside(key: string, range: { readonly key: string; readonly rangeEnd?: string }): boolean {
  if (range.rangeEnd === undefined || range.rangeEnd === "") return key === range.key;
  return compareText(key, range.key) >= 0 && (range.rangeEnd === "\0" || compareText(key, range.rangeEnd) < 0);
}
