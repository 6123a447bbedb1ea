/*
 * Derives from the known states of one key how many unanswered writes it needs between them, and where it has room for
 * more. For example, version 9 at revision 30 after version 2 at revision 10, with three known puts in between, needs
 * exactly four further puts there. look-ahead.ts uses this.
 *
 * All writes of the key must change only this key, once, and without a lease. Its known puts and deletes are then
 * complete.
 */

import { firstIndex } from "../../../binary-search.ts";
import type { HistoryKeyValue } from "../../../history/history.ts";
import { countBetween, openEnd } from "./key-constraints.ts";
import type { KeyFacts, KeyValueNumbers } from "./key-facts.ts";

/** The revisions from `first` to `last`. One write must be among them, or any number may be. */
export interface Demand {
  readonly kind: "needed" | "room";
  readonly first: number;
  readonly last: number;
}

/** Each list is in the order of time. Room comes before a needed write of the same interval. */
export interface Demands {
  readonly puts: Demand[];
  readonly deletes: Demand[];
}

/** The unanswered writes of the key that are not placed yet. */
export interface WritesLeft {
  readonly puts: number;
  /** The first revision that one of the deletes can have written. */
  readonly deletesFrom: number;
}

interface Collected extends Demands {
  readonly left: WritesLeft;
}

/** The state of the key right after the revision `at`. */
interface KnownState {
  readonly at: number;
  readonly kv: KeyValueNumbers | undefined;
  /** An answered write deleted the key at this revision. */
  readonly isDelete: boolean;
}

/** Later states are ignored, which only leaves more room. */
const statesMax = 32;

export class KeyDemands {
  readonly #puts: readonly number[];
  readonly #unclaimed: readonly number[];
  readonly #states: readonly KnownState[];

  /** @param unclaimed the revisions without an answered write, ascending */
  constructor({ puts, deletes, constraints, observations }: KeyFacts, unclaimed: readonly number[]) {
    this.#puts = puts;
    this.#unclaimed = unclaimed;
    const absences = constraints.filter(({ kind }) => kind === "absent");
    const states = [
      ...deletes.map((at) => ({ at, kv: undefined, isDelete: true })),
      ...absences.map(({ revision }) => ({ at: revision, kv: undefined, isDelete: false })),
      ...observations.map((kv) => ({ at: kv.at, kv, isDelete: false })),
    ].sort((a, b) => a.at - b.at);
    // Of the states between two unclaimed revisions, only the first and the last matter.
    this.#states = states.filter((_state, position) =>
      this.#hasUnclaimed(states[position - 1]?.at ?? 0, states[position + 1]?.at ?? openEnd),
    );
  }

  /**
   * @param record the key-value right after `revision`
   * @returns undefined if no further writes lead to the known states
   */
  after(revision: number, record: HistoryKeyValue | undefined, left: WritesLeft): Demands | undefined {
    const demands: Collected = { puts: [], deletes: [], left };
    const start = firstIndex(this.#states, ({ at }) => at > revision);
    let before: KnownState = { at: revision, kv: record, isDelete: false };
    for (const state of this.#states.slice(start, start + statesMax)) {
      if (this.#hasUnclaimed(before.at, state.at) && !this.#connect(before, state, demands)) return undefined;
      before = state;
    }
    const rest = { kind: "room", first: before.at + 1, last: openEnd } as const;
    demands.puts.push(rest);
    demands.deletes.push(rest);
    return demands;
  }

  #connect(before: KnownState, { at, kv, isDelete }: KnownState, demands: Collected): boolean {
    if (kv === undefined) {
      if (isDelete) this.#endPresent(before, at - 1, demands);
      else this.#endAbsent(before, at, demands);
      return true;
    }
    const isNew = kv.createRevision !== before.kv?.createRevision;
    if (isNew && kv.createRevision <= before.at) return false;
    if (isNew) this.#endAbsent(before, kv.createRevision - 1, demands);
    const first = isNew ? kv.createRevision : before.at + 1;
    const missing = kv.version - (isNew ? 0 : (before.kv?.version ?? 0)) - countBetween(this.#puts, first, at);
    if (missing < 0 || missing > demands.left.puts) return false;
    const needsCreation = isNew && countBetween(this.#puts, first, first) === 0;
    for (let put = 0; put < missing; put++) {
      demands.puts.push({ kind: "needed", first, last: needsCreation && put === 0 ? first : kv.modRevision });
    }
    return missing > 0 || !needsCreation;
  }

  #endAbsent(before: KnownState, last: number, { puts, deletes, left }: Collected): void {
    const first = before.at + 1;
    if (left.deletesFrom <= last) puts.push({ kind: "room", first, last: last - 1 });
    deletes.push({ kind: "room", first, last });
    const lastPut = this.#puts[firstIndex(this.#puts, (revision) => revision > last) - 1] ?? 0;
    if (before.kv !== undefined || lastPut >= first) {
      deletes.push({ kind: "needed", first: Math.max(first, lastPut + 1), last });
    }
  }

  #endPresent(before: KnownState, last: number, { puts, deletes }: Demands): void {
    const first = before.at + 1;
    puts.push({ kind: "room", first, last });
    deletes.push({ kind: "room", first, last: last - 1 });
    if (before.kv === undefined && countBetween(this.#puts, first, last) === 0)
      puts.push({ kind: "needed", first, last });
  }

  #hasUnclaimed(after: number, upTo: number): boolean {
    return countBetween(this.#unclaimed, after + 1, upTo) > 0;
  }
}
