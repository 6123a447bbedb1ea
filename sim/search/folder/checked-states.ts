/*
 * Remembers the states on which the checks have run. The checks are deterministic. So they take the same course on each
 * state that agrees with a checked one in all that they have looked at there, and such a state needs no run.
 */

import type { Footprint, MachineState } from "../../../scenarios/targets/folder/search/points.ts";
import { viewsOf } from "../../targets/folder/states.ts";

/** Each new state is compared under so many footprints, those that were useful last. */
const footprintsMax = 48;

interface Views<Outcome> {
  readonly footprint: Footprint;
  readonly outcomes: Map<string, Outcome>;
}

/** One for all plans whose checks run in the same way. */
export class CheckedStates<Outcome> {
  readonly #byHash = new Map<string, Outcome>();
  /** By the text of their footprint. The most recent one comes last. */
  readonly #views = new Map<string, Views<Outcome>>();

  /** Returns the outcome on a state that the checks cannot tell from this one. */
  find(state: MachineState): Outcome | undefined {
    const equal = this.#byHash.get(state.hash);
    if (equal !== undefined) return equal;
    const viewOf = viewsOf(state);
    for (const [key, views] of [...this.#views].reverse()) {
      const outcome = views.outcomes.get(viewOf(views.footprint));
      if (outcome === undefined) continue;
      this.#use(key, views);
      return outcome;
    }
    return undefined;
  }

  /** @param footprint absent: the outcome stands only for equal states */
  add(state: MachineState, outcome: Outcome, footprint?: Footprint): void {
    this.#byHash.set(state.hash, outcome);
    if (footprint === undefined) return;
    const key = JSON.stringify(footprint);
    const views = this.#views.get(key) ?? { footprint, outcomes: new Map() };
    views.outcomes.set(viewsOf(state)(footprint), outcome);
    this.#use(key, views);
  }

  #use(key: string, views: Views<Outcome>): void {
    this.#views.delete(key);
    this.#views.set(key, views);
    const [oldest = key] = this.#views.keys();
    if (this.#views.size > footprintsMax) this.#views.delete(oldest);
  }
}
