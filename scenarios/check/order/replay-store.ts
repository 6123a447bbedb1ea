/*
 * A store that executes operations in a given order and compares each recorded answer with the correct one. Each key
 * has immutable records, so that steps can be undone and old revisions read.
 *
 * Semantics: etcd v3 API, KV and Lease. scenarios/history/etcd-model/kv.ts is the slow and simple counterpart.
 */

import { unreachable } from "../../../core/index.ts";
import { counted } from "../../../core/text.ts";
import type { HistoryKeyValue, OperationAnswer, RangeOperation } from "../../history/history.ts";
import { kvText } from "../../history/operation-text.ts";
import {
  type CompactHistory,
  type CompiledCompare,
  type CompiledTxn,
  compareText,
  contentAfter,
  type Step,
  unreported,
} from "../../history/operations.ts";
import { compareBy, compareHolds, sameOptional } from "./key-values.ts";

type TxnAnswer = OperationAnswer & { readonly op: "txn" };
type RangeAnswer = OperationAnswer & { readonly op: "range" };

/** A state to which the store can return. */
export interface StoreMark {
  readonly trail: number;
  readonly revision: number;
  readonly compactRevision: number;
}
interface TrailEntry {
  /** Number of the key, or −1 for a lease. */
  readonly key: number;
  readonly record: HistoryKeyValue | undefined;
  readonly lease: string;
  readonly alive: boolean;
}
interface LeaseState {
  alive: boolean;
  readonly keys: Set<number>;
}
export interface StoreOptions {
  /** Old revisions can be read. */
  readonly keepPast: boolean;
  /** Steps can be undone. */
  readonly keepTrail: boolean;
}

/** Stands in an order in the place of a lease that expires: another client writes the next revision. */
export const otherClient = "another client";

export class ReplayStore {
  revision: number;
  compactRevision = 0;
  /** Numbers of the keys that the last step changed, in order of change. */
  changed: number[] = [];
  /** For each position in `changed`, the new record. A transaction can change a key twice. */
  readonly changedTo: (HistoryKeyValue | undefined)[] = [];
  /** The correct and the recorded answer of the last step that failed. Set only while `explaining`. */
  mismatch: { readonly expected: string; readonly actual: string } | undefined;
  explaining = false;
  readonly #keys: readonly string[];
  readonly #otherRevisions: ReadonlySet<number>;
  readonly #records: (HistoryKeyValue | undefined)[];
  /** One bit for each key: it exists. */
  readonly #present: Uint32Array;
  readonly #past: HistoryKeyValue[][] | undefined;
  readonly #trail: TrailEntry[] | undefined;
  readonly #leases = new Map<string, LeaseState>();
  /** Revision of the changes of the current step. */
  #writing = 0;

  constructor(history: Pick<CompactHistory, "keys" | "startRevision" | "otherRevisions">, options: StoreOptions) {
    this.#keys = history.keys;
    this.#otherRevisions = history.otherRevisions;
    this.revision = history.startRevision;
    this.#records = new Array<HistoryKeyValue | undefined>(history.keys.length).fill(undefined);
    this.#present = new Uint32Array((history.keys.length + 31) >>> 5);
    this.#past = options.keepPast ? history.keys.map(() => []) : undefined;
    this.#trail = options.keepTrail ? [] : undefined;
  }

  /**
   * Executes a step. With an answer, it succeeds only if that answer is correct; without one, only if the step is not
   * refused.
   *
   * @returns false if it failed; the store may then contain part of its changes (see `undo`)
   */
  run(step: Step, answer: OperationAnswer | undefined): boolean {
    this.changed = [];
    this.#writing = this.revision + 1;
    if (!this.#execute(step, answer, true)) return false;
    if (this.changed.length > 0) this.revision = this.#writing;
    return true;
  }

  /** Ends a lease that has keys, as the server does on expiry. All its keys are deleted in one revision. */
  expire(lease: string): boolean {
    if (lease === otherClient) {
      this.changed = [];
      return this.#otherRevisions.has(++this.revision);
    }
    const state = this.#leases.get(lease);
    if (state === undefined || !state.alive || state.keys.size === 0) return false;
    this.changed = [];
    this.#writing = this.revision + 1;
    this.#endLease(lease, state);
    this.revision = this.#writing;
    return true;
  }

  record(key: number): HistoryKeyValue | undefined {
    return this.#records[key];
  }

  /** Returns the key-value right after that revision. Requires `keepPast`. */
  recordAt(key: number, revision: number): HistoryKeyValue | undefined {
    const past = this.#past?.[key] ?? [];
    let low = 0;
    let high = past.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((past[middle] as HistoryKeyValue).modRevision <= revision) low = middle + 1;
      else high = middle;
    }
    const record = past[low - 1];
    return record === undefined || record.version === 0 ? undefined : record;
  }

  /** Compares the answer of a range at a past revision, which may be compacted. */
  rangeAt(step: Step, answer: OperationAnswer, revision: number): boolean {
    return answer.op === "range" && this.#rangeAgrees(step, answer, revision);
  }

  /** Compares the answer of a read-only transaction at a past revision. */
  txnAt(step: Step, answer: OperationAnswer, revision: number): boolean {
    if (answer.op !== "txn" || step.txn === undefined) return false;
    if (this.#holds(step.txn, revision) !== answer.succeeded)
      return this.#wrong(`succeeded = ${!answer.succeeded}`, `succeeded = ${answer.succeeded}`);
    const branch = answer.succeeded ? step.txn.success : step.txn.failure;
    return (
      branch.length === answer.responses.length &&
      branch.every((inner, position) => {
        const response = answer.responses[position];
        return response !== undefined && this.rangeAt(inner, response, inner.revision > 0 ? inner.revision : revision);
      })
    );
  }

  /** Returns the steps that the transaction would execute in the current state. */
  branchOf(txn: CompiledTxn): readonly Step[] {
    return this.#holds(txn, undefined) ? txn.success : txn.failure;
  }

  leaseAlive(lease: string): boolean {
    return this.#leases.get(lease)?.alive === true;
  }

  /** Returns the leases that exist, sorted by id. */
  aliveLeases(): string[] {
    return [...this.#leases.keys()].filter((lease) => this.leaseAlive(lease)).sort(compareText);
  }

  /** Returns the leases that have keys, sorted by id. */
  leasesWithKeys(): string[] {
    const found: string[] = [];
    for (const [lease, state] of this.#leases) if (state.alive && state.keys.size > 0) found.push(lease);
    return found.sort(compareText);
  }

  mark(): StoreMark {
    return { trail: this.#trail?.length ?? 0, revision: this.revision, compactRevision: this.compactRevision };
  }

  undo(mark: StoreMark): void {
    const trail = this.#trail ?? [];
    while (trail.length > mark.trail) {
      const entry = trail.pop() as TrailEntry;
      if (entry.key >= 0) {
        this.#past?.[entry.key]?.pop();
        this.#setRecord(entry.key, entry.record);
      } else this.#lease(entry.lease).alive = entry.alive;
    }
    this.revision = mark.revision;
    this.compactRevision = mark.compactRevision;
  }

  #execute(step: Step, answer: OperationAnswer | undefined, outermost: boolean): boolean {
    switch (step.kind) {
      case "range":
        return this.#range(step, answer);
      case "put":
        return this.#put(step, answer);
      case "delete":
        return this.#delete(step, answer);
      case "txn":
        return this.#txn(step, answer, outermost);
      case "compact":
        if (step.revision > this.revision) return this.#wrong("refused: a future revision", "accepted");
        if (step.revision <= this.compactRevision && !(step.revision === 0 && this.compactRevision === 0)) {
          return this.#wrong(`refused: already compacted to ${this.compactRevision}`, "accepted");
        }
        this.compactRevision = step.revision;
        return true;
      case "grant":
        return this.#grant(answer?.op === "leaseGrant" ? answer.lease : step.lease);
      case "revoke": {
        const lease = this.#leases.get(step.lease);
        if (lease === undefined || !lease.alive) return this.#wrong("refused: no such lease", "accepted");
        this.#endLease(step.lease, lease);
        return true;
      }
      case "other":
        return true;
      default:
        return unreachable(step.kind);
    }
  }

  #put(step: Step, answer: OperationAnswer | undefined): boolean {
    if (step.lease !== "0" && !this.leaseAlive(step.lease)) return this.#wrong("refused: no such lease", "accepted");
    const old = this.#records[step.low];
    // The key must exist before the request. An earlier operation of the same transaction may have deleted it.
    const content = contentAfter(step, old) ?? (this.changed.includes(step.low) ? step : undefined);
    if (content === undefined) return this.#wrong("refused: no such key", "accepted");
    if (answer !== undefined) {
      if (answer.op !== "put") return this.#wrong("put", answer.op);
      if (answer.prevKv !== undefined || (step.source.op === "put" && step.source.prevKv === true)) {
        if (!sameOptional(old, answer.prevKv)) return this.#wrongKv(old, answer.prevKv);
      }
    }
    this.#write(step.low, {
      key: this.#keys[step.low] as string,
      value: content.value,
      createRevision: old === undefined ? this.#writing : old.createRevision,
      modRevision: this.#writing,
      version: old === undefined ? 1 : old.version + 1,
      lease: content.lease,
    });
    return true;
  }

  #delete(step: Step, answer: OperationAnswer | undefined): boolean {
    if (answer !== undefined && answer.op !== "deleteRange") return this.#wrong("deleteRange", answer.op);
    const asked = step.source.op === "deleteRange" && step.source.prevKv === true;
    const previous = asked ? answer?.prevKvs : undefined;
    let deleted = 0;
    for (let key = this.#next(step.low, step.high); key < step.high; key = this.#next(key + 1, step.high)) {
      if (asked && answer !== undefined) {
        const shown = previous?.[deleted];
        if (!sameOptional(this.#records[key], shown)) {
          return this.#wrongKv(this.#records[key], shown);
        }
      }
      deleted++;
      this.#write(key, undefined);
    }
    if (answer === undefined) return true;
    if (answer.deleted !== unreported && answer.deleted !== deleted)
      return this.#wrong(`${deleted} deleted`, `${answer.deleted} deleted`);
    return previous === undefined || previous.length === deleted || this.#wrong("no more", "more previous values");
  }

  #grant(lease: string): boolean {
    const state = this.#lease(lease);
    // A lease without keys can end unobserved, so granting its id again proves nothing. With keys, its end would be
    // visible.
    if (state.alive && state.keys.size > 0) return this.#wrong("refused: the lease exists", "granted");
    this.#trail?.push({ key: -1, record: undefined, lease, alive: state.alive });
    state.alive = true;
    return true;
  }

  #txn(step: Step, answer: OperationAnswer | undefined, outermost: boolean): boolean {
    const txn = step.txn;
    if (txn === undefined) return false;
    if (answer !== undefined && answer.op !== "txn") return this.#wrong("txn", answer.op);
    // All branches are chosen before anything is executed, because inner compares do not see outer writes.
    if (outermost && txn.nested) {
      this.#path.length = 0;
      this.#choosePath(txn);
      this.#pathAt = 0;
    }
    const succeeded = txn.nested || !outermost ? this.#path[this.#pathAt++] === true : this.#holds(txn, undefined);
    if (answer !== undefined && answer.succeeded !== succeeded) {
      return this.#wrong(`succeeded = ${succeeded}`, `succeeded = ${answer.succeeded}`);
    }
    return this.#branch(succeeded ? txn.success : txn.failure, answer);
  }

  readonly #path: boolean[] = [];
  #pathAt = 0;

  #choosePath(txn: CompiledTxn): void {
    const succeeded = this.#holds(txn, undefined);
    this.#path.push(succeeded);
    for (const inner of succeeded ? txn.success : txn.failure) if (inner.txn !== undefined) this.#choosePath(inner.txn);
  }

  #branch(branch: readonly Step[], answer: TxnAnswer | undefined): boolean {
    if (answer !== undefined && answer.responses.length !== branch.length) {
      return this.#wrong(`${branch.length} responses`, `${answer.responses.length} responses`);
    }
    for (let position = 0; position < branch.length; position++) {
      const inner = branch[position] as Step;
      const response = answer?.responses[position];
      if (!this.#execute(inner, response, false)) return false;
      // A nested transaction has an empty inner header (0). Other inner headers contain the revision up to that
      // operation.
      const revision = this.changed.length > 0 ? this.#writing : this.revision;
      if (response !== undefined && response.revision > 0 && response.revision !== revision) {
        return this.#wrong(`inner revision ${revision}`, `inner revision ${response.revision}`);
      }
    }
    return true;
  }

  #holds(txn: CompiledTxn, revision: number | undefined): boolean {
    for (const compare of txn.compares) if (!this.#compareHolds(compare, revision)) return false;
    return true;
  }

  /** Every existing key of the range must satisfy the compare. A range without keys counts as one missing key. */
  #compareHolds(compare: CompiledCompare, revision: number | undefined): boolean {
    let found = 0;
    for (let key = compare.low; key < compare.high; key++) {
      const record = revision === undefined ? this.#records[key] : this.recordAt(key, revision);
      if (record === undefined) continue;
      found++;
      if (!compareHolds(compare.source, record)) return false;
    }
    return found > 0 || compareHolds(compare.source, undefined);
  }

  #range(step: Step, answer: OperationAnswer | undefined): boolean {
    if (step.revision > 0) {
      if (step.revision > this.revision) return this.#wrong("refused: a future revision", "answered");
      if (step.revision < this.compactRevision) {
        return this.#wrong(`refused: compacted to ${this.compactRevision}`, "answered");
      }
    }
    if (answer === undefined) return true;
    if (answer.op !== "range") return this.#wrong("range", answer.op);
    if (step.plain) {
      const record = this.#records[step.low];
      const shown = answer.kvs[0];
      const count = record === undefined ? 0 : 1;
      if (answer.kvs.length > 1) return this.#wrong("at most 1 key", `${answer.kvs.length} keys`);
      if (!sameOptional(record, shown)) return this.#wrongKv(record, shown);
      if (answer.count !== count) return this.#wrong(`count ${count}`, `count ${answer.count}`);
      return !answer.more || this.#wrong("no more", "more");
    }
    return this.#rangeAgrees(step, answer, step.revision > 0 ? step.revision : undefined);
  }

  /** Follows the order of etcd's Range: count, count only, fetch, sort, limit, keys only. */
  #rangeAgrees(step: Step, answer: RangeAnswer, revision: number | undefined): boolean {
    const source = step.source as RangeOperation;
    let all: HistoryKeyValue[] = [];
    for (let key = step.low; key < step.high; key++) {
      if (revision === undefined) {
        key = this.#next(key, step.high);
        if (key >= step.high) break;
      }
      const record = revision === undefined ? this.#records[key] : this.recordAt(key, revision);
      if (record !== undefined) all.push(record);
    }
    if (answer.count !== all.length) return this.#wrong(`count ${all.length}`, `count ${answer.count}`);
    if (source.countOnly === true) {
      return (answer.kvs.length === 0 && !answer.more) || this.#wrong("only a count", "keys");
    }
    const limit = source.limit !== undefined && source.limit > 0 ? source.limit : all.length;
    const more = all.length > limit;
    const target = source.sortTarget ?? "key";
    if (source.sortOrder === undefined && target !== "key") all = all.slice(0, limit + 1);
    if (source.sortOrder !== undefined || target !== "key") {
      const sign = source.sortOrder === "descend" ? -1 : 1;
      all.sort((a, b) => sign * compareBy(target, a, b) || compareText(a.key, b.key));
    }
    if (answer.more !== more) return this.#wrong(`more = ${more}`, `more = ${answer.more}`);
    const length = Math.min(limit, all.length);
    if (answer.kvs.length !== length) return this.#wrong(counted(length, "key"), counted(answer.kvs.length, "key"));
    return this.#rowsAgree(all, answer.kvs, { target, keysOnly: source.keysOnly === true });
  }

  /** Rows with equal sort keys may come in any order. */
  #rowsAgree(
    expected: readonly HistoryKeyValue[],
    shown: readonly HistoryKeyValue[],
    form: { readonly target: NonNullable<RangeOperation["sortTarget"]>; readonly keysOnly: boolean },
  ): boolean {
    const rows = form.target === "key" ? undefined : new Map(expected.map((row) => [row.key, row]));
    for (let position = 0; position < shown.length; position++) {
      const actual = shown[position] as HistoryKeyValue;
      let row = expected[position];
      if (rows !== undefined && row !== undefined && row.key !== actual.key) {
        const other = rows.get(actual.key);
        if (other !== undefined && compareBy(form.target, other, row) === 0) row = other;
      }
      rows?.delete(actual.key);
      // Since etcd 3.7, a read of keys only may omit the lease.
      if (row !== undefined && form.keysOnly)
        row = { ...row, value: "", lease: actual.lease === "0" ? "0" : row.lease };
      if (!sameOptional(row, actual)) return this.#wrongKv(row, actual);
    }
    return true;
  }

  #endLease(lease: string, state: LeaseState): void {
    for (const key of [...state.keys].sort((a, b) => a - b)) this.#write(key, undefined);
    this.#trail?.push({ key: -1, record: undefined, lease, alive: state.alive });
    state.alive = false;
  }

  #write(key: number, record: HistoryKeyValue | undefined): void {
    this.changedTo[this.changed.push(key) - 1] = record;
    this.#trail?.push({ key, record: this.#records[key], lease: "", alive: false });
    if (this.#past !== undefined) {
      this.#past[key]?.push(record ?? tombstone(this.#keys[key] as string, this.#writing));
    }
    this.#setRecord(key, record);
  }

  #setRecord(key: number, record: HistoryKeyValue | undefined): void {
    const old = this.#records[key];
    if (old !== undefined && old.lease !== "0") this.#lease(old.lease).keys.delete(key);
    if (record !== undefined && record.lease !== "0") this.#lease(record.lease).keys.add(key);
    if ((old === undefined) !== (record === undefined)) {
      this.#present[key >>> 5] = (this.#present[key >>> 5] as number) ^ (1 << (key & 31));
    }
    this.#records[key] = record;
  }

  #lease(lease: string): LeaseState {
    let state = this.#leases.get(lease);
    if (state === undefined) {
      state = { alive: false, keys: new Set() };
      this.#leases.set(lease, state);
    }
    return state;
  }

  /** Returns the first existing key ≥ `from`, or a value ≥ `high`. */
  #next(from: number, high: number): number {
    if (from >= high) return high;
    let word = from >>> 5;
    let bits = (this.#present[word] as number) & (-1 << (from & 31));
    while (bits === 0) {
      word++;
      if (word << 5 >= high) return high;
      bits = this.#present[word] as number;
    }
    return (word << 5) + (31 - Math.clz32(bits & -bits));
  }

  #wrong(expected: string, actual: string): false {
    if (this.explaining) this.mismatch = { expected, actual };
    return false;
  }

  #wrongKv(expected: HistoryKeyValue | undefined, actual: HistoryKeyValue | undefined): false {
    return this.#wrong(kvText(expected, actual), kvText(actual, expected));
  }
}

const tombstone = (key: string, modRevision: number): HistoryKeyValue => ({
  key,
  value: "",
  createRevision: 0,
  modRevision,
  version: 0,
  lease: "0",
});
