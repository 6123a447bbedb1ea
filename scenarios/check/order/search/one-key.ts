/*
 * The operations on one key of an independent register or text: their search, the verification of the order, and the
 * description of a contradiction.
 */
import { never } from "../../../history/operations.ts";
import type { Violation } from "../../verdict.ts";
import { CompiledKey } from "./compiled-key.ts";
import { smallestEvidence } from "./evidence.ts";
import type { Part } from "./in-turn.ts";
import { changed, fits, type KeyOperation, type KeyValue } from "./key-operation.ts";
import { searchKey } from "./key-search.ts";
import type { SearchLimits, SearchResult } from "./search.ts";

export interface DescribedOperation extends KeyOperation {
  readonly id: number;
  /** For example `write "7" (line 3)`. */
  readonly text: string;
}

export class OneKey implements Part {
  /** Names the key in texts, for example `"k3"` with quotes. */
  readonly name: string;
  readonly initial: KeyValue;
  /** Sorted by call. */
  readonly operations: DescribedOperation[] = [];
  #compiled: CompiledKey | undefined;

  constructor(name: string, initial: KeyValue) {
    this.name = name;
    this.initial = initial;
  }

  get size(): number {
    return this.operations.length;
  }

  search(limits: SearchLimits): SearchResult {
    this.#compiled ??= new CompiledKey(this.operations);
    return searchKey(this.#compiled, this.initial, limits);
  }

  /** Verifies an order: real time, completeness and a replay. */
  isLegal(order: readonly number[]): boolean {
    let value = this.initial;
    let latest = -1;
    const placed = new Set<number>();
    for (const index of order) {
      const operation = this.operations[index];
      if (operation === undefined || placed.has(index)) return false;
      placed.add(index);
      latest = Math.max(latest, operation.call);
      if (latest > operation.ret || !fits(operation.before, value)) return false;
      value = changed(operation.change, value);
    }
    return this.operations.every((operation, index) => placed.has(index) || operation.ret === never);
  }

  /** Describes the smallest contradiction that was found. The operations must have no order. */
  violation(): Violation {
    const { operations, supporting, anyStart } = smallestEvidence(this.operations, this.initial);
    let text = "";
    let latestReturn = -1;
    const calls: number[] = [];
    for (const position of operations) {
      const operation = this.operations[position] as DescribedOperation;
      if (text !== "") text += operation.call > latestReturn ? ", then " : ", at the same time ";
      text += operation.text;
      latestReturn = Math.max(latestReturn, operation.ret);
      calls.push(operation.id);
    }
    const others = supporting === 1 ? "1 other write does" : `${supporting} other writes do`;
    const more = supporting === 0 ? "" : `; ${others} not help`;
    const start = anyStart ? ", whatever the value was before" : "";
    return {
      rule: "no-order",
      text: `no order of the operations on ${this.name} explains these answers: ${text}${start}${more}`,
      calls,
      watches: [],
    };
  }
}

/** Describes a value that an operation found or wrote. The end of a long text usually tells more than its middle. */
export function valueText(value: KeyValue): string {
  if (value === undefined) return "nothing";
  return JSON.stringify(value.length > 60 ? `${value.slice(0, 20)}…${value.slice(-36)}` : value);
}
