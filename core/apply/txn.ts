/*
 * Applies writes to the key space: puts, deletes and transactions. A transaction has three passes, each over the whole
 * tree of nested transactions:
 * 1. Evaluate every compare, nested ones too, against the state before the transaction. This selects the branches.
 * 2. Check every operation of these branches against the same state. The first refusal ends the transaction without
 *    effect.
 * 3. Run the operations in order. Each sees the changes of the earlier ones.
 *
 * Why compares are evaluated first: with put a=1, then a nested "if a=1 then …", the nested compare must see the old a.
 *
 * The functions here also attach keys to leases and detach them. Deletes and transactions can cover any number of keys,
 * so they run in slices. Ranges and previous values are read only while the room of the answer is open. No change
 * depends on them.
 * Source: etcd v3 API, KV.Put, KV.DeleteRange, KV.Txn.
 */

import { assert, unreachable } from "../assert.ts";
import { compareBytes, textOfBytes } from "../bytes/bytes.ts";
import type { KeyCounts } from "../counts.ts";
import { reached } from "../coverage/reached.ts";
import type { RefusalName } from "../errors.ts";
import { noLease, type Revision, revisionOf } from "../ids.ts";
import type { Lessor } from "../lease/lessor.ts";
import { type AnswerRoom, memoryOfOne } from "../mvcc/answer-memory.ts";
import type { Store } from "../mvcc/store.ts";
import type {
  Compare,
  CompareOperand,
  CompareResult,
  DeleteRangeAnswer,
  DeleteRangeRequest,
  KeyValue,
  PutAnswer,
  PutRequest,
  RangeRequest,
  TxnAnswer,
  TxnOperation,
  TxnRequest,
  TxnResponse,
} from "../request.ts";
import { costOf, type Sliced } from "../sliced.ts";

/** The state that a write reads and changes. */
export interface KeySpace {
  readonly store: Store;
  readonly lessor: Lessor;
  readonly counts: KeyCounts;
}

/** The selected branch of a transaction and, in order, of every nested transaction in that branch. */
interface Path {
  readonly succeeded: boolean;
  readonly nested: readonly Path[];
}

export type Outcome<Body> =
  { readonly ok: true; readonly answer: Body } | { readonly ok: false; readonly refusal: RefusalName };

/** Applies a put outside a transaction. */
export function applyPut(space: KeySpace, request: PutRequest, room: AnswerRoom): Outcome<PutAnswer> {
  const refusal = refusalOfPut(space, request);
  reached("lease/put-with-missing-lease", refusal === "leaseNotFound");
  return refusal === undefined ? { ok: true, answer: put(space, request, room) } : { ok: false, refusal };
}

export function* applyDeleteRange(
  space: KeySpace,
  request: DeleteRangeRequest,
  room: AnswerRoom,
): Sliced<DeleteRangeAnswer> {
  const { store, lessor } = space;
  space.counts.deletes += 1;
  const prevKvs = request.prevKv ? (yield* store.rangeAt(rangeOf(request), store.readRevision, room)).keyValues : [];
  const deleted = yield* store.deleteRange(request, (text) => lessor.detach(text));
  return { type: "deleteRange", deleted, prevKvs };
}

const rangeOf = ({ key, rangeEnd }: DeleteRangeRequest): RangeRequest => ({
  type: "range",
  key,
  rangeEnd,
  limit: 0,
  revision: 0,
  sortOrder: "none",
  sortTarget: "key",
  serializable: false,
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
});

export function* applyTxn(space: KeySpace, request: TxnRequest, room: AnswerRoom): Sliced<Outcome<TxnAnswer>> {
  const path = yield* choosePath(space.store, request);
  const refusal = refusalOfPath(space, request, path);
  reached("mvcc/transaction-refused", refusal !== undefined);
  if (refusal !== undefined) return { ok: false, refusal };
  const answer = yield* runPath(space, request, path, room);
  if (operationCount(answer) > 1) space.counts.txns += 1;
  return { ok: true, answer };
}

// ---- pass 1: compares ------------------------------------------------------------------------------------------

function* choosePath(store: Store, request: TxnRequest): Sliced<Path> {
  const succeeded = yield* allHold(store, request.compares, store.currentRevision);
  const nested: Path[] = [];
  for (const operation of branchOf(request, succeeded)) {
    if (operation.type === "txn") nested.push(yield* choosePath(store, operation));
  }
  return { succeeded, nested };
}

const branchOf = (request: TxnRequest, succeeded: boolean): readonly TxnOperation[] =>
  succeeded ? request.success : request.failure;

/** Whether all compares hold at that revision. */
export function* allHold(store: Store, compares: readonly Compare[], revision: Revision): Sliced<boolean> {
  for (const compare of compares) {
    const evaluation = evaluate(compare);
    yield* store.forEachAt(compare, revision, evaluation.visit);
    if (!evaluation.holds()) return false;
  }
  return true;
}

/**
 * Evaluates a compare. Pass the live keys of its range to `visit` until that returns false. `holds` then returns true
 * when all of them satisfy the compare. Without live keys it evaluates the compare for a missing key.
 */
function evaluate(compare: Compare): {
  readonly visit: (keyValue: KeyValue) => boolean;
  readonly holds: () => boolean;
} {
  let found = false;
  let all = true;
  const visit = (keyValue: KeyValue): boolean => {
    found = true;
    all = holdsFor(compare, keyValue);
    return all;
  };
  return { visit, holds: () => (found ? all : holdsFor(compare, undefined)) };
}

function holdsFor(compare: Compare, keyValue: KeyValue | undefined): boolean {
  const { operand } = compare;
  // A missing key has no value, so every compare of its value is false, including "not equal".
  if (operand.target === "value" && keyValue === undefined) return false;
  return satisfies(differenceTo(operand, keyValue), compare.result);
}

/** Sign of (stored − given). For a missing key the stored number is 0. */
function differenceTo(operand: CompareOperand, keyValue: KeyValue | undefined): number {
  switch (operand.target) {
    case "version":
      return (keyValue?.version ?? 0) - operand.number;
    case "create":
      return (keyValue?.createRevision ?? 0) - operand.number;
    case "mod":
      return (keyValue?.modRevision ?? 0) - operand.number;
    case "value":
      return keyValue === undefined ? 0 : compareBytes(keyValue.value, operand.value);
    case "lease": {
      const lease = keyValue?.lease ?? noLease;
      return lease < operand.lease ? -1 : lease > operand.lease ? 1 : 0;
    }
    case "unknown":
      return 0;
    default:
      return unreachable(operand);
  }
}

function satisfies(difference: number, result: CompareResult): boolean {
  switch (result) {
    case "equal":
      return difference === 0;
    case "greater":
      return difference > 0;
    case "less":
      return difference < 0;
    case "notEqual":
      return difference !== 0;
    case "unknown":
      return true;
    default:
      return unreachable(result);
  }
}

// ---- pass 2: checks against the state before ---------------------------------------------------------------------

function refusalOfPath(space: KeySpace, request: TxnRequest, path: Path): RefusalName | undefined {
  let nested = 0;
  for (const operation of branchOf(request, path.succeeded)) {
    let refusal: RefusalName | undefined;
    if (operation.type === "range") refusal = space.store.refusalInTxn(operation.revision);
    else if (operation.type === "put") refusal = refusalOfPut(space, operation);
    else if (operation.type === "txn") refusal = refusalOfPath(space, operation, nestedPath(path, nested++));
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

/** The lease is checked before the key, as in etcd 3.7. */
const refusalOfPut = (space: KeySpace, request: PutRequest): RefusalName | undefined =>
  refusalOfLease(space, request) ?? refusalOfMissingKey(space, request);

function refusalOfLease(space: KeySpace, request: PutRequest): RefusalName | undefined {
  return request.lease !== noLease && !space.lessor.has(request.lease) ? "leaseNotFound" : undefined;
}

function refusalOfMissingKey(space: KeySpace, request: PutRequest): RefusalName | undefined {
  return (request.ignoreValue || request.ignoreLease) && !space.store.has(request.key) ? "keyNotFound" : undefined;
}

function nestedPath(path: Path, position: number): Path {
  const nested = path.nested[position];
  assert(nested !== undefined, "every nested transaction of a taken branch has its path");
  return nested;
}

// ---- pass 3: running -------------------------------------------------------------------------------------------

function* runPath(space: KeySpace, request: TxnRequest, path: Path, room: AnswerRoom): Sliced<TxnAnswer> {
  const responses: TxnResponse[] = [];
  let nested = 0;
  for (const operation of branchOf(request, path.succeeded)) {
    assert(operation.type !== "empty", "an empty operation is refused before it is replicated");
    switch (operation.type) {
      case "txn":
        reached("mvcc/nested-transaction");
        // The answer of a nested transaction has an empty header: revision 0.
        responses.push({
          revision: revisionOf(0),
          answer: yield* runPath(space, operation, nestedPath(path, nested++), room),
        });
        break;
      case "range": {
        space.counts.ranges += 1;
        const at = operation.revision > 0 ? operation.revision : space.store.readRevision;
        reached("mvcc/transaction-read-after-write", at > space.store.currentRevision);
        responses.push(responseOf(space, yield* space.store.rangeAt(operation, at, room)));
        break;
      }
      case "put":
        responses.push(responseOf(space, put(space, operation, room)));
        yield costOf(1, operation.key.length + operation.value.length);
        break;
      case "deleteRange":
        responses.push(responseOf(space, yield* applyDeleteRange(space, operation, room)));
        break;
      default:
        unreachable(operation);
    }
  }
  return { type: "txn", succeeded: path.succeeded, responses };
}

/** A response has the revision before the transaction until the first change, then the one after it. */
const responseOf = ({ store }: KeySpace, answer: TxnResponse["answer"]): TxnResponse => ({
  revision: store.readRevision,
  answer,
});

/** Number of operations that ran, without nested transactions themselves. */
function operationCount({ responses }: TxnAnswer): number {
  let count = 0;
  for (const { answer } of responses) count += answer.type === "txn" ? operationCount(answer) : 1;
  return count;
}

/** Without `ignoreLease`, the key is then attached to the request's lease, or to none if that is 0. */
function put(space: KeySpace, request: PutRequest, room: AnswerRoom): PutAnswer {
  const { store, lessor, counts } = space;
  let old: KeyValue | undefined;
  const showsOld = request.prevKv && !room.isClosed;
  if (showsOld || request.ignoreValue) old = store.get(request.key);
  else if (request.ignoreLease) old = store.getWithoutValue(request.key);
  const value = request.ignoreValue && old !== undefined ? old.value : request.value;
  const lease = request.ignoreLease && old !== undefined ? old.lease : request.lease;
  reached("lease/kept-by-put", request.ignoreLease && lease !== noLease);
  store.put(request.key, value, lease);
  counts.puts += 1;
  counts.putBytes += request.key.length + value.length;
  if (lease !== noLease && lessor.has(lease)) lessor.attach(lease, textOfBytes(request.key));
  else if (lessor.hasAttachments) lessor.detach(textOfBytes(request.key));
  if (showsOld && old !== undefined) room.take(memoryOfOne(old));
  return { type: "put", prevKv: showsOld ? old : undefined };
}
