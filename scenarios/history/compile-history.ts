/*
 * Builds the compact form of a history (operations.ts) from its events, in two passes: first the keys, then the
 * operations. Reports the first inconsistency of the file, and checks nothing else.
 */

import { unreachable } from "../../core/index.ts";
import { firstIndex } from "../binary-search.ts";
import { isOfStore, type StoreRequest } from "../workloads/index.ts";
import { staleCompare } from "../workloads/registers/calls.ts";
import { ColumnBuffer } from "./columns.ts";
import { placeCompactions } from "./compactions.ts";
import {
  closedByClient,
  type HistoryEvent,
  type HistoryMeta,
  isKv,
  type KvOperation,
  type Operation,
  type TxnOperation,
} from "./history.ts";
import {
  answerWrote,
  type ClusterEvent,
  type CompactHistory,
  type CompiledCompare,
  type CompiledTxn,
  compareText,
  effects,
  mayWrite,
  never,
  type Op,
  type Role,
  type Step,
  type StepKind,
  unreported,
  type Watch,
} from "./operations.ts";
import { ranOnNodes } from "./tested.ts";
/** Pairs calls with their returns and numbers the keys, which is the form that the checks read. */
export function compileHistory(events: readonly HistoryEvent[]): CompactHistory {
  const keys = sortedKeys(events);
  const keyNumbers = new Map<string, number>();
  for (let number = 0; number < keys.length; number++) keyNumbers.set(keys[number] as string, number);
  const compiler = new Compiler(keys, keyNumbers);
  const ops: Op[] = [];
  const open = new OpTable(events.length);
  const watches: Watch[] = [];
  const watchByNumber = new Map<number, Watch>();
  const clusterEvents: ClusterEvent[] = [];
  const otherRevisions = new Set<number>();
  let meta: HistoryMeta | undefined;
  let malformed: string | undefined;
  let revisioned = true;
  for (let at = 0; at < events.length; at++) {
    const event = events[at] as HistoryEvent;
    switch (event.type) {
      case "call": {
        const op = compiler.op(event, ops.length, at);
        if (open.get(op.id) !== undefined) malformed ??= `call ${op.id} appears twice`;
        open.set(op);
        ops.push(op);
        if (isOfStore(event.operation)) revisioned = false;
        break;
      }
      case "return": {
        const op = open.get(event.id);
        if (op === undefined || op.retMs !== -1) {
          malformed ??= `the return of call ${event.id} has no open call`;
          break;
        }
        // The positions of times without a unit are no milliseconds.
        op.retMs = meta?.ownTimes === undefined ? event.atMs : 0;
        op.outcome = event.outcome;
        if (event.outcome !== "unknown") op.ret = at;
        if (event.outcome === "failed") op.error = event.error;
        if (event.outcome === "ok" && event.answer.op === "txn" && event.answer.isStale === true) {
          op.outcome = "failed";
          op.error = staleCompare;
        } else if (event.outcome === "ok") {
          op.revision = event.revision;
          op.answer = event.answer;
          if (event.answer.op !== op.step.source.op) malformed ??= `call ${event.id} is answered by another kind`;
          if (op.role === "ordered" && event.revision === unreported && !countsFromStart(meta)) revisioned = false;
        }
        break;
      }
      case "watchOpen": {
        const watch: Watch = { open: event, at, replies: [], asked: [], endAt: never, closedMs: undefined };
        if (watchByNumber.has(event.watch)) malformed ??= `watch ${event.watch} is opened twice`;
        watches.push(watch);
        watchByNumber.set(event.watch, watch);
        break;
      }
      case "watchReply": {
        const watch = watchByNumber.get(event.watch);
        if (watch === undefined) malformed ??= `a reply of watch ${event.watch} comes before it was opened`;
        else watch.replies.push({ at, reply: event });
        break;
      }
      case "watchAsk":
        watchByNumber.get(event.watch)?.asked.push({ at, atMs: event.atMs });
        break;
      case "watchEnd": {
        const watch = watchByNumber.get(event.watch);
        if (watch === undefined) break;
        watch.endAt = Math.min(watch.endAt, at);
        if (event.reason === closedByClient) watch.closedMs = event.atMs;
        break;
      }
      case "otherWrites":
        for (const revision of event.revisions) otherRevisions.add(revision);
        break;
      case "meta":
        meta ??= event;
        break;
      case "flag":
      case "program":
        break;
      case "fault":
      case "autoCompaction":
      case "role":
      case "life":
      case "phase":
      case "replica":
      case "alarms":
        clusterEvents.push({ at, event });
        break;
      default:
        return unreachable(event);
    }
  }
  const startRevision = meta?.startRevision ?? 1;
  const readsPast = compiler.readsPast;
  const lateHeaders = placeCompactions(ops);
  const { columns, orderedCount, writesMax } = columnsOf(ops);
  return {
    events,
    clusterEvents,
    meta,
    startRevision,
    ops,
    keys,
    keyNumbers,
    watches,
    columns,
    lateHeaders,
    otherRevisions,
    orderedCount,
    writesMax: writesMax + otherRevisions.size,
    readsPast,
    revisioned,
    malformed,
  };
}

/** Release 0.5.0 gave negative revisions to an operator's etcd that had lost its data, so -1 is a revision there. */
const countsFromStart = (meta: HistoryMeta | undefined): boolean =>
  meta !== undefined && meta.startRevision !== unreported && ranOnNodes(meta);

function columnsOf(ops: readonly Op[]): Pick<CompactHistory, "columns" | "orderedCount" | "writesMax"> {
  const count = ops.length;
  const buffer = new ColumnBuffer({ rows: count, rowBytes: 8 + 4 + 4 + 1 });
  const revision = buffer.take(Float64Array);
  const call = buffer.take(Int32Array);
  const ret = buffer.take(Int32Array);
  const effect = buffer.take(Uint8Array);
  let orderedCount = 0;
  let writesMax = 0;
  for (let index = 0; index < count; index++) {
    const op = ops[index] as Op;
    effect[index] = effectOf(op);
    call[index] = op.call;
    ret[index] = op.ret;
    revision[index] = op.revision;
    if (op.outcome === "failed") continue;
    if (op.role === "ordered") orderedCount++;
    if (op.step.kind === "grant" || mayWrite(op.step)) writesMax++;
  }
  return { columns: { effect, call, ret, revision }, orderedCount, writesMax };
}

function effectOf(op: Op): number {
  if (op.outcome === "failed") return effects.refused;
  if (op.outcome === "unknown" || op.answer === undefined) return effects.unanswered;
  if (op.role !== "ordered") return effects.unordered;
  const wrote = answerWrote(op.answer);
  return wrote === undefined ? effects.revoked : wrote ? effects.wrote : effects.unchanged;
}

/** Operations by id. Uses an array for small ids, which all histories of Faultline have, and a map for others. */
class OpTable {
  readonly #dense: (Op | undefined)[];
  readonly #sparse = new Map<number, Op>();

  constructor(size: number) {
    this.#dense = new Array<Op | undefined>(size + 1).fill(undefined);
  }

  get(id: number): Op | undefined {
    return id >= 0 && id < this.#dense.length ? this.#dense[id] : this.#sparse.get(id);
  }

  set(op: Op): void {
    if (op.id >= 0 && op.id < this.#dense.length && Number.isInteger(op.id)) this.#dense[op.id] = op;
    else this.#sparse.set(op.id, op);
  }
}

/** Returns the numbers [low, high) of the keys in a range. */
export function keyInterval(
  keys: readonly string[],
  key: string,
  rangeEnd: string | undefined,
): { low: number; high: number } {
  const low = firstIndex(keys, (each) => each >= key);
  if (rangeEnd === undefined || rangeEnd === "") return { low, high: keys[low] === key ? low + 1 : low };
  const high = rangeEnd === "\0" ? keys.length : firstIndex(keys, (each) => each >= rangeEnd);
  return { low, high: Math.max(low, high) };
}

/** Returns every key that an operation names. Keys that appear only in answers are not included. */
function sortedKeys(events: readonly HistoryEvent[]): string[] {
  const found = new Set<string>();
  for (let at = 0; at < events.length; at++) {
    const event = events[at] as HistoryEvent;
    if (event.type === "call" && isKv(event.operation)) collectKeys(event.operation, found);
  }
  return [...found].sort(compareText);
}

function collectKeys(operation: KvOperation, into: Set<string>): void {
  switch (operation.op) {
    case "range":
    case "deleteRange":
      if (operation.rangeEnd === undefined || operation.rangeEnd === "") into.add(operation.key);
      return;
    case "put":
      into.add(operation.key);
      return;
    case "txn":
      for (const compare of operation.compares) if (compare.rangeEnd === undefined) into.add(compare.key);
      for (const inner of operation.success) collectKeys(inner, into);
      for (const inner of operation.failure) collectKeys(inner, into);
      return;
    default:
      unreachable(operation);
  }
}

class Compiler {
  readonly #keys: readonly string[];
  readonly #numbers: ReadonlyMap<string, number>;
  readonly #plainRanges: (Step | undefined)[] = [];
  readsPast = false;

  constructor(keys: readonly string[], numbers: ReadonlyMap<string, number>) {
    this.#keys = keys;
    this.#numbers = numbers;
  }

  op(event: HistoryEvent & { readonly type: "call" }, index: number, at: number): Op {
    const { id, client, member, atMs: callMs, user, login } = event;
    return {
      index,
      id,
      client,
      member,
      user,
      login,
      role: roleOf(event.operation),
      step: this.step(event.operation),
      call: at,
      callMs,
      ret: never,
      retMs: -1,
      outcome: "unknown",
      revision: unreported,
      answer: undefined,
      error: "",
    };
  }

  step(source: Operation): Step {
    let kind: StepKind = "other";
    let low = 0;
    let high = 0;
    let value = "";
    let lease = "0";
    let revision = 0;
    let plain = false;
    let txn: CompiledTxn | undefined;
    switch (source.op) {
      case "range":
        kind = "range";
        plain = isPlain(source);
        if (plain) return this.#plainRange(source);
        ({ low, high } = this.#interval(source.key, source.rangeEnd));
        revision = source.revision ?? 0;
        if (revision > 0) this.readsPast = true;
        break;
      case "put":
        kind = "put";
        low = this.#numbers.get(source.key) ?? 0;
        high = low + 1;
        value = source.value;
        lease = source.lease ?? "0";
        break;
      case "deleteRange":
        kind = "delete";
        ({ low, high } = this.#interval(source.key, source.rangeEnd));
        break;
      case "txn":
        kind = "txn";
        txn = this.#txn(source);
        break;
      case "compact":
        kind = "compact";
        revision = source.revision;
        break;
      case "leaseGrant":
        kind = "grant";
        lease = source.lease;
        break;
      case "leaseRevoke":
        kind = "revoke";
        lease = source.lease;
        break;
      case "auth":
      case "leaseTimeToLive":
      case "hashKv":
      case "leaseKeepAlive":
      case "look":
      case "login":
        break;
      default:
        // Their workloads check them.
        source satisfies StoreRequest;
    }
    return { kind, low, high, value, lease, revision, plain, txn, source };
  }

  /** Many reads of one key are identical, so they share one step. Verdicts quote its source, so serializable reads have their own. */
  #plainRange(source: Operation & { readonly op: "range" }): Step {
    const low = this.#numbers.get(source.key) ?? 0;
    const slot = 2 * low + (source.serializable === true ? 1 : 0);
    let step = this.#plainRanges[slot];
    if (step === undefined) {
      const [value, lease, txn] = ["", "0", undefined];
      step = { kind: "range", low, high: low + 1, value, lease, revision: 0, plain: true, txn, source };
      this.#plainRanges[slot] = step;
    }
    return step;
  }

  #interval(key: string, rangeEnd: string | undefined): { low: number; high: number } {
    if (rangeEnd === undefined || rangeEnd === "") {
      const low = this.#numbers.get(key) ?? 0;
      return { low, high: low + 1 };
    }
    return keyInterval(this.#keys, key, rangeEnd);
  }

  #txn(source: TxnOperation): CompiledTxn {
    const compares: CompiledCompare[] = [];
    for (const compare of source.compares) {
      const { low, high } = this.#interval(compare.key, compare.rangeEnd);
      compares.push({ low, high, source: compare });
    }
    const success = source.success.map((inner) => this.step(inner));
    const failure = source.failure.map((inner) => this.step(inner));
    const nested = success.some((inner) => inner.kind === "txn") || failure.some((inner) => inner.kind === "txn");
    return { compares, success, failure, nested };
  }
}

function isPlain(source: KvOperation & { readonly op: "range" }): boolean {
  return (
    (source.rangeEnd === undefined || source.rangeEnd === "") &&
    (source.revision ?? 0) <= 0 &&
    source.keysOnly !== true &&
    source.countOnly !== true
  );
}

/** etcd answers a transaction from local state if it contains only serializable ranges, or nothing. */
function roleOf(operation: Operation): Role {
  switch (operation.op) {
    case "range":
      return operation.serializable === true ? "read" : "ordered";
    case "txn":
      return operation.success.every(isSerializableRange) && operation.failure.every(isSerializableRange)
        ? "read"
        : "ordered";
    case "leaseKeepAlive":
    case "leaseTimeToLive":
    case "hashKv":
    case "look":
    case "auth":
    case "login":
      return "observation";
    case "put":
    case "deleteRange":
    case "compact":
    case "leaseGrant":
    case "leaseRevoke":
      return "ordered";
    default:
      return isOfStore(operation) ? "observation" : unreachable(operation);
  }
}

const isSerializableRange = (operation: KvOperation): boolean =>
  operation.op === "range" && operation.serializable === true;
