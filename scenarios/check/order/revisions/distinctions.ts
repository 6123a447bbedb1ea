/*
 * Tells which differences between writes, and between key-values, an operation or a watch of the history could notice.
 *
 * A value or a revision matters only if an answer or an event contains it, or a compare names it. All others behave
 * alike: an answer that would show one of them is wrong, and a compare for equality fails. This does not hold if the
 * history compares or sorts them by size; then all of them matter, unless the search is rough (revision-order.ts).
 */
import type { HistoryKeyValue, OperationAnswer } from "../../../history/history.ts";
import { type CompactHistory, keepsLease, keepsValue, type Op, type Step } from "../../../history/operations.ts";

export class Distinctions {
  readonly #values = new Set<string>();
  /** Revisions of creation and of change. */
  readonly #revisions = new Set<number>();
  /** What the history compares or sorts by size. */
  readonly #bySize = { values: false, revisions: false };
  readonly #isRough: boolean;
  readonly #valueNumbers = new Map<string, number>();
  readonly #effects = new Map<Op, string>();

  /** @param isRough sizes never matter */
  constructor({ ops, watches }: CompactHistory, isRough: boolean) {
    this.#isRough = isRough;
    for (const { step, answer } of ops) {
      this.#noteStep(step);
      if (answer !== undefined) this.#noteAnswer(answer);
    }
    for (const { reply } of watches.flatMap(({ replies }) => replies)) {
      for (const { kv, prevKv } of reply.events) {
        this.#noteShown(kv);
        this.#noteShown(prevKv);
      }
    }
  }

  /** False if differences are ignored that the history might notice. */
  get isExact(): boolean {
    return !this.#isRough || !(this.#bySize.values || this.#bySize.revisions);
  }

  /** Returns the same text for two unanswered writes if they differ only in values that do not matter. */
  ofWrite(op: Op): string {
    const text = this.#effects.get(op) ?? JSON.stringify(this.#effectOf(op.step));
    this.#effects.set(op, text);
    return text;
  }

  /** Returns the same text for two key-values of one key if they differ only in what does not matter. */
  ofRecord(record: HistoryKeyValue | undefined): string {
    if (record === undefined) return "";
    const { value, createRevision, modRevision, version, lease } = record;
    return `${this.#value(value)} ${this.#revision(createRevision)} ${this.#revision(modRevision)} ${version} ${lease}`;
  }

  #effectOf(step: Step): unknown {
    const { kind, low, high, lease, revision, txn } = step;
    if (txn === undefined) {
      return [kind, low, high, lease, revision, this.#value(step.value), keepsValue(step), keepsLease(step)];
    }
    const branches = [txn.success, txn.failure].map((branch) => branch.map((inner) => this.#effectOf(inner)));
    return [txn.compares.map(({ source }) => source), ...branches];
  }

  /** Values can be long, so each gets a number. 0: it does not matter. */
  #value(value: string): number {
    if (!this.#values.has(value) && (this.#isRough || !this.#bySize.values)) return 0;
    const number = this.#valueNumbers.get(value) ?? this.#valueNumbers.size + 1;
    this.#valueNumbers.set(value, number);
    return number;
  }

  #revision(revision: number): number {
    return !this.#revisions.has(revision) && (this.#isRough || !this.#bySize.revisions) ? 0 : revision;
  }

  #noteStep({ source, txn }: Step): void {
    if (source.op === "range") {
      if (source.sortTarget === "value") this.#bySize.values = true;
      if (source.sortTarget === "create" || source.sortTarget === "mod") this.#bySize.revisions = true;
    }
    if (txn === undefined) return;
    for (const { source: compare } of txn.compares) {
      const isBySize = compare.result !== "equal" && compare.result !== "notEqual";
      if (compare.target === "value") {
        if (isBySize) this.#bySize.values = true;
        this.#values.add(String(compare.operand));
      } else if (compare.target === "create" || compare.target === "mod") {
        // A compare with 0 only asks whether the key exists.
        if (isBySize && Number(compare.operand) !== 0) this.#bySize.revisions = true;
        this.#revisions.add(Number(compare.operand));
      }
    }
    for (const inner of [...txn.success, ...txn.failure]) this.#noteStep(inner);
  }

  #noteAnswer(answer: OperationAnswer): void {
    if (answer.op === "range") for (const kv of answer.kvs) this.#noteShown(kv);
    else if (answer.op === "put") this.#noteShown(answer.prevKv);
    else if (answer.op === "deleteRange") for (const kv of answer.prevKvs ?? []) this.#noteShown(kv);
    else if (answer.op === "txn") for (const inner of answer.responses) this.#noteAnswer(inner);
  }

  #noteShown(kv: HistoryKeyValue | undefined): void {
    if (kv === undefined) return;
    this.#values.add(kv.value);
    this.#revisions.add(kv.createRevision).add(kv.modRevision);
  }
}
