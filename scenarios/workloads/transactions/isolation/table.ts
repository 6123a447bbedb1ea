/*
 * Transactions as columns of integers, so that a million of them need no objects. Transactions and their steps are
 * numbered in the order in which they were added.
 */
import { assert } from "../../../../core/index.ts";
import type { Call } from "../../workload.ts";

export class TransactionTable {
  /** By transaction. */
  readonly outcomes: Call["outcome"][] = [];
  readonly calls: number[] = [];
  readonly returns: number[] = [];
  /** The client that has made it, if that is known. */
  readonly sessions: (number | undefined)[] = [];
  /** By step: its transaction, its key, and what it wrote or read. */
  readonly owners: number[] = [];
  readonly keys: number[] = [];
  readonly values: number[] = [];
  readonly isWrite: boolean[] = [];
  keyCount = 0;

  /** Add transactions in the order of their calls. `call` and `ret` are positions in the history. */
  begin({ outcome, call, ret }: Pick<Call, "outcome" | "call" | "ret">, session: number | undefined): void {
    this.sessions.push(session);
    this.outcomes.push(outcome);
    this.calls.push(call);
    this.returns.push(ret);
  }

  /** Adds a step to the last transaction. Only one that has committed has reads. Keys are numbered from 0. */
  step(isWrite: boolean, key: number, value: number): void {
    this.owners.push(this.outcomes.length - 1);
    this.keys.push(key);
    this.keyCount = Math.max(this.keyCount, key + 1);
    this.values.push(value);
    this.isWrite.push(isWrite);
  }

  ownerOf(step: number): number {
    return this.owners[step] ?? -1;
  }

  keyAt(step: number): number {
    return itemAt(this.keys, step);
  }

  valueAt(step: number): number {
    return this.values[step] ?? -1;
  }
}

/** A history of transactions, with the texts of its numbers. */
export interface TransactionHistory {
  readonly table: TransactionTable;
  /**
   * A write appends its value to a list, and the value of a read stands for items. Or a write replaces the value of a
   * register.
   */
  readonly data: { itemsOf(value: number): ArrayLike<number> } | { readonly initial: number };
  idOf(transaction: number): number;
  /** For example "call 7". */
  nameOf(transaction: number): string;
  /** One text for each of its steps. */
  stepTextsOf(transaction: number): readonly string[];
  keyText(key: number): string;
  writtenText(value: number): string;
  /** A long list is cut, but shows its end and the items at these positions. */
  readText(value: number, positions?: readonly number[]): string;
}

/** The positions of a column, sorted by their values. Those of value v lie between `starts[v]` and `starts[v + 1]`. */
export interface Groups {
  readonly starts: Int32Array;
  readonly positions: Int32Array;
}

/** A stable counting sort. @param count exceeds every value */
export function groupsOf(column: readonly number[], count: number): Groups {
  const starts = new Int32Array(count + 1);
  for (const value of column) starts[value] = (starts[value] ?? 0) + 1;
  for (let value = 1; value <= count; value++) starts[value] = (starts[value] ?? 0) + (starts[value - 1] ?? 0);
  const positions = new Int32Array(column.length);
  for (let position = column.length - 1; position >= 0; position--) {
    const value = column[position] ?? 0;
    const place = (starts[value] ?? 0) - 1;
    starts[value] = place;
    positions[place] = position;
  }
  return { starts, positions };
}

/** Returns an item that must exist. */
export function itemAt<Item>(column: readonly Item[], position: number): Item {
  const item = column[position];
  assert(item !== undefined, "the position lies within the column", position);
  return item;
}

/** As {@link itemAt}. A function that sees only one type of array is faster. */
export function intAt(column: Int32Array, position: number): number {
  const item = column[position];
  assert(item !== undefined, "the position lies within the column", position);
  return item;
}
