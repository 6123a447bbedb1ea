/*
 * Computes a 64-bit hash of a cluster state, in two halves. It is the sum of the hashes of the parts. Messages on an
 * ordered link are chained first, oldest first, because their order matters.
 *
 * Where members are interchangeable, states that differ only in their names have the same fingerprint. Members are sorted
 * by rank, which is a number that depends on a member's state but on no names. The fingerprint is the smallest hash over
 * all renamings that sort the members in this way. Only members with equal ranks need to be tried in every order.
 */
import type { Renaming } from "./canonical-form.ts";
import type { InFlightMessages, Row } from "./in-flight-messages.ts";
import type { SmallMemberStates } from "./member-states.ts";
import type { Numbering } from "./numbering.ts";

/** The parts of a cluster that a fingerprint reads. */
interface Parts {
  readonly memberStates: SmallMemberStates;
  readonly histories: Numbering<unknown>;
  readonly messages: Numbering<unknown>;
  readonly inFlight: InFlightMessages;
  readonly members: number;
  readonly renamings: readonly Renaming[];
  /** Whether the members are interchangeable in a state with these used budgets. */
  readonly mayRename: (spent: number) => boolean;
}

/** The position of the renaming that changes nothing. */
const unrenamed: readonly number[] = [0];

export class Fingerprint {
  readonly #parts: Parts;
  /** By the relative order of the ranks in a state: positions of the renamings that sort them. */
  readonly #sorting = new Map<number, readonly number[]>();
  /** The last result. */
  low = 0;
  high = 0;
  #sumLow = 0;
  #sumHigh = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Cells of a state: its members, the used budgets, the path's history, the messages in flight. */
  compute(state: Row): void {
    const { members, mayRename } = this.#parts;
    const sorting = mayRename(state.cells[members] as number) ? this.#sortingOf(state) : unrenamed;
    for (let at = 0; at < sorting.length; at++) {
      this.#sum(state, sorting[at] as number);
      const isLeast = this.#sumLow < this.low || (this.#sumLow === this.low && this.#sumHigh < this.high);
      if (at > 0 && !isLeast) continue;
      this.low = this.#sumLow;
      this.high = this.#sumHigh;
    }
  }

  #sum(state: Row, renaming: number): void {
    const { cells } = state;
    const { members, memberStates, histories } = this.#parts;
    const spent = cells[members] as number;
    this.#sumLow = Math.imul(spent + 1, 0x9e3779b1);
    this.#sumHigh = Math.imul(spent + 1, 0x85ebca6b);
    for (let slot = 0; slot < members; slot++) this.#add(memberStates.numbering, cells[slot] as number, renaming);
    this.#add(histories, cells[members + 1] as number, renaming);
    this.#addMessages(state, members + 2, renaming);
  }

  #add(hashes: Numbering<unknown>, number: number, renaming: number): void {
    const at = number * hashes.width + renaming;
    this.#sumLow = (this.#sumLow + (hashes.low[at] as number)) | 0;
    this.#sumHigh = (this.#sumHigh + (hashes.high[at] as number)) | 0;
  }

  /** Adds the messages link by link; an empty link adds nothing. */
  #addMessages(state: Row, start: number, renaming: number): void {
    const { low: hashesLow, high: hashesHigh, width } = this.#parts.messages;
    let low = 0;
    let high = 0;
    for (let at = start; at <= state.length; at++) {
      const message = state.cells[at] as number;
      const isChained =
        at > start && at < state.length && this.#parts.inFlight.follows(message, state.cells[at - 1] as number);
      if (!isChained) {
        this.#sumLow = (this.#sumLow + Math.imul(low ^ (low >>> 16), 0x85ebca6b)) | 0;
        this.#sumHigh = (this.#sumHigh + Math.imul(high ^ (high >>> 16), 0xc2b2ae35)) | 0;
        low = 0;
        high = 0;
      }
      if (at === state.length) return;
      low = Math.imul(low, 0x5bd1e995) + (hashesLow[message * width + renaming] as number);
      high = Math.imul(high, 0x9e3779b1) + (hashesHigh[message * width + renaming] as number);
      low ^= low >>> 13;
      high ^= high >>> 15;
    }
  }

  #sortingOf(state: Row): readonly number[] {
    let order = 0;
    for (let slot = 1; slot < this.#parts.members; slot++) {
      const rank = this.#rankAt(state, slot);
      for (let other = 0; other < slot; other++) {
        const difference = rank - this.#rankAt(state, other);
        order = order * 3 + (difference < 0 ? 0 : difference === 0 ? 1 : 2);
      }
    }
    const known = this.#sorting.get(order);
    if (known !== undefined) return known;
    const ranks = Array.from({ length: this.#parts.members }, (_none, slot) => this.#rankAt(state, slot));
    const sorting = this.#parts.renamings.flatMap((renaming, position) => (sorts(renaming, ranks) ? [position] : []));
    this.#sorting.set(order, sorting);
    return sorting;
  }

  #rankAt(state: Row, slot: number): number {
    return this.#parts.memberStates.at(state.cells[slot] as number).rank;
  }
}

/** Whether the renamed members are in ascending order of their ranks. */
function sorts(renaming: Renaming, ranks: readonly number[]): boolean {
  const renamed: number[] = [];
  for (const [slot, rank] of ranks.entries()) renamed[Number(renaming[slot + 1]) - 1] = rank;
  return renamed.every((rank, position) => position === 0 || (renamed[position - 1] ?? 0) <= rank);
}
