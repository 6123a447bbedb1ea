/*
 * Reduces a history of one key that no order explains to a small part that no order explains either.
 *
 * Every reduction keeps the proof valid: if an order of the whole history existed, then leaving out operations would
 * give an order of the part. This is true for reads. It is true for a write only if no remaining operation can have
 * found its value.
 */
import { never } from "../../../history/operations.ts";
import { CompiledKey, partOf } from "./compiled-key.ts";
import { ConfigurationSet } from "./configurations.ts";
import type { Condition, KeyOperation, KeyValue } from "./key-operation.ts";
import { searchKey } from "./key-search.ts";
import type { SearchResult } from "./search.ts";

export interface Evidence {
  /** Positions of the operations that contradict each other, by call. */
  readonly operations: readonly number[];
  /** Number of further writes that only explain values which these operations found. */
  readonly supporting: number;
  /** True if they contradict each other whatever the value was before them. */
  readonly anyStart: boolean;
  /** A legal order of all that returned before the history became impossible; undefined if none was found in time. */
  readonly explained: readonly number[] | undefined;
}

/**
 * Limits for one search, for each of its operations, and for all searches of one reduction, and each operation of it. At the limit, the evidence
 * is larger than necessary.
 */
const trialSteps = 4;
const totalSteps = 500_000;
const totalStepsEach = 16;
/** Limit for the operations of all searches that try one start. */
const startSteps = 50_000;
/** A value that no operation can find. */
const otherValue = "\0";

interface Item {
  readonly position: number;
  readonly operation: KeyOperation;
}

/**
 * @param operations sorted by call; no order explains them
 * @param stuck the position of the operation at which their search failed
 */
export function smallestEvidence(operations: readonly KeyOperation[], initial: KeyValue, stuck = 0): Evidence {
  return new Reduction(operations, initial).run(operations[stuck]?.ret ?? 0);
}

class Reduction {
  /** Every value that the key may have had at the start. */
  #initials: readonly KeyValue[];
  readonly #key: CompiledKey;
  readonly #tried = new ConfigurationSet();
  readonly #hasAppends: boolean;
  #items: readonly Item[];
  #stepsLeft: number;

  constructor(operations: readonly KeyOperation[], initial: KeyValue) {
    this.#initials = [initial];
    this.#stepsLeft = totalSteps + totalStepsEach * operations.length;
    this.#key = new CompiledKey(operations);
    this.#hasAppends = operations.some(({ change }) => change.type === "append");
    this.#items = operations.map((operation, position) => ({ position, operation }));
  }

  run(likelyEnd: number): Evidence {
    const explained = this.#cutEnd(likelyEnd);
    if (!this.#hasAppends) this.#cutStart();
    this.#keepEnd();
    this.#removeChunks(({ operation }) => operation.change.type === "none");
    if (!this.#hasAppends) this.#cutStart();
    this.#removeChunks(({ operation }) => operation.change.type !== "none");
    const supporting = this.#relaxWrites();
    const shown = this.#items.filter((item) => !supporting.has(item.position));
    return {
      operations: shown.map((item) => item.position),
      supporting: supporting.size,
      anyStart: this.#initials.length > 1,
      explained,
    };
  }

  #search(items: readonly Item[], initial: KeyValue): SearchResult | undefined {
    if (this.#stepsLeft <= 0) return undefined;
    const [positions, returns] = [items.map((item) => item.position), items.map((item) => item.operation.ret)];
    const limits = { steps: 500 + trialSteps * items.length, tried: this.#tried };
    const found = searchKey(partOf(this.#key, positions, returns), initial, limits);
    this.#stepsLeft -= found.steps + items.length;
    return found;
  }

  #isImpossible(items: readonly Item[], initials = this.#initials): boolean {
    return initials.every((initial) => this.#search(items, initial)?.type === "impossible");
  }

  /**
   * Removes everything that was called after the first return at which the history had become impossible. Returns the
   * order of the longest beginning that was found to be possible.
   */
  #cutEnd(likelyEnd: number): number[] | undefined {
    const returns = new Int32Array(this.#items.map(({ operation }) => operation.ret).filter((ret) => ret < never)).sort(
      (a, b) => a - b,
    );
    let [low, high] = [0, returns.length - 1];
    let shortest = this.#items;
    let explained: number[] | undefined = [];
    const likely = returns.indexOf(likelyEnd);
    const guesses = [likely + 4_096, likely + 64, likely - 1, likely];
    while (low < high && this.#stepsLeft > 0) {
      const middle = guesses.pop() ?? (low + high) >>> 1;
      if (middle < low || middle >= high) continue;
      const part = until(this.#items, returns[middle] as number);
      const found = this.#search(part, this.#initials[0]);
      if (found?.type === "impossible") [high, shortest] = [middle, part];
      else {
        low = middle + 1;
        explained = found?.type === "order" ? found.order.map((at) => (part[at] as Item).position) : undefined;
      }
    }
    this.#items = shortest;
    return low < high ? undefined : explained;
  }

  /** Tries the last operations alone with the writes that they found, which shows a read of a long replaced value. */
  #keepEnd(): void {
    if (this.#items.length < 1_000) return;
    const end = this.#withFoundWrites(this.#items.slice(-100));
    if (this.#isImpossible(end)) this.#items = end;
  }

  /** Removes the start as late as possible. */
  #cutStart(): void {
    const count = this.#items.length;
    const calls = this.#items.map((item) => item.operation.call);
    // Most contradictions are short, and short parts are tried quickly.
    let size = 8;
    while (size < count && !this.#startAt(calls[count - size] as number)) {
      if (size > startSteps) return;
      size *= 2;
    }
    let [low, high] = [Math.max(0, count - size), count - 1];
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#startAt(calls[middle] as number)) low = middle;
      else high = middle - 1;
    }
  }

  /**
   * Removes everything that returned before a time, if the rest has no order whatever the value was at that time. All of
   * it comes before the operations that were called later.
   */
  #startAt(time: number): boolean {
    const part = since(this.#items, time);
    const mentioned = new Set<KeyValue>([otherValue]);
    for (const { operation } of part) if (operation.before.type !== "any") mentioned.add(operation.before.value);
    if (part.length * mentioned.size > startSteps || !this.#isImpossible(part, [...mentioned])) return false;
    this.#items = part;
    this.#initials = [...mentioned];
    return true;
  }

  /** Tries to remove candidates in chunks that become smaller. */
  #removeChunks(isCandidate: (item: Item) => boolean): void {
    let candidates = this.#items.filter(isCandidate);
    for (let size = Math.ceil(candidates.length / 2); size > 0 && this.#stepsLeft > 0;) {
      for (let end = candidates.length; end > 0 && this.#stepsLeft > 0; end -= size) {
        const chunk = new Set(candidates.slice(Math.max(0, end - size), end));
        const rest = this.#withFoundWrites(this.#items.filter((item) => !chunk.has(item)));
        if (rest.length < this.#items.length && this.#isImpossible(rest)) this.#items = rest;
      }
      const remaining = new Set(this.#items);
      candidates = candidates.filter((item) => remaining.has(item));
      size = size === 1 ? 0 : Math.ceil(Math.min(size, candidates.length) / 2);
    }
  }

  /** Adds the removed writes whose value a remaining operation can have found. */
  #withFoundWrites(kept: readonly Item[]): readonly Item[] {
    const remaining = new Set(kept);
    const removed = this.#items.filter((item) => !remaining.has(item) && item.operation.change.type !== "none");
    this.#stepsLeft -= this.#items.length >>> 3;
    const byValue = new Map<KeyValue, Item[]>();
    for (const item of removed) {
      const { change } = item.operation;
      if (change.type === "set" && byValue.get(change.value)?.push(item) === undefined)
        byValue.set(change.value, [item]);
    }
    const waiting = kept.map((item) => item.operation.before);
    for (let before = waiting.pop(); before !== undefined; before = waiting.pop()) {
      if (before.type === "any") continue;
      const isIndexed = before.type === "is" && !this.#hasAppends;
      const writes = isIndexed ? (byValue.get(before.value) ?? []) : removed;
      if (isIndexed) byValue.delete(before.value);
      this.#stepsLeft -= writes.length >>> 5;
      if (this.#stepsLeft <= 0) return this.#items;
      for (const item of writes) {
        if (remaining.has(item) || !this.#canExplain(item.operation, before)) continue;
        remaining.add(item);
        waiting.push(item.operation.before);
      }
    }
    return this.#items.filter((item) => remaining.has(item));
  }

  #canExplain({ change }: KeyOperation, before: Condition): boolean {
    if (change.type === "none" || before.type === "any") return false;
    if (before.type === "isNot") return change.type === "append" || change.value !== before.value;
    if (!this.#hasAppends || typeof before.value !== "string") return change.value === before.value;
    if (change.type === "append") return before.value.includes(change.value);
    return typeof change.value === "string" && before.value.startsWith(change.value);
  }

  /** Returns the writes that may also have happened later or never: the contradiction does not depend on them. */
  #relaxWrites(): ReadonlySet<number> {
    const relaxed = new Set<number>();
    for (const item of this.#items) {
      const { position, operation } = item;
      if (operation.change.type === "none") continue;
      if (operation.ret === never) relaxed.add(position);
      if (operation.ret === never || this.#stepsLeft <= 0) continue;
      const weaker = { position, operation: { ...operation, ret: never } };
      const items = this.#items.map((other) => (other === item ? weaker : other));
      if (!this.#isImpossible(items)) continue;
      this.#items = items;
      relaxed.add(position);
    }
    return relaxed;
  }
}

/** Returns what may have happened after everything that returned before that time. */
function since(items: readonly Item[], time: number): readonly Item[] {
  return items.flatMap((item) => {
    const { operation, position } = item;
    if (operation.call >= time) return item;
    const isOpen = operation.ret >= time && operation.change.type !== "none";
    return isOpen ? { position, operation: { ...operation, ret: never } } : [];
  });
}

/** Returns the history as it was known at that time. */
function until(items: readonly Item[], time: number): readonly Item[] {
  const part: Item[] = [];
  for (const item of items) {
    const { operation, position } = item;
    if (operation.call > time) break;
    if (operation.ret <= time) part.push(item);
    else if (operation.change.type !== "none") part.push({ position, operation: { ...operation, ret: never } });
  }
  return part;
}
