/*
 * Distinguishes answers that are certainly wrong from those that are wrong only in the order tried so far. The first kind
 * ends the search, because no choice of writers for the other revisions removes the contradiction.
 */
import type { HistoryKeyValue } from "../../../history/history.ts";
import { type CompactHistory, keepsValue, type Op, unreported } from "../../../history/operations.ts";
import type { KeyConstraints } from "./key-constraints.ts";
import type { RevisionClaims } from "./revision-claims.ts";
import type { UnknownWrites } from "./unknown-writes.ts";

export class CertainErrors {
  readonly #history: CompactHistory;
  readonly #claims: RevisionClaims;
  readonly #unknown: UnknownWrites;
  readonly #constraints: () => KeyConstraints;
  /** For each revision, the number of revisions up to it without a known writer. */
  readonly #unclaimedUpTo: Int32Array;

  /** @param known.constraints called only when needed, because building them takes time */
  constructor(
    history: CompactHistory,
    claims: RevisionClaims,
    known: { readonly unknown: UnknownWrites; readonly constraints: () => KeyConstraints },
  ) {
    this.#history = history;
    this.#claims = claims;
    this.#unknown = known.unknown;
    this.#constraints = known.constraints;
    this.#unclaimedUpTo = new Int32Array(claims.maxRevision + 1);
    for (let revision = history.startRevision + 1; revision <= claims.maxRevision; revision++) {
      const before = this.#unclaimedUpTo[revision - 1] as number;
      this.#unclaimedUpTo[revision] = before + (claims.writers[revision] === -1 ? 1 : 0);
    }
  }

  /** Returns true if the answer is wrong whatever the unknown writes did. */
  isCertain(op: Op, revision: number): boolean {
    if (this.#unclaimed(this.#history.startRevision, revision) === 0) return true;
    const { step, answer } = op;
    if (op.role === "ordered" && step.revision > 0) return false;
    if (answer?.op === "deleteRange" && step.high === step.low + 1) {
      return this.#isSteady(step.low, revision) && answer.deleted === 0;
    }
    if (answer?.op !== "range" || step.source.op !== "range") return false;
    const { keysOnly } = step.source;
    if (answer.kvs.some((row) => this.#isFalse(row, keysOnly === true, revision))) return true;
    return step.plain && answer.kvs.length === 0 && answer.count === 0 && this.#isSteady(step.low, revision);
  }

  /** Returns true if the last change of the key up to that revision is certainly an answered write. */
  #isSteady(key: number, revision: number): boolean {
    const written = this.#constraints().lastWrite(key, revision);
    return written > 0 && this.#unclaimed(written, revision) === 0;
  }

  /** Returns true if the key-value returned at that revision contradicts answered writes. */
  #isFalse(shown: HistoryKeyValue, keysOnly: boolean, revision: number): boolean {
    const key = this.#history.keyNumbers.get(shown.key);
    if (shown.modRevision === unreported || key === undefined) return false;
    const written = this.#constraints().lastWrite(key, revision);
    // There is an answered put of the key between the returned change and this read.
    if (shown.modRevision < written || shown.modRevision > revision) return true;
    const writer = this.#history.ops[this.#claims.writers[shown.modRevision] ?? -1];
    if (writer === undefined && !keysOnly && this.#unknown.thatPut(shown).length === 0) return true;
    if (writer?.step.kind === "put")
      return writer.step.low !== key || (!keysOnly && !keepsValue(writer.step) && writer.step.value !== shown.value);
    return this.#isSteady(key, revision) && shown.modRevision !== written;
  }

  /** Returns the number of revisions without a known writer in (after, upTo]. */
  #unclaimed(after: number, upTo: number): number {
    return (this.#unclaimedUpTo[upTo] as number) - (this.#unclaimedUpTo[after] as number);
  }
}
