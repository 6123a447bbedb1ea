/*
 * The order of a search that may end early: each kind of step gets each form of fault before any gets it a second time.
 */

import { assert } from "../../../../core/index.ts";

/** Something to try. */
export interface Item {
  readonly step: string;
  readonly form: string;
  /** At least 1. Below 2, the first item of its step and form precedes all second ones. */
  readonly delay: number;
  /** The most runs that it needs. */
  readonly runs: number;
}

/** Remembers what it has handed out. So a second list, such as that of another recovery, begins with other steps. */
export class Agenda {
  readonly #taken = new Map<string, number>();

  /** Returns the most urgent items, until they have that many runs. Equally urgent ones keep their order. */
  take<Kind extends Item>(items: readonly Kind[], runs: number): Kind[] {
    assert(runs > 0, "a portion is not empty", runs);
    const counts = new Map<string, number>();
    const turnOf = (key: string): number => (this.#taken.get(key) ?? 0) + increase(counts, key);
    const ranked = items
      .map((item) => ({ item, rank: rankOf(item, turnOf(keyOf(item))), turnOfForm: turnOf(item.form) }))
      .sort((a, b) => a.rank - b.rank || a.turnOfForm - b.turnOfForm);
    const taken: Kind[] = [];
    let left = runs;
    for (const { item } of ranked) {
      if (left <= 0) break;
      left -= item.runs;
      taken.push(item);
      for (const key of [keyOf(item), item.form]) increase(this.#taken, key);
    }
    return taken;
  }
}

/** After the first turn, each step and form gets about the same number of runs. */
const rankOf = ({ delay, runs }: Item, turn: number): number => delay * (turn === 1 ? 1 : 2 + (turn * runs) / 16);

const keyOf = ({ step, form }: Item): string => `${form}\n${step}`;

function increase(counts: Map<string, number>, key: string): number {
  const count = (counts.get(key) ?? 0) + 1;
  counts.set(key, count);
  return count;
}
