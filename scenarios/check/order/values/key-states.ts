/*
 * Numbers the values that one key can have. Values that no later answer can tell apart get the same number, so a search
 * recognizes equivalent configurations, and long texts are never built by appending.
 *
 * Each value that a condition mentions has a position, in sorted order if there are appends. A state is known by the mentioned values that begin with it:
 * those with low ≤ position < high can still be reached by appending. All values that no condition can mention any more
 * are the state `other`.
 */
import { compareText } from "../../../history/operations.ts";
import type { KeyOperation, KeyValue } from "./key-operation.ts";

export class KeyStates {
  static readonly other = 0;
  readonly hasAppends: boolean;
  /** Sorted texts of the mentioned values; empty without appends, because equality is then all that counts. */
  readonly #values: readonly string[] = [];
  readonly #positions = new Map<KeyValue, number>();
  /** For each state: the position of the value itself, or −1. */
  readonly equal: number[] = [-1];
  readonly low: number[] = [0];
  readonly high: number[] = [0];
  readonly #length: number[] = [0];
  readonly #numbers = new Map<number, number>();
  readonly #appended = new Map<string, number>();

  constructor(operations: readonly KeyOperation[]) {
    this.hasAppends = operations.some((operation) => operation.change.type === "append");
    const positions = this.#positions;
    for (const { before } of operations) {
      if (before.type !== "any" && !positions.has(before.value)) positions.set(before.value, positions.size);
    }
    if (this.hasAppends) {
      const sorted = [...positions.keys()].sort((a, b) => compareText(textOf(a), textOf(b)));
      for (const [position, value] of sorted.entries()) positions.set(value, position);
      this.#values = sorted.map(textOf);
      return;
    }
    for (let position = 0; position < positions.size; position++) {
      this.equal.push(position);
      this.low.push(position);
      this.high.push(position + 1);
    }
  }

  /** Number of mentioned values. */
  get valueCount(): number {
    return this.#positions.size;
  }

  /** Returns the position of a value that a condition mentions; −1 for any other. */
  positionOf(value: KeyValue): number {
    return this.#positions.get(value) ?? -1;
  }

  stateOf(value: KeyValue): number {
    if (!this.hasAppends) return this.positionOf(value) + 1;
    const text = textOf(value);
    const low = this.#lowerBound(text, 0, 0, this.#values.length);
    return this.#state(low, this.#upperBound(text, 0, low, this.#values.length), text.length);
  }

  append(state: number, text: string): number {
    if (text === "" || state === KeyStates.other) return state;
    const name = `${state} ${text}`;
    const known = this.#appended.get(name);
    if (known !== undefined) return known;
    const length = this.#length[state] as number;
    const low = this.#lowerBound(text, length, this.low[state] as number, this.high[state] as number);
    const high = this.#upperBound(text, length, low, this.high[state] as number);
    const next = this.#state(low, high, length + text.length);
    this.#appended.set(name, next);
    return next;
  }

  #state(low: number, high: number, length: number): number {
    if (low >= high) return KeyStates.other;
    const name = low * 2 ** 30 + length;
    const known = this.#numbers.get(name);
    if (known !== undefined) return known;
    const state = this.low.length;
    this.#numbers.set(name, state);
    this.low.push(low);
    this.high.push(high);
    this.#length.push(length);
    this.equal.push(this.#values[low]?.length === length ? low : -1);
    return state;
  }

  /** Returns the first position in [low, high) whose value continues with `text` or something larger after `from`. */
  #lowerBound(text: string, from: number, low: number, high: number): number {
    let [start, end] = [low, high];
    while (start < end) {
      const middle = (start + end) >>> 1;
      if (this.#part(middle, from, text.length) < text) start = middle + 1;
      else end = middle;
    }
    return start;
  }

  /** Returns the end of the values from `low` on that continue with `text`. */
  #upperBound(text: string, from: number, low: number, high: number): number {
    let [start, end] = [low, high];
    while (start < end) {
      const middle = (start + end) >>> 1;
      if (this.#part(middle, from, text.length) === text) start = middle + 1;
      else end = middle;
    }
    return start;
  }

  #part(position: number, from: number, length: number): string {
    return (this.#values[position] as string).slice(from, from + length);
  }
}

/** A text begins with another one if its value does. An absent key is the beginning of no value. */
const textOf = (value: KeyValue): string => (value === undefined ? "-" : `=${value}`);
