/*
 * Reduces a history of one key that no order explains to a small part that no order explains either.
 *
 * Every reduction keeps the proof valid: if an order of the whole history existed, then leaving out operations would
 * give an order of the part. This is true for reads. It is true for a write only if no remaining operation can have
 * found its value.
 */
import { never } from "../../../history/operations.ts";
import { CompiledKey } from "./compiled-key.ts";
import { ConfigurationSet } from "./configurations.ts";
import type { Condition, KeyOperation, KeyValue } from "./key-operation.ts";
import { searchKey } from "./key-search.ts";

export interface Evidence {
  /** Positions of the operations that contradict each other, by call. */
  readonly operations: readonly number[];
  /** Number of further writes that only explain values which these operations found. */
  readonly supporting: number;
  /** True if they contradict each other whatever the value was before them. */
  readonly anyStart: boolean;
}

/**
 * Limits for one search, for each of its operations, and for all searches of one reduction. At the limit, the evidence
 * is larger than necessary.
 */
const trialSteps = 4;
const totalSteps = 500_000;
/** Limit for the operations of all searches that try one start. */
const startSteps = 50_000;
/** A value that no operation can find. */
const otherValue = "\0";

interface Item {
  readonly position: number;
  readonly operation: KeyOperation;
}

/** @param operations sorted by call; no order explains them */
export function smallestEvidence(operations: readonly KeyOperation[], initial: KeyValue): Evidence {
  return new Reduction(operations, initial).run();
}

class Reduction {
  /** Every value that the key may have had at the start. */
  #initials: readonly KeyValue[];
  readonly #key: CompiledKey;
  readonly #tried = new ConfigurationSet();
  readonly #hasAppends: boolean;
  #items: readonly Item[];
  #steps = 0;

  constructor(operations: readonly KeyOperation[], initial: KeyValue) {
    this.#initials = [initial];
    this.#key = new CompiledKey(operations);
    this.#hasAppends = operations.some(({ change }) => change.type === "append");
    this.#items = operations.map((operation, position) => ({ position, operation }));
  }

  run(): Evidence {
    this.#cutEnd();
    if (!this.#hasAppends) this.#cutStart();
    this.#removeChunks(({ operation }) => operation.change.type === "none");
    if (!this.#hasAppends) this.#cutStart();
    this.#removeChunks(({ operation }) => operation.change.type !== "none");
    const supporting = this.#relaxWrites();
    const shown = this.#items.filter((item) => !supporting.has(item.position));
    return {
      operations: shown.map((item) => item.position),
      supporting: supporting.size,
      anyStart: this.#initials.length > 1,
    };
  }

  #isImpossible(items: readonly Item[], initials = this.#initials): boolean {
    const part = {
      positions: items.map((item) => item.position),
      returns: items.map((item) => item.operation.ret),
    };
    return initials.every((initial) => {
      if (this.#steps > totalSteps) return false;
      const found = searchKey(this.#key, initial, { steps: 500 + trialSteps * items.length, tried: this.#tried }, part);
      this.#steps += found.steps + items.length;
      return found.type === "impossible";
    });
  }

  /** Removes everything that was called after the first return at which the history had become impossible. */
  #cutEnd(): void {
    const returns = this.#items.map(({ operation }) => operation.ret).filter((ret) => ret < never);
    returns.sort((a, b) => a - b);
    let [low, high] = [0, returns.length - 1];
    let shortest = this.#items;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const part = until(this.#items, returns[middle] as number);
      if (this.#isImpossible(part)) {
        high = middle;
        shortest = part;
      } else low = middle + 1;
    }
    this.#items = shortest;
  }

  /** Removes the start as late as possible. */
  #cutStart(): void {
    const count = this.#items.length;
    const calls = this.#items.map((item) => item.operation.call);
    // Most contradictions are short, and short parts are tried quickly.
    let size = 8;
    while (size < count && !this.#startAt(calls[count - size] as number)) size *= 2;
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
    for (let size = Math.ceil(candidates.length / 2); size > 0; ) {
      for (let end = candidates.length; end > 0; end -= size) {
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
    const conditions = kept.map((item) => item.operation.before).filter((before) => before.type !== "any");
    const waiting = [...conditions];
    for (let before = waiting.pop(); before !== undefined; before = waiting.pop()) {
      for (const item of removed) {
        if (remaining.has(item) || !this.#canExplain(item.operation, before)) continue;
        remaining.add(item);
        if (item.operation.before.type !== "any") waiting.push(item.operation.before);
      }
    }
    return this.#items.filter((item) => remaining.has(item));
  }

  #canExplain({ change }: KeyOperation, before: Condition): boolean {
    if (change.type === "none" || before.type === "any") return false;
    if (before.type === "isNot") return change.type === "append" || change.value !== before.value;
    if (!this.#hasAppends || before.value === undefined) return change.value === before.value;
    if (change.type === "append") return before.value.includes(change.value);
    return change.value !== undefined && before.value.startsWith(change.value);
  }

  /** Returns the writes that may also have happened later or never: the contradiction does not depend on them. */
  #relaxWrites(): ReadonlySet<number> {
    const relaxed = new Set<number>();
    for (const item of this.#items) {
      const { position, operation } = item;
      if (operation.change.type === "none") continue;
      const weaker = { position, operation: { ...operation, ret: never } };
      const items = this.#items.map((other) => (other === item ? weaker : other));
      if (operation.ret < never && !this.#isImpossible(items)) continue;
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
