/*
 * Searches for an order of operations that respects real time and that a model accepts. The model assigns numbers to
 * its states.
 *
 * Source: Wing and Gong 1993; Lowe 2017 (memoization of configurations). In addition, operations that change nothing
 * are placed at once, operations with an unknown outcome only directly before one that needs them, and the number of
 * steps is limited.
 */
import { never } from "../../../history/operations.ts";
import { orderShownMax } from "../../verdict.ts";
import type { ConfigurationSet } from "./configurations.ts";

export interface SearchLimits {
  readonly steps: number;
  /** Reused between searches, so that they share one memory limit. */
  readonly tried: ConfigurationSet;
}

export interface SearchOperation {
  readonly call: number;
  /** {@link never}: unknown outcome, so the operation may be left out. */
  readonly ret: number;
  /** Operations with a smaller hint are tried first. The result does not depend on it. */
  readonly hint: number;
  /** Answered, and with this answer it never changes the state. */
  readonly idle: boolean;
}
export interface SearchModel {
  readonly initial: number;
  /** Number of effects that the operation may have had; usually 1. */
  choices(operation: number): number;
  /** @returns the next state, or −1 if the recorded answer is impossible */
  step(state: number, operation: number, choice: number): number;
  /** True if the states use all the memory that the model may have. */
  readonly isFull: boolean;
  /** Steps that the model has spent on large states, in addition to one for each call of `step`. */
  readonly extraSteps: number;
}
/** The order with the most answered operations that a search reached. Operations are given by their positions. */
export interface Deepest {
  readonly length: number;
  readonly last: readonly number[];
  readonly state: number;
  /** The answered operations that real time allows next, by their returns. */
  readonly next: readonly number[];
}
export type SearchResult =
  /** `order`: positions of the operations. Those with an unknown outcome may be missing. */
  | { readonly type: "order"; readonly order: readonly number[]; readonly steps: number }
  /** `stuck`: the operation at whose return every order failed, or at an earlier one. */
  | { readonly type: "impossible"; readonly stuck: number; readonly steps: number; readonly deepest?: Deepest }
  | { readonly type: "exhausted"; readonly bound: "steps" | "memory"; readonly steps: number };

interface Frame {
  readonly state: number;
  /** State before the unknown operation that was placed last, while no later operation has needed it; −1: none. */
  readonly pending: number;
  /** The unknown operation that was placed last, or −1. */
  readonly unknown: number;
  readonly placedBefore: number;
  readonly moves: readonly number[];
  next: number;
}

/** @param operations sorted by call */
export function searchOrder(
  operations: readonly SearchOperation[],
  model: SearchModel,
  { steps, tried }: SearchLimits,
): SearchResult {
  tried.clear();
  return new Search(operations, model, steps, tried).run();
}

class Search {
  readonly #operations: readonly SearchOperation[];
  readonly #model: SearchModel;
  readonly #stepsMax: number;
  /** Answered operations sorted by return, to find the first return among those not yet placed. */
  readonly #byReturn: readonly number[];
  readonly #certain: readonly number[];
  readonly #unknown: readonly number[];
  readonly #placed: Uint8Array;
  readonly #order: number[] = [];
  readonly #frames: Frame[] = [];
  readonly #tried: ConfigurationSet;
  readonly #entry: number[] = [];
  readonly #usedUnknown: number[] = [];
  #firstReturn = 0;
  #firstCertain = 0;
  #certainLeft = 0;
  #steps = 0;
  /** Number of moves that were listed. Eight cost about as much as one step. */
  #listed = 0;
  #furthest = 0;
  #deepest: Deepest = { length: 0, last: [], state: 0, next: [] };
  #fewestLeft = never;

  constructor(operations: readonly SearchOperation[], model: SearchModel, stepsMax: number, tried: ConfigurationSet) {
    this.#tried = tried;
    this.#operations = operations;
    this.#model = model;
    this.#stepsMax = stepsMax;
    this.#placed = new Uint8Array(operations.length);
    const certain: number[] = [];
    const unknown: number[] = [];
    operations.forEach((operation, index) => {
      (operation.ret < never ? certain : unknown).push(index);
    });
    this.#certain = certain;
    this.#unknown = unknown;
    this.#certainLeft = certain.length;
    this.#byReturn = [...certain].sort((a, b) => this.#op(a).ret - this.#op(b).ret);
  }

  run(): SearchResult {
    this.#enter(this.#model.initial, -1, -1, 0);
    for (;;) {
      if (this.#certainLeft === 0) return { type: "order", order: [...this.#order], steps: this.#spent };
      const frame = this.#frames.at(-1);
      if (frame === undefined) {
        const stuck = this.#byReturn[Math.min(this.#furthest, this.#byReturn.length - 1)] as number;
        return { type: "impossible", stuck, steps: this.#spent, deepest: this.#deepest };
      }
      if (this.#spent > this.#stepsMax) return { type: "exhausted", bound: "steps", steps: this.#spent };
      if (this.#tried.isFull || this.#model.isFull) return { type: "exhausted", bound: "memory", steps: this.#spent };
      if (frame.next >= frame.moves.length) {
        if (this.#certainLeft < this.#fewestLeft) this.#keepAsDeepest(frame);
        this.#frames.pop();
        this.#takeBackTo(frame.placedBefore);
        continue;
      }
      this.#try(frame, frame.moves[frame.next++] as number);
    }
  }

  get #spent(): number {
    return this.#steps + this.#model.extraSteps + (this.#listed >>> 3);
  }

  #keepAsDeepest({ state, moves }: Frame): void {
    const next = moves.map((move) => Math.floor(move / choicesMax)).filter((index) => this.#op(index).ret < never);
    next.sort((a, b) => this.#op(a).ret - this.#op(b).ret);
    this.#fewestLeft = this.#certainLeft;
    this.#deepest = { length: this.#order.length, last: this.#order.slice(-orderShownMax), state, next };
  }

  #try(frame: Frame, move: number): void {
    const index = Math.floor(move / choicesMax);
    const choice = move % choicesMax;
    this.#steps++;
    const next = this.#model.step(frame.state, index, choice);
    if (next < 0) return;
    const unknown = this.#op(index).ret === never;
    if (unknown && next === frame.state) return;
    if (frame.pending >= 0 && !this.#needs(frame, index, choice, next, unknown)) return;
    const before = this.#order.length;
    this.#place(index);
    this.#enter(next, unknown ? frame.state : -1, unknown ? index : -1, before);
  }

  /**
   * An unknown operation is placed only if the next operation needs it: that one must have another result without it,
   * and the two must not commute. Otherwise the search finds an equivalent order with the unknown operation later, or
   * without it. Of two unknown operations that commute, the one that was called earlier comes first.
   */
  #needs(frame: Frame, index: number, choice: number, next: number, unknown: boolean): boolean {
    const without = this.#model.step(frame.pending, index, choice);
    if (without < 0) return true;
    if (without === next) return false;
    if (unknown && frame.unknown < index) return true;
    for (let other = 0; other < this.#model.choices(frame.unknown); other++) {
      if (this.#model.step(frame.pending, frame.unknown, other) !== frame.state) continue;
      if (this.#model.step(without, frame.unknown, other) === next) return false;
    }
    return true;
  }

  /**
   * Places all operations that need no choice, then collects the possible next ones. Skips configurations that were
   * seen before.
   */
  #enter(state: number, pending: number, unknown: number, placedBefore: number): void {
    if (pending < 0) this.#placeIdle(state);
    if (this.#certainLeft > 0 && this.#seen(state, pending, unknown)) {
      this.#takeBackTo(placedBefore);
      return;
    }
    const moves = this.#certainLeft === 0 ? [] : this.#moves();
    this.#listed += moves.length;
    this.#frames.push({ state, pending, unknown, placedBefore, moves, next: 0 });
  }

  /**
   * Places answered operations that never change the state as soon as their answer fits, because an early one never
   * prevents another. An operation that changes nothing only in this state, such as a put of the same value, may be
   * needed later.
   */
  #placeIdle(state: number): void {
    for (let again = true; again;) {
      again = false;
      const limit = this.#limit();
      for (let at = this.#firstCertain; at < this.#certain.length; at++) {
        const index = this.#certain[at] as number;
        if (this.#op(index).call > limit) break;
        if (this.#placed[index] === 1 || !this.#op(index).idle) continue;
        this.#steps++;
        if (this.#model.step(state, index, 0) !== state) continue;
        const raises = this.#op(index).ret === limit;
        this.#place(index);
        if (raises) {
          again = true;
          break;
        }
      }
    }
  }

  #moves(): number[] {
    const limit = this.#limit();
    const certain: number[] = [];
    for (let at = this.#firstCertain; at < this.#certain.length; at++) {
      const index = this.#certain[at] as number;
      if (this.#op(index).call > limit) break;
      if (this.#placed[index] === 0) certain.push(index);
    }
    certain.sort((a, b) => this.#op(a).hint - this.#op(b).hint || a - b);
    const moves: number[] = [];
    const add = (index: number): void => {
      for (let choice = 0; choice < this.#model.choices(index); choice++) moves.push(index * choicesMax + choice);
    };
    for (const index of certain) add(index);
    for (const index of this.#unknown) {
      if (this.#op(index).call > limit) break;
      if (this.#placed[index] === 0) add(index);
    }
    return moves;
  }

  /** Returns the first return among answered operations not yet placed. Operations called after it must come later. */
  #limit(): number {
    return this.#op(this.#byReturn[this.#firstReturn] as number)?.ret ?? never;
  }

  #place(index: number): void {
    this.#placed[index] = 1;
    this.#order.push(index);
    if (this.#op(index).ret === never) {
      let at = this.#usedUnknown.length;
      while (at > 0 && (this.#usedUnknown[at - 1] as number) > index) at--;
      this.#usedUnknown.splice(at, 0, index);
      return;
    }
    this.#certainLeft--;
    while (this.#firstReturn < this.#byReturn.length && this.#isPlaced(this.#byReturn[this.#firstReturn])) {
      this.#firstReturn++;
    }
    while (this.#firstCertain < this.#certain.length && this.#isPlaced(this.#certain[this.#firstCertain])) {
      this.#firstCertain++;
    }
    this.#furthest = Math.max(this.#furthest, this.#firstReturn);
  }

  #takeBackTo(length: number): void {
    while (this.#order.length > length) {
      const index = this.#order.pop() as number;
      this.#placed[index] = 0;
      if (this.#op(index).ret === never) {
        this.#usedUnknown.splice(this.#usedUnknown.indexOf(index), 1);
        continue;
      }
      this.#certainLeft++;
      this.#firstReturn = Math.min(this.#firstReturn, this.#returnPosition(index));
      this.#firstCertain = Math.min(this.#firstCertain, this.#certainPosition(index));
    }
  }

  /** Compares the state, the first operation not yet placed, the placed ones after it, and the unknown ones in use. */
  #seen(state: number, pending: number, unknown: number): boolean {
    const entry = this.#entry;
    [entry[0], entry[1], entry[2], entry[3]] = [state, pending, unknown, this.#firstCertain];
    entry[4] = this.#usedUnknown.length;
    let length = 5;
    for (const index of this.#usedUnknown) entry[length++] = index;
    const limit = this.#limit();
    for (let at = this.#firstCertain + 1; at < this.#certain.length; at++) {
      const index = this.#certain[at] as number;
      if (this.#op(index).call > limit) break;
      if (this.#placed[index] === 1) entry[length++] = at;
    }
    return !this.#tried.add(entry, length);
  }

  #op(index: number): SearchOperation {
    return this.#operations[index] as SearchOperation;
  }

  #isPlaced(index: number | undefined): boolean {
    return index !== undefined && this.#placed[index] === 1;
  }

  #returnPosition(index: number): number {
    return positionOf(this.#byReturn, (other) => this.#op(other).ret - this.#op(index).ret);
  }

  #certainPosition(index: number): number {
    return positionOf(this.#certain, (other) => other - index);
  }
}

const choicesMax = 4;

/** Returns the first position at which `compare` returns ≥ 0. */
function positionOf(list: readonly number[], compare: (value: number) => number): number {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compare(list[middle] as number) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
