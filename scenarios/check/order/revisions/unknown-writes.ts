/*
 * An index of writes with an unknown outcome by their possible effects: the key-value that they put, or the key that
 * they delete. The search for the writer of an observed revision then tries only those that fit.
 */
import type { HistoryKeyValue } from "../../../history/history.ts";
import { keepsValue, type Op, type Step } from "../../../history/operations.ts";
import type { Fact } from "./revision-claims.ts";

export class UnknownWrites {
  /** Sorted by call, as are all results. */
  readonly all: readonly Op[];
  readonly #removers: RemoverIndex;
  readonly #byContent: ReadonlyMap<string, readonly Op[]>;

  constructor(all: readonly Op[]) {
    this.all = all;
    this.#byContent = contentIndex(all);
    this.#removers = new RemoverIndex(all);
  }

  thatPut(kv: { readonly key: string; readonly value: string }): readonly Op[] {
    const exact = this.#byContent.get(contentKey(kv)) ?? [];
    const keeping = this.#byContent.get(anyValueKey(kv.key));
    return keeping === undefined ? exact : [...new Set([...exact, ...keeping])].sort((a, b) => a.index - b.index);
  }

  /** @param shown the key-value that was observed, if any; without observations this returns all writes */
  thatMayHaveDone(facts: readonly Fact[], shown: HistoryKeyValue | undefined): readonly Op[] {
    if (shown !== undefined) return this.thatPut(shown);
    const deleted = facts.find((fact) => fact.kv === undefined);
    if (deleted === undefined) return this.all;
    return this.#removers.of(deleted.key);
  }
}

/** Unknown writes by the keys that they may delete. */
class RemoverIndex {
  readonly #byKey = new Map<number, Op[]>();
  /** Range deletes and revokes, which may delete any key. */
  readonly #wide: Op[] = [];
  readonly #merged = new Map<number, readonly Op[]>();

  constructor(unknown: readonly Op[]) {
    for (const op of unknown) this.#add(op, op.step);
  }

  /** Sorted by call. */
  of(key: number): readonly Op[] {
    let merged = this.#merged.get(key);
    if (merged === undefined) {
      const own = this.#byKey.get(key) ?? [];
      merged = this.#wide.length === 0 ? own : [...new Set([...own, ...this.#wide])].sort((a, b) => a.index - b.index);
      this.#merged.set(key, merged);
    }
    return merged;
  }

  #add(op: Op, step: Step): void {
    if (step.kind === "revoke" || (step.kind === "delete" && step.high !== step.low + 1)) {
      if (this.#wide.at(-1) !== op) this.#wide.push(op);
    } else if (step.kind === "delete") {
      const list = this.#byKey.get(step.low);
      if (list === undefined) this.#byKey.set(step.low, [op]);
      else if (list.at(-1) !== op) list.push(op);
    }
    for (const inner of step.txn?.success ?? []) this.#add(op, inner);
    for (const inner of step.txn?.failure ?? []) this.#add(op, inner);
  }
}

const contentKey = (kv: { readonly key: string; readonly value: string }): string =>
  `${kv.key.length}:${kv.key}${kv.value}`;

/** For puts that keep the value: they can write any value. */
const anyValueKey = (key: string): string => `*${key}`;

/** Returns the unknown writes by the key-values that they may put. */
function contentIndex(unknown: readonly Op[]): Map<string, Op[]> {
  const index = new Map<string, Op[]>();
  const add = (step: Step, op: Op): void => {
    if (step.source.op === "put") {
      const key = keepsValue(step) ? anyValueKey(step.source.key) : contentKey(step.source);
      const list = index.get(key);
      if (list === undefined) index.set(key, [op]);
      else if (list.at(-1) !== op) list.push(op);
    }
    for (const inner of step.txn?.success ?? []) add(inner, op);
    for (const inner of step.txn?.failure ?? []) add(inner, op);
  };
  for (const op of unknown) add(op.step, op);
  return index;
}
