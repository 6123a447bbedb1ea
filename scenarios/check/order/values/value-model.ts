/*
 * The store as a model for the search: the values and leases of a group of keys, without revisions.
 *
 * A compare with a revision or version cannot be evaluated here. The model trusts the recorded branch; without a record
 * the search tries both. So "impossible" is a proof, while an order is one only after `verifyOrder` has accepted it.
 */
import { unreachable } from "../../../../core/index.ts";
import type { HistoryKeyValue, OperationAnswer } from "../../../history/history.ts";
import { listText } from "../../../history/operation-text.ts";
import {
  type CompiledCompare,
  compareText,
  contentAfter,
  type Op,
  type Step,
  unreported,
} from "../../../history/operations.ts";
import { quoteValue } from "../../../workloads/texts.ts";
import { compareHolds } from "../key-values.ts";
import type { SearchModel, SearchOperation } from "./search.ts";

/** One step of a group: an operation, or the expiry of a lease. */
export interface Move {
  readonly op: Op | undefined;
  readonly lease: string;
  readonly search: SearchOperation;
}

interface Cell {
  readonly value: string;
  readonly lease: string;
}
type State = ReadonlyMap<number, Cell>;

/** Limit for the keys of all states together. Each takes about 100 bytes. */
const cellsMax = 2 ** 21;

export class ValueModel implements SearchModel {
  readonly initial: number;
  readonly #names: readonly string[];
  readonly #moves: readonly Move[];
  readonly #states: State[] = [];
  readonly #numbers = new Map<string, number>();
  /** For each state: operation × 4 + choice → next state. */
  readonly #known: Map<number, number>[] = [];
  /** Values can be large, so the name of a state contains their numbers. */
  readonly #valueNumbers = new Map<string, number>();
  #cells = 0;
  extraSteps = 0;

  constructor(names: readonly string[], moves: readonly Move[]) {
    this.#names = names;
    this.#moves = moves;
    this.initial = this.#numberOf(new Map());
  }

  get isFull(): boolean {
    return this.#cells > cellsMax;
  }

  choices(operation: number): number {
    const op = this.#moves[operation]?.op;
    return op !== undefined && op.answer === undefined && hasOpaqueCompare(op.step) ? 2 : 1;
  }

  step(state: number, operation: number, choice: number): number {
    const known = this.#known[state] as Map<number, number>;
    const name = operation * 4 + choice;
    const cached = known.get(name);
    if (cached !== undefined) return cached;
    const move = this.#moves[operation] as Move;
    const before = this.#states[state] as State;
    this.extraSteps += before.size;
    const run = new ValueReplay(this.#names, before, this.choices(operation) === 2 ? choice === 0 : undefined);
    const fits = move.op === undefined ? run.endLease(move.lease) : run.execute(move.op.step, move.op.answer);
    const next = !fits ? -1 : run.after === before ? state : this.#numberOf(run.after);
    known.set(name, next);
    return next;
  }

  /** Describes the first keys of a state. */
  stateText(state: number): string {
    const cells = [...(this.#states[state] as State)].sort(([a], [b]) => a - b);
    const texts = cells.map(([key, { value }]) => `${quoteValue(this.#names[key] as string)} = ${quoteValue(value)}`);
    return cells.length === 0 ? "no keys" : listText(texts);
  }

  #numberOf(state: State): number {
    let name = "";
    for (const key of [...state.keys()].sort((a, b) => a - b)) {
      const cell = state.get(key) as Cell;
      const value = this.#valueNumbers.get(cell.value) ?? this.#valueNumbers.size;
      this.#valueNumbers.set(cell.value, value);
      name += `${key}:${cell.lease}:${value};`;
    }
    const known = this.#numbers.get(name);
    if (known !== undefined) return known;
    const number = this.#states.length;
    this.#cells += state.size + 1;
    this.#numbers.set(name, number);
    this.#states.push(state);
    this.#known.push(new Map());
    return number;
  }
}

/** Executes one operation on one state. The state is copied on the first write. */
class ValueReplay {
  after: State;
  readonly #before: State;
  readonly #opaque: boolean | undefined;
  readonly #names: readonly string[];
  #copy: Map<number, Cell> | undefined;

  constructor(names: readonly string[], before: State, opaque: boolean | undefined) {
    this.#names = names;
    this.#before = before;
    this.after = before;
    this.#opaque = opaque;
  }

  execute(step: Step, answer: OperationAnswer | undefined): boolean {
    switch (step.kind) {
      case "range":
        return step.revision > 0 || answer === undefined || (answer.op === "range" && this.#rangeFits(step, answer));
      case "put": {
        const old = this.after.get(step.low);
        if (answer !== undefined && step.source.op === "put" && step.source.prevKv === true) {
          if (answer.op !== "put" || answer.prevKv?.value !== old?.value) return false;
        }
        const content = contentAfter(step, old);
        if (content === undefined) return false;
        this.#write(step.low, { value: content.value, lease: content.lease });
        return true;
      }
      case "delete":
        return this.#delete(step, answer);
      case "txn":
        return this.#txn(step, answer);
      case "revoke":
        return this.endLease(step.lease);
      case "compact":
      case "grant":
      case "other":
        return true;
      default:
        return unreachable(step.kind);
    }
  }

  endLease(lease: string): boolean {
    for (const [key, cell] of [...this.after]) if (cell.lease === lease) this.#write(key, undefined);
    return true;
  }

  #delete(step: Step, answer: OperationAnswer | undefined): boolean {
    const keys = this.#keysIn(step);
    if (answer?.op === "deleteRange") {
      if (answer.deleted !== unreported && answer.deleted !== keys.length) return false;
      const shown = answer.prevKvs;
      if (shown !== undefined && !keys.every((key, at) => shown[at]?.value === this.after.get(key)?.value))
        return false;
    }
    for (const key of keys) this.#write(key, undefined);
    return true;
  }

  #txn(step: Step, answer: OperationAnswer | undefined): boolean {
    if (step.txn === undefined) return false;
    const recorded = answer?.op === "txn" ? answer.succeeded : this.#opaque;
    let judged: boolean | undefined = true;
    for (const compare of step.txn.compares) {
      const holds = this.#compare(compare);
      if (holds === false) judged = false;
      else if (holds === undefined && judged === true) judged = undefined;
    }
    if (recorded !== undefined && judged !== undefined && recorded !== judged) return false;
    const succeeded = judged ?? recorded ?? true;
    const branch = succeeded ? step.txn.success : step.txn.failure;
    if (answer?.op === "txn" && answer.responses.length !== branch.length) return false;
    const responses = answer?.op === "txn" ? answer.responses : undefined;
    return branch.every((inner, position) => this.execute(inner, responses?.[position]));
  }

  /** Returns undefined if only a revision or version could tell. */
  #compare(compare: CompiledCompare): boolean | undefined {
    const { source } = compare;
    let found = 0;
    let result: boolean | undefined = true;
    for (const key of keysIn(this.#before, compare)) {
      found++;
      const cell = this.#before.get(key) as Cell;
      const holds = isOpaque(compare) ? undefined : compareHolds(source, cellKv(cell));
      if (holds === false) return false;
      if (holds === undefined) result = undefined;
    }
    return found === 0 ? compareHolds(source, undefined) : result;
  }

  #rangeFits(step: Step, answer: OperationAnswer & { readonly op: "range" }): boolean {
    const { source } = step;
    if (source.op !== "range") return false;
    const keys = this.#keysIn(step);
    if (answer.count !== keys.length) return false;
    if (source.countOnly === true) return true;
    const limit = source.limit !== undefined && source.limit > 0 ? source.limit : keys.length;
    if (answer.more !== keys.length > limit || answer.kvs.length !== Math.min(limit, keys.length)) return false;
    const left = new Map(keys.map((key) => [this.#names[key] as string, (this.after.get(key) as Cell).value]));
    const rows = [...left];
    const target = source.sortTarget ?? "key";
    // An order by revisions or versions cannot be checked here. Each returned key must exist and appear once.
    if (target === "key" || (target === "value" && source.sortOrder !== undefined)) {
      const by = target === "key" ? 0 : 1;
      const sign = source.sortOrder === "descend" ? -1 : 1;
      rows.sort((x, y) => sign * compareText(x[by], y[by]));
      for (let at = 0; at < answer.kvs.length; at++) {
        const shown = answer.kvs[at] as HistoryKeyValue;
        if (source.keysOnly === true && by === 1) continue;
        if ((by === 0 ? shown.key : shown.value) !== rows[at]?.[by]) return false;
      }
    }
    for (const shown of answer.kvs) {
      const value = left.get(shown.key);
      if (value === undefined || shown.value !== (source.keysOnly === true ? "" : value)) return false;
      left.delete(shown.key);
    }
    return true;
  }

  #keysIn(step: { readonly low: number; readonly high: number }): number[] {
    return keysIn(this.after, step);
  }

  #write(key: number, cell: Cell | undefined): void {
    if (this.#copy === undefined) {
      this.#copy = new Map(this.after);
      this.after = this.#copy;
    }
    if (cell === undefined) this.#copy.delete(key);
    else this.#copy.set(key, cell);
  }
}

function keysIn(state: State, interval: { readonly low: number; readonly high: number }): number[] {
  if (interval.high === interval.low + 1) return state.has(interval.low) ? [interval.low] : [];
  const keys: number[] = [];
  for (const key of state.keys()) if (key >= interval.low && key < interval.high) keys.push(key);
  return keys.sort((a, b) => a - b);
}

/** An existing key has a revision ≥ 2 and a version ≥ 1. So only a compare with 0 has a certain result. */
function isOpaque(compare: CompiledCompare): boolean {
  const { target, operand } = compare.source;
  return target !== "value" && target !== "lease" && Number(operand) > 0;
}

function hasOpaqueCompare(step: Step): boolean {
  if (step.txn === undefined) return false;
  return (
    step.txn.compares.some(isOpaque) ||
    step.txn.success.some(hasOpaqueCompare) ||
    step.txn.failure.some(hasOpaqueCompare)
  );
}

const cellKv = (cell: Cell): HistoryKeyValue => ({
  key: "",
  value: cell.value,
  createRevision: 2,
  modRevision: 2,
  version: 1,
  lease: cell.lease,
});
