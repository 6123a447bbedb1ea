/*
 * A read that may be too long for one step: a range, a transaction of only compares and ranges, or a hash of the key
 * space. Writes are applied between its slices. The answer shows one revision all the same: the current one when the
 * read began, or the one that the request names. The store keeps what the read needs until it ends.
 * Source: etcd v3 API, KV.Range, KV.Txn, Maintenance.HashKV.
 */
import { assert } from "../assert.ts";
import type { KeyCounts } from "../counts.ts";
import type { RefusalName } from "../errors.ts";
import type { Revision } from "../ids.ts";
import type { AnswerRoom } from "../mvcc/answer-memory.ts";
import type { Hold } from "../mvcc/compaction.ts";
import type { Store } from "../mvcc/store.ts";
import type { Answer, HashKvRequest, RangeRequest, TxnAnswer, TxnRequest, TxnResponse } from "../request.ts";
import type { Sliced } from "../sliced.ts";
import { allHold, type KeySpace, type Outcome } from "./txn.ts";

export type LongRequest = RangeRequest | TxnRequest | HashKvRequest;

export class LongRead {
  /** Revision of the store when the read began, for the header of the answer. */
  readonly revision: Revision;
  readonly #store: Store;
  readonly #hold: Hold;
  readonly #work: Sliced<Outcome<Answer>>;
  readonly #room: AnswerRoom;

  constructor(store: Store, heldRevision: number, work: Sliced<Outcome<Answer>>, room: AnswerRoom) {
    this.#room = room;
    this.revision = store.currentRevision;
    this.#store = store;
    this.#hold = store.hold(heldRevision);
    this.#work = work;
  }

  /** False after a snapshot has replaced the store. The read cannot continue. */
  get isCurrent(): boolean {
    return this.#store.isCurrent(this.#hold);
  }

  /**
   * Reads on until the cost of this slice reaches the limit; see costOf.
   *
   * @returns the cost, and the outcome once the read is complete
   */
  advance(costMax: number): { readonly cost: number; readonly outcome: Outcome<Answer> | undefined } {
    assert(this.isCurrent, "a read ends with the store that it began on");
    let cost = 0;
    while (cost < costMax) {
      const piece = this.#work.next();
      if (piece.done === true) {
        this.end();
        return { cost, outcome: this.#room.isClosed ? { ok: false, refusal: "answerTooLarge" } : piece.value };
      }
      cost += piece.value;
    }
    return { cost, outcome: undefined };
  }

  /** Releases what the read holds. Call it when the read is given up. */
  end(): void {
    this.#store.release(this.#hold);
    this.#room.release();
  }
}

export function beginRead(
  { store, counts }: KeySpace,
  request: LongRequest,
  room: AnswerRoom,
): { readonly ok: true; readonly read: LongRead } | { readonly ok: false; readonly refusal: RefusalName } {
  if (request.type === "txn") {
    const oldest = [...request.success, ...request.failure].map((operation) => revisionRead(store, operation));
    return {
      ok: true,
      read: new LongRead(
        store,
        Math.min(store.currentRevision, ...oldest),
        readTxn(store, request, counts, room),
        room,
      ),
    };
  }
  const refusal = store.refusalAt(request.revision);
  if (refusal !== undefined) return { ok: false, refusal };
  // A hash covers everything that the last compaction keeps.
  if (request.type === "hashKv")
    return { ok: true, read: new LongRead(store, store.compactedTo, readHash(store, request), room) };
  counts.ranges += 1;
  const at = revisionRead(store, request);
  return { ok: true, read: new LongRead(store, at, readRange(store, request, at, room), room) };
}

/** The revision at which an operation reads. */
const revisionRead = (store: Store, operation: TxnRequest["success"][number]): number =>
  operation.type === "range" && operation.revision > 0 ? operation.revision : store.currentRevision;

function* readRange(store: Store, request: RangeRequest, at: number, room: AnswerRoom): Sliced<Outcome<Answer>> {
  return { ok: true, answer: yield* store.rangeAt(request, at, room) };
}

function* readHash(store: Store, { revision }: HashKvRequest): Sliced<Outcome<Answer>> {
  const { hash, compactRevision, hashRevision } = yield* store.hashAt(revision);
  return { ok: true, answer: { type: "hashKv", hash, compactRevision, hashRevision } };
}

/** As in applyTxn, all compares are evaluated first, and then all revisions are checked before anything is read. */
function* readTxn(store: Store, request: TxnRequest, counts: KeyCounts, room: AnswerRoom): Sliced<Outcome<TxnAnswer>> {
  const revision = store.currentRevision;
  // Checked now: the answer must not depend on a compaction between two slices.
  const refusals = { success: refusalOf(store, request.success), failure: refusalOf(store, request.failure) };
  const succeeded = yield* allHold(store, request.compares, revision);
  const branch = succeeded ? "success" : "failure";
  const refusal = refusals[branch];
  if (refusal !== undefined) return { ok: false, refusal };
  const responses: TxnResponse[] = [];
  for (const operation of request[branch]) {
    assert(operation.type === "range", "a transaction that is served like a read contains only ranges");
    const at = operation.revision > 0 ? operation.revision : revision;
    responses.push({ revision, answer: yield* store.rangeAt(operation, at, room) });
  }
  counts.ranges += responses.length;
  if (responses.length > 1) counts.txns += 1;
  return { ok: true, answer: { type: "txn", succeeded, responses } };
}

function refusalOf(store: Store, operations: TxnRequest["success"]): RefusalName | undefined {
  for (const operation of operations) {
    const refusal = operation.type === "range" ? store.refusalInTxn(operation.revision) : undefined;
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}
