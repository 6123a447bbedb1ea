/*
 * Searches for an order of the operations on one key that respects real time and explains all answers.
 *
 * Source: Wing and Gong 1993; Lowe 2017 (memoization of configurations). Most histories need no choice, because of
 * these rules:
 *
 * - An operation that changes nothing is placed as soon as its answer fits.
 * - A value is not replaced while an operation must still find it and no other operation can write it again.
 * - Once a value and all operations that find it are placed, another order of these operations cannot help
 *   ({@link KeySearch.#dropAlternatives}). With unique values, this makes the search linear (Gibbons and Korach 1997).
 * - Of several equal operations, the one that returned first comes first.
 * - An operation with an unknown outcome is placed only directly before one that needs it.
 */
import { never } from "../../../history/operations.ts";
import { changes, type KeyColumns } from "./compiled-key.ts";
import type { ConfigurationSet } from "./configurations.ts";
import type { KeyValue } from "./key-operation.ts";
import type { KeyStates } from "./key-states.ts";
import type { SearchLimits, SearchResult } from "./search.ts";

/** @param initial the value before all operations */
export function searchKey(key: KeyColumns, initial: KeyValue, { steps, tried }: SearchLimits): SearchResult {
  tried.clear();
  return new KeySearch(key, initial, steps, tried).run();
}

interface Frame {
  readonly state: number;
  /** State before the unknown operation that was placed last, while no later operation has needed it; −1: none. */
  readonly pending: number;
  /** Number of placed operations before this configuration, and with those that needed no choice. */
  readonly placedBefore: number;
  readonly placed: number;
  readonly moves: readonly number[];
  next: number;
  /** True if no unplaced operation can find the current value, not even after appends. */
  readonly isFinished: boolean;
}

/**
 * A list of operations from which elements are removed and put back in reverse order. Source: Knuth, Dancing Links.
 */
class LinkedOperations {
  /** By operation + 1. Element 0 is the head. */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;

  constructor(operations: readonly number[], count: number) {
    this.#next = new Int32Array(count + 1);
    this.#previous = new Int32Array(count + 1);
    let last = 0;
    for (const operation of operations) {
      this.#next[last] = operation + 1;
      this.#previous[operation + 1] = last;
      last = operation + 1;
    }
    this.#previous[0] = last;
  }

  /** The first operation, or −1. */
  get first(): number {
    return (this.#next[0] as number) - 1;
  }

  /** Returns the next operation, also for one that was removed last; −1: none. */
  after(operation: number): number {
    return (this.#next[operation + 1] as number) - 1;
  }

  remove(operation: number): void {
    const [next, previous] = [this.#next[operation + 1] as number, this.#previous[operation + 1] as number];
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  restore(operation: number): void {
    this.#next[this.#previous[operation + 1] as number] = operation + 1;
    this.#previous[this.#next[operation + 1] as number] = operation + 1;
  }
}

class KeySearch {
  readonly #stepsMax: number;
  readonly #tried: ConfigurationSet;
  readonly #states: KeyStates;
  readonly #initial: number;

  // For each operation, as in CompiledKey.
  readonly #call: Int32Array;
  readonly #ret: Int32Array;
  readonly #is: Int32Array;
  readonly #isNot: Int32Array;
  readonly #change: Uint8Array;
  readonly #target: Int32Array;
  readonly #texts: readonly string[];
  readonly #kind: Int32Array;
  readonly #placed: Uint8Array;

  /** Answered operations, by call, and those of them that are not yet placed, by call and by return. */
  readonly #certain: Int32Array;
  readonly #byCall: LinkedOperations;
  readonly #byReturn: LinkedOperations;
  /** Operations with an unknown outcome by kind, and the kinds by the value that they set. */
  readonly #unknown = new Map<number, number[]>();
  readonly #unknownKinds = new Map<number, number[]>();

  // For each mentioned value, the number of unplaced operations that
  /** were answered and found it, */
  readonly #mustFind: Int32Array;
  /** can find it, */
  readonly #mayFind: Int32Array;
  /** were answered and found another one, */
  readonly #mustNotFind: Int32Array;
  /** set it or a beginning of it. */
  readonly #setters: Int32Array;

  readonly #order: number[] = [];
  readonly #usedUnknown: number[] = [];
  readonly #frames: Frame[] = [];
  /** Scratch memory: the call in `#moves` at which a kind was last seen, the best operation of it, and an entry. */
  readonly #kindSeen: Int32Array;
  readonly #kindBest: Int32Array;
  readonly #entry: number[] = [];
  #movesCalls = 0;
  #conditionsLeft = 0;
  #excludedLeft = 0;
  /** The answered operation with the latest return that was ever the next one to return. */
  #furthest = 0;
  #steps = 0;

  constructor(key: KeyColumns, initial: KeyValue, stepsMax: number, tried: ConfigurationSet) {
    this.#stepsMax = stepsMax;
    this.#tried = tried;
    this.#states = key.states;
    this.#initial = this.#states.stateOf(initial);
    const count = key.call.length;
    [this.#call, this.#ret, this.#is, this.#isNot] = [key.call, key.ret, key.is, key.isNot];
    [this.#change, this.#target, this.#texts, this.#kind] = [key.change, key.target, key.texts, key.kind];
    this.#placed = new Uint8Array(count);
    const certain: number[] = [];
    for (let index = 0; index < count; index++) {
      if (this.#ret[index] !== never) certain.push(index);
      else if (this.#change[index] !== changes.none) this.#addUnknownKind(index);
    }
    this.#certain = new Int32Array(certain);
    this.#byCall = new LinkedOperations(certain, count);
    const byReturn = certain.sort((a, b) => (this.#ret[a] as number) - (this.#ret[b] as number));
    this.#byReturn = new LinkedOperations(byReturn, count);
    this.#kindSeen = new Int32Array(key.kinds);
    this.#kindBest = new Int32Array(key.kinds);
    const values = (): Int32Array => new Int32Array(this.#states.valueCount);
    [this.#mustFind, this.#mayFind, this.#mustNotFind, this.#setters] = [values(), values(), values(), values()];
    for (let index = 0; index < count; index++) this.#count(index, 1);
  }

  #addUnknownKind(index: number): void {
    const kind = this.#kind[index] as number;
    const same = this.#unknown.get(kind);
    if (same !== undefined) {
      same.push(index);
      return;
    }
    this.#unknown.set(kind, [index]);
    const value =
      this.#change[index] === changes.set ? (this.#states.equal[this.#target[index] as number] as number) : -1;
    const others = this.#unknownKinds.get(value);
    if (others === undefined) this.#unknownKinds.set(value, [kind]);
    else others.push(kind);
  }

  run(): SearchResult {
    const missing = this.#valueWithoutWriter();
    if (missing !== undefined) return { type: "impossible", stuck: missing, steps: this.#steps };
    this.#furthest = this.#byReturn.first;
    this.#enter(this.#initial, -1, 0);
    for (;;) {
      if (this.#conditionsLeft === 0) return { type: "order", order: this.#completeOrder(), steps: this.#steps };
      const frame = this.#frames.at(-1);
      if (frame === undefined) return { type: "impossible", stuck: this.#furthest, steps: this.#steps };
      if (this.#steps > this.#stepsMax) return { type: "exhausted", bound: "steps", steps: this.#steps };
      if (this.#tried.isFull) return { type: "exhausted", bound: "memory", steps: this.#steps };
      if (frame.next >= frame.moves.length) {
        this.#frames.pop();
        this.#takeBackTo(frame.placedBefore);
        continue;
      }
      this.#try(frame, frame.moves[frame.next++] as number);
    }
  }

  /** Returns the first answered operation whose value is neither the initial one nor written by any operation. */
  #valueWithoutWriter(): number | undefined {
    const { low, high } = this.#states;
    return this.#certain.find((index) => {
      const value = this.#is[index] as number;
      const isInitial = value >= (low[this.#initial] as number) && value < (high[this.#initial] as number);
      return value >= 0 && !isInitial && this.#setters[value] === 0;
    });
  }

  /** Once all conditions are fulfilled, the remaining operations fit in the order of their calls. */
  #completeOrder(): number[] {
    return [...this.#order, ...this.#certain.filter((index) => this.#placed[index] === 0)];
  }

  /** @returns the next state, or −1 if the operation cannot have found this one */
  #step(state: number, index: number): number {
    const value = this.#states.equal[state] as number;
    const is = this.#is[index] as number;
    if (is >= 0 && is !== value) return -1;
    const isNot = this.#isNot[index] as number;
    if (isNot >= 0 && isNot === value) return -1;
    if (this.#change[index] === changes.none) return state;
    if (this.#change[index] === changes.set) return this.#target[index] as number;
    return this.#states.append(state, this.#texts[this.#target[index] as number] as string);
  }

  #try(frame: Frame, index: number): void {
    this.#steps++;
    const next = this.#step(frame.state, index);
    if (next < 0) return;
    const isUnknown = this.#ret[index] === never;
    if (isUnknown && next === frame.state) return;
    if (frame.pending >= 0 && this.#step(frame.pending, index) === next) return;
    const before = this.#order.length;
    this.#place(index);
    if (next !== frame.state && this.#losesValue(frame.state, next)) this.#takeBackTo(before);
    else this.#enter(next, isUnknown ? frame.state : -1, before);
  }

  /** Returns true if an answered operation must still find a value that can no longer be reached. */
  #losesValue(from: number, to: number): boolean {
    const { low, high } = this.#states;
    const end = high[from] as number;
    for (let value = low[from] as number; value < end; value++) {
      if (value >= (low[to] as number) && value < (high[to] as number)) value = (high[to] as number) - 1;
      else if ((this.#mustFind[value] as number) > 0 && this.#setters[value] === 0) return true;
    }
    return false;
  }

  /** Places all operations that need no choice, then collects the possible next ones. */
  #enter(state: number, pending: number, placedBefore: number): void {
    if (pending < 0) this.#placeIdle(state);
    if (this.#conditionsLeft === 0) return;
    if (!this.#tried.add(this.#entry, this.#describe(state, pending))) {
      this.#takeBackTo(placedBefore);
      return;
    }
    const isFinished = pending < 0 && this.#isFinished(state);
    if (isFinished) this.#dropAlternatives(state);
    const moves = this.#moves(state, pending);
    this.#frames.push({ state, pending, placedBefore, placed: this.#order.length, moves, next: 0, isFinished });
  }

  /** Places answered operations that change nothing, because an early place for them never prevents another order. */
  #placeIdle(state: number): void {
    for (let again = true; again;) {
      again = false;
      const limit = this.#limit();
      for (let index = this.#byCall.first; index >= 0; index = this.#byCall.after(index)) {
        if ((this.#call[index] as number) > limit) break;
        if (this.#change[index] !== changes.none) continue;
        if (this.#step(state, index) < 0) continue;
        this.#steps++;
        this.#place(index);
        if (this.#ret[index] === limit) {
          again = true;
          break;
        }
      }
    }
  }

  #isFinished(state: number): boolean {
    const high = this.#states.high[state] as number;
    for (let value = this.#states.low[state] as number; value < high; value++) {
      if ((this.#mayFind[value] as number) > 0) return false;
    }
    return true;
  }

  /**
   * Let F be the last configuration whose value was finished, and C the operations placed since then. If an order from F
   * exists, there is also one that begins with C: all of C could be called already, no other operation can find a value
   * that C wrote, and without C the others find the same values as before. So nothing but C has to be tried from F on.
   *
   * An operation that must not find a value is an exception, because it may need a write of C directly before it.
   */
  #dropAlternatives(state: number): void {
    if (this.#states.hasAppends) return;
    let first = this.#frames.length - 1;
    while (first >= 0 && this.#frames[first]?.isFinished !== true) first--;
    const from = this.#frames[first];
    if (from === undefined) return;
    const { equal } = this.#states;
    let lastReturn = 0;
    for (let at = from.placed; at < this.#order.length; at++) {
      const index = this.#order[at] as number;
      const value = this.#change[index] === changes.set ? (equal[this.#target[index] as number] as number) : -1;
      if (value >= 0 && (this.#mayFind[value] as number) > 0) return;
      lastReturn = Math.max(lastReturn, this.#ret[index] as number);
    }
    if (this.#excludedLeft > 0 && this.#mayNeedSeparation(equal[state] as number, lastReturn)) return;
    for (let at = first; at < this.#frames.length; at++) {
      const frame = this.#frames[at] as Frame;
      frame.next = frame.moves.length;
    }
  }

  /** Returns true if a value that some operation must not find can be current at a time before `limit`. */
  #mayNeedSeparation(value: number, limit: number): boolean {
    if (value >= 0 && (this.#mustNotFind[value] as number) > 0) return true;
    const isExcluded = (index: number): boolean => {
      const written = this.#change[index] === changes.set ? this.#states.equal[this.#target[index] as number] : -1;
      return written !== undefined && written >= 0 && (this.#mustNotFind[written] as number) > 0;
    };
    for (let index = this.#byCall.first; index >= 0; index = this.#byCall.after(index)) {
      if ((this.#call[index] as number) > limit) break;
      if (isExcluded(index)) return true;
    }
    for (const same of this.#unknown.values()) {
      if (isExcluded(same[0] as number) && this.#firstUnplaced(same, limit) !== undefined) return true;
    }
    return false;
  }

  #moves(state: number, pending: number): number[] {
    const limit = this.#limit();
    const call = ++this.#movesCalls;
    const kinds: number[] = [];
    for (let index = this.#byCall.first; index >= 0; index = this.#byCall.after(index)) {
      if ((this.#call[index] as number) > limit) break;
      if (pending < 0 && this.#change[index] === changes.none) continue;
      const kind = this.#kind[index] as number;
      if (this.#kindSeen[kind] !== call) {
        this.#kindSeen[kind] = call;
        this.#kindBest[kind] = index;
        kinds.push(kind);
      } else if ((this.#ret[index] as number) < (this.#ret[this.#kindBest[kind] as number] as number)) {
        this.#kindBest[kind] = index;
      }
    }
    const moves = kinds.map((kind) => this.#kindBest[kind] as number);
    moves.sort((a, b) => (this.#ret[a] as number) - (this.#ret[b] as number));
    if (this.#unknown.size > 0) this.#addUnknown(state, limit, moves);
    return moves;
  }

  /** Adds the operations with an unknown outcome that the next operation may need. */
  #addUnknown(state: number, limit: number, moves: number[]): void {
    const add = (same: readonly number[]): void => {
      const index = this.#firstUnplaced(same, limit);
      if (index !== undefined) moves.push(index);
    };
    const current = this.#states.equal[state] as number;
    const needed = new Set<number>();
    const need = (value: number): void => {
      if (value >= 0 && value !== current) needed.add(value);
    };
    let needsAny = this.#states.hasAppends;
    for (let index = this.#byCall.first; index >= 0; index = this.#byCall.after(index)) {
      if ((this.#call[index] as number) > limit) break;
      need(this.#is[index] as number);
      if (current >= 0 && this.#isNot[index] === current) needsAny = true;
    }
    if (needsAny) {
      for (const same of this.#unknown.values()) add(same);
      return;
    }
    for (const value of needed) {
      for (const kind of this.#unknownKinds.get(value) ?? []) {
        const same = this.#unknown.get(kind) ?? [];
        add(same);
        need(this.#is[same[0] as number] as number);
      }
    }
  }

  #firstUnplaced(same: readonly number[], limit: number): number | undefined {
    for (const index of same) {
      if ((this.#call[index] as number) > limit) return undefined;
      if (this.#placed[index] === 0) return index;
    }
    return undefined;
  }

  /** Returns the first return among answered operations not yet placed. Operations called after it must come later. */
  #limit(): number {
    const { first } = this.#byReturn;
    return first < 0 ? never : (this.#ret[first] as number);
  }

  #place(index: number): void {
    this.#placed[index] = 1;
    this.#order.push(index);
    this.#count(index, -1);
    if (this.#ret[index] === never) {
      let at = this.#usedUnknown.length;
      while (at > 0 && (this.#usedUnknown[at - 1] as number) > index) at--;
      this.#usedUnknown.splice(at, 0, index);
      return;
    }
    this.#byCall.remove(index);
    this.#byReturn.remove(index);
    const { first } = this.#byReturn;
    if (first >= 0 && this.#isLater(first, this.#furthest)) this.#furthest = first;
  }

  #isLater(index: number, other: number): boolean {
    return (this.#ret[index] as number) > (this.#ret[other] as number);
  }

  #takeBackTo(length: number): void {
    while (this.#order.length > length) {
      const index = this.#order.pop() as number;
      this.#placed[index] = 0;
      this.#count(index, 1);
      if (this.#ret[index] === never) {
        this.#usedUnknown.splice(this.#usedUnknown.indexOf(index), 1);
        continue;
      }
      this.#byReturn.restore(index);
      this.#byCall.restore(index);
    }
  }

  /** Adds an operation to the numbers of unplaced operations, or removes it. */
  #count(index: number, by: 1 | -1): void {
    const isCertain = this.#ret[index] !== never;
    const is = this.#is[index] as number;
    const isNot = this.#isNot[index] as number;
    if (is >= 0) {
      this.#mayFind[is] = (this.#mayFind[is] as number) + by;
      if (isCertain) this.#mustFind[is] = (this.#mustFind[is] as number) + by;
    }
    if (isNot >= 0 && isCertain) {
      this.#mustNotFind[isNot] = (this.#mustNotFind[isNot] as number) + by;
      this.#excludedLeft += by;
    }
    if (isCertain && (is >= 0 || isNot >= 0)) this.#conditionsLeft += by;
    if (this.#change[index] !== changes.set) return;
    const target = this.#target[index] as number;
    const high = this.#states.high[target] as number;
    for (let value = this.#states.low[target] as number; value < high; value++) {
      this.#setters[value] = (this.#setters[value] as number) + by;
    }
  }

  /**
   * Writes the configuration to `#entry` and returns its length: the state, the unknown operations in use, and the
   * answered operations that are called but not yet placed. They also determine the set of placed operations, because
   * the first return among them limits which operations are called.
   */
  #describe(state: number, pending: number): number {
    const entry = this.#entry;
    entry[0] = state;
    entry[1] = pending;
    entry[2] = this.#usedUnknown.length;
    let length = 3;
    for (const index of this.#usedUnknown) entry[length++] = index;
    const limit = this.#limit();
    for (let index = this.#byCall.first; index >= 0; index = this.#byCall.after(index)) {
      if ((this.#call[index] as number) > limit) break;
      entry[length++] = index;
    }
    return length;
  }
}
