/*
 * The operations on one key of an independent register or text: their search, the verification of the order, and the
 * description of a contradiction.
 */

import { counted } from "../../../../core/text.ts";
import { never } from "../../../history/operations.ts";
import { characterStart, differingPart, looksAlike, quoteKey } from "../../../workloads/texts.ts";
import { orderShownMax, type Violation } from "../../verdict.ts";
import { CompiledKey } from "./compiled-key.ts";
import { smallestEvidence } from "./evidence.ts";
import type { Part } from "./in-turn.ts";
import { changed, fits, type KeyOperation, type KeyValue } from "./key-operation.ts";
import { searchKey } from "./key-search.ts";
import type { SearchLimits, SearchResult } from "./search.ts";
import { wrongValueOf } from "./wrong-value.ts";

export interface DescribedOperation extends KeyOperation {
  readonly id: number;
  /** For example `write "7" (line 3)`. */
  readonly text: string;
}

/** What all keys of a history have in common. */
export interface KeyDomain {
  /** The value before the first operation. */
  readonly initial: KeyValue;
  readonly textOf: (value: KeyValue) => string;
  /** The bytes of which `textOf` may show only a part. Default: the value itself. */
  readonly bytesOf?: (value: KeyValue) => string;
}

/** Longer evidence is shown only from its end, where the history became impossible. */
const evidenceShownMax = 16;
const openShownMax = 3;

export class OneKey implements Part {
  readonly #name: string;
  readonly #operations: readonly DescribedOperation[];
  readonly #domain: KeyDomain;
  #compiled: CompiledKey | undefined;
  #stuck = 0;

  /**
   * @param name names the key in texts, for example `"k3"` with quotes
   * @param operations sorted by call
   */
  constructor(name: string, operations: readonly DescribedOperation[], domain: KeyDomain) {
    this.#name = name;
    this.#operations = operations;
    this.#domain = domain;
  }

  get size(): number {
    return this.#operations.length;
  }

  search(limits: SearchLimits): SearchResult {
    this.#compiled ??= new CompiledKey(this.#operations);
    const found = searchKey(this.#compiled, this.#domain.initial, limits);
    if (found.type === "impossible") this.#stuck = found.stuck;
    return found;
  }

  /** Verifies an order: real time, completeness and a replay. */
  isLegal(order: readonly number[]): boolean {
    let value = this.#domain.initial;
    let latest = -1;
    const placed = new Uint8Array(this.#operations.length);
    for (const index of order) {
      const operation = this.#operations[index];
      if (operation === undefined || placed[index] === 1) return false;
      placed[index] = 1;
      latest = Math.max(latest, operation.call);
      if (latest > operation.ret || !fits(operation.before, value)) return false;
      value = changed(operation.change, value);
    }
    return this.#operations.every((operation, index) => placed[index] === 1 || operation.ret === never);
  }

  /** Describes the smallest contradiction that was found. The operations must have no order. */
  violation(): Violation {
    const evidence = smallestEvidence(this.#operations, this.#domain.initial, this.#stuck);
    const { operations, supporting, anyStart, explained } = evidence;
    const hidden = operations.length - evidenceShownMax;
    let text = hidden > 0 ? counted(hidden, "earlier operation") : "";
    let latestReturn = -1;
    const calls: number[] = [];
    for (const position of operations.slice(-evidenceShownMax)) {
      const operation = this.#operations[position] as DescribedOperation;
      if (text !== "") text += operation.call > latestReturn ? ", then " : ", at the same time ";
      text += operation.text;
      latestReturn = Math.max(latestReturn, operation.ret);
      calls.push(operation.id);
    }
    const others = counted(supporting, "further write");
    const more = supporting === 0 ? "" : `; no possible position of ${others} explains them either`;
    const start = anyStart ? ", whichever value preceded them" : "";
    const open = this.#operations.filter(
      ({ id, call, ret }) => ret === never && call < latestReturn && !calls.includes(id),
    );
    return {
      rule: "no-order",
      text: `no order of the operations on ${this.#name} explains these answers: ${text}${start}${more}`,
      calls,
      watches: [],
      ...(open.length > 0 && { openCalls: open.slice(-openShownMax).map(({ id }) => id) }),
      ...(explained === undefined ? {} : this.#longestOrder(explained, calls)),
    };
  }

  /** Continues a legal order with answered operations until none fits. */
  #longestOrder(explained: readonly number[], evidence: readonly number[]): Pick<Violation, "order" | "wrongAnswer"> {
    const { initial, textOf, bytesOf = String } = this.#domain;
    const order = explained.map((position) => this.#operations[position] as DescribedOperation);
    let value = order.reduce((before, { change }) => changed(change, before), initial);
    const placed = new Set(explained);
    const open = this.#operations.filter(({ ret }, position) => ret < never && !placed.has(position));
    const firstReturn = open.reduce((first, { ret }) => Math.min(first, ret), never);
    const next = open.filter(({ call }) => call < firstReturn);
    for (let at = 0; at < next.length; at++) {
      const operation = next[at] as DescribedOperation;
      if (!fits(operation.before, value)) continue;
      value = changed(operation.change, value);
      order.push(...next.splice(at, 1));
      at = -1;
    }
    const state = `${this.#name} ${value === undefined ? "does not exist" : `has the value ${textOf(value)}`}`;
    next.sort((a, b) => a.ret - b.ret);
    const rejected = next.map((operation) => {
      const { id, text, before } = operation;
      const found =
        before.type !== "is" ? "another value" : before.value === undefined ? "no key" : textOf(before.value);
      const looksEqual = before.type === "is" && value !== undefined && looksAlike(found, textOf(value));
      const [own, held] = looksEqual ? [bytesOf(before.value), bytesOf(value)] : ["", ""];
      const reason = `it found ${found}${differingPart(own, held)}, but ${state}${differingPart(held, own)}`;
      const remark = this.#findsUnwritten(operation) ? "; no call had written the value that it found" : "";
      return { call: id, text, reason: reason + remark };
    });
    const last = order.slice(-orderShownMax).map(({ id, text }) => ({ call: id, text }));
    const wrong = next.slice(0, 1).find(({ id }) => evidence.includes(id));
    const wrongAnswer =
      wrong && wrongValueOf(wrong, { name: this.#name, operations: this.#operations, order, initial, textOf, bytesOf });
    return { order: { length: order.length, last, state, rejected }, ...(wrongAnswer && { wrongAnswer }) };
  }

  /** Whether no write that began before its return can have given the value that the operation found. */
  #findsUnwritten({ before, ret }: KeyOperation): boolean {
    if (before.type !== "is" || before.value === undefined || before.value === this.#domain.initial) return false;
    const mayGive = ({ change }: KeyOperation): boolean =>
      change.type === "append" || (change.type === "set" && change.value === before.value);
    return !this.#operations.some((other) => other.call < ret && mayGive(other));
  }
}

/** Describes the bytes that an operation found or wrote. The end of a long text usually tells more than its middle. */
export function valueText(value: KeyValue): string {
  if (value === undefined) return "nothing";
  const text = String(value);
  if (text.length <= 60) return quoteKey(text);
  return quoteKey(`${text.slice(0, characterStart(text, 20))}…${text.slice(characterStart(text, text.length - 36))}`);
}
