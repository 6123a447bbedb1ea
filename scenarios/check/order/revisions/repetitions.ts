/*
 * Keeps the search for the writers of unclaimed revisions from repeating itself. Without this, n puts that timed out and
 * that no read returned have n! orders, which all fail for the same reason.
 *
 * 1. Of writes with the same effect, only the one that was called first is tried at a revision. Suppose that an order
 *    has the later write B there, and the earlier write A at a later revision or nowhere. Exchanging them changes no
 *    answer. It respects real time, because A was called before B.
 * 2. A state from which no order continues is remembered. Puts of different keys reach the same state in any order.
 * 3. Counting shows many such states before they are searched (look-ahead.ts).
 */
import type { CompactHistory, Op } from "../../../history/operations.ts";
import type { ReplayStore } from "../replay-store.ts";
import type { Candidate } from "./backjumping.ts";
import { Distinctions } from "./distinctions.ts";
import { type Knowledge, LookAhead } from "./look-ahead.ts";

/** Each state costs time for all keys and unanswered calls. With more of them, only rule 1 is used. */
const stateSizeMax = 2_000;
/** Further states are not remembered. */
const charactersMax = 32 * 1024 * 1024;
/** So many parts of a state take about as long as a step of the search. */
const partsPerStep = 4;

export interface SearchState {
  readonly store: ReplayStore;
  /** 1 for each operation that is placed. */
  readonly used: Uint8Array;
  /** True if a later step can read an earlier revision. The store's current state then does not decide the rest. */
  readonly needsPast: boolean;
  /** States count as equal although a read of the past, or an order by size, could tell them apart. */
  readonly isRough: boolean;
}

export class Repetitions {
  readonly #state: SearchState;
  readonly #distinctions: Distinctions;
  readonly #keys: number;
  /** undefined: states are too large. */
  readonly #lookAhead: LookAhead | undefined;
  /** The operations for which the revision does not tell whether they are placed. */
  readonly #movable: readonly Op[];
  /** By the revision of the store. */
  readonly #deadEnds = new Map<number, Set<string>>();
  #characters = 0;
  #steps = 0;

  constructor(history: CompactHistory, state: SearchState, knowledge: () => Knowledge) {
    this.#state = state;
    this.#distinctions = new Distinctions(history, state.isRough);
    this.#keys = history.keys.length;
    this.#movable = history.ops.filter(({ outcome, step }) => outcome === "unknown" || step.kind === "revoke");
    const isSmall = this.#keys + this.#movable.length <= stateSizeMax;
    this.#lookAhead = isSmall ? new LookAhead(history, knowledge()) : undefined;
  }

  /** False if a legal order may be lost. */
  get isExact(): boolean {
    return this.#distinctions.isExact && !(this.#state.isRough && this.#state.needsPast);
  }

  /**
   * Leaves out each write that has the same effect as an earlier candidate, and was called after it.
   *
   * @param tried number of candidates at the beginning that stay in any case
   */
  distinct(candidates: readonly Candidate[], tried: number): Candidate[] {
    const firstCalls = new Map<string, number>();
    return candidates.filter((candidate, position) => {
      if (candidate.type !== "op" || candidate.op.outcome !== "unknown") return true;
      const effect = this.#distinctions.ofWrite(candidate.op);
      if ((firstCalls.get(effect) ?? Number.POSITIVE_INFINITY) < candidate.op.call) return position < tried;
      firstCalls.set(effect, candidate.op.call);
      return true;
    });
  }

  /** Remembers that no order continues from the current state. */
  noteDeadEnd(): void {
    const { needsPast, isRough } = this.#state;
    if (this.#lookAhead === undefined || (needsPast && !isRough) || this.#characters > charactersMax) return;
    const { revision } = this.#state.store;
    const text = this.#stateText();
    this.#characters += text.length;
    this.#deadEnds.set(revision, (this.#deadEnds.get(revision) ?? new Set<string>()).add(text));
  }

  isDeadEnd(): boolean {
    if (this.#lookAhead === undefined) return false;
    const { store, used } = this.#state;
    if (this.#deadEnds.get(store.revision)?.has(this.#stateText()) === true) return true;
    const { isDeadEnd, work } = this.#lookAhead.check(store, used);
    this.#steps += Math.ceil(work / partsPerStep);
    return isDeadEnd;
  }

  /** Returns the work since the last call, in steps of the search. */
  takeSteps(): number {
    const steps = this.#steps;
    this.#steps = 0;
    return steps;
  }

  #stateText(): string {
    const { store, used } = this.#state;
    const parts = store.aliveLeases();
    for (let key = 0; key < this.#keys; key++) parts.push(this.#distinctions.ofRecord(store.record(key)));
    for (const { index } of this.#movable) parts.push(used[index] === 1 ? "+" : "");
    this.#steps += Math.ceil(parts.length / partsPerStep);
    return parts.join();
  }
}
