/*
 * `globalThis.faultline.observe` of the nodes of one run: reads the state of a node after each of its callbacks, and passes
 * it on to the invariants.
 */

import type { Invariants } from "../../../scenarios/run/invariants/invariants.ts";
import { attempt, Mistake } from "../../../scenarios/run/invariants/mistake.ts";
import type { Faultline } from "../../../scenarios/run/invariants/observed.ts";
import { describeValue } from "../../../scenarios/shape.ts";
import { ownPlaceOf, placesOf } from "../sandbox/escapes.ts";
import { readOnly } from "../sandbox/read-only.ts";

/** Where the states go. */
export interface StateReader {
  readonly invariants: Invariants;
  /** The plan has ended. The faults of the later checks are in no history, so no report could show them. */
  isOver(): boolean;
  /** Ends the command with a usage error. @param place in the code of a node. Absent: the mistake is in the store file */
  fail(mistake: Mistake, place?: string): void;
}

/** What it needs of the process of a node. */
interface Observed {
  readonly machine: { readonly name: string };
  readonly hasEnded: boolean;
}

interface Offer<View> {
  readonly process: Observed;
  readonly view: View;
  readonly stateOf: () => unknown;
  /** Of the call of `observe`. */
  readonly place: string;
  /** Its last state depends on the time, as that of a lease does. So it can change without a callback. */
  isTimed: boolean;
}

/** Shows the globals of one process, or else those of the store file. */
interface Views<View> {
  show(view: View | undefined): void;
}

/** It reads nothing until it has a reader. */
export class Observation<View = unknown> {
  reader: StateReader | undefined;
  readonly #properties: Views<View>;
  /** By the name of the node. */
  readonly #offers = new Map<string, Offer<View>>();
  /** The node whose function is running. Undefined while the invariants of the store file run. */
  #reading: Offer<View> | undefined;

  constructor(properties: Views<View>) {
    this.#properties = properties;
  }

  /** The global `faultline` of a new process. */
  globalOf(process: Observed, view: View, program: { readonly caller: string | undefined }): Faultline {
    return {
      observe: (stateOf) => {
        const { reader } = this;
        if (reader === undefined || process.hasEnded) return;
        reader.invariants.hasOffers = true;
        if (!reader.invariants.needsStates) return;
        const offer = { process, view, stateOf, place: program.caller ?? "the node", isTimed: false };
        if (typeof stateOf === "function") this.#offers.set(process.machine.name, offer);
        else this.#fail(new Mistake(`it gets ${describeValue(stateOf)}; write observe(() => state)`), offer);
      },
    };
  }

  /** Call it when the ticks and promise jobs of a callback have run, with the view of that process. */
  afterCallback(process: Observed): void {
    const { name } = process.machine;
    const [invariants, offer] = [this.reader?.invariants, this.#offers.get(name)];
    if (invariants === undefined || offer?.process !== process || this.reader?.isOver()) return;
    // The code of a process goes on after a kill, so its variables are no state of the node any more.
    if (process.hasEnded) return void invariants.note(name, undefined);
    readOnly.isOn = true;
    try {
      this.#read(offer, invariants);
      if (invariants.hasOwn) this.#checkOwn(offer, invariants);
    } catch (thrown) {
      if (!(thrown instanceof Mistake)) throw thrown;
      this.#fail(thrown, this.#reading);
    } finally {
      readOnly.isOn = false;
    }
  }

  /**
   * Returns whether the watchdog has ended a function of the user that this class was calling. No `finally` has run then.
   * @param cause its stack shows where the function was
   */
  interrupt(cause: unknown): boolean {
    if (!readOnly.isOn) return false;
    readOnly.isOn = false;
    const what = this.#reading ? "its function" : `the invariant "${this.reader?.invariants.lastCalled}"`;
    this.#fail(new Mistake(`${what} does not return`, { cause }), this.#reading);
    return true;
  }

  #read(offer: Offer<View>, invariants: Invariants): void {
    this.#reading = offer;
    readOnly.hasReadClock = false;
    invariants.note(offer.process.machine.name, attempt("its function", offer.stateOf));
    offer.isTimed = readOnly.hasReadClock;
  }

  #checkOwn(last: Offer<View>, invariants: Invariants): void {
    for (const [name, offer] of this.#offers) {
      if (offer.process.hasEnded) invariants.ended(name);
      else if (offer.isTimed && offer !== last) {
        this.#properties.show(offer.view);
        this.#read(offer, invariants);
      }
    }
    this.#reading = undefined;
    this.#properties.show(undefined);
    invariants.check(last.process.machine.name);
  }

  /** Call it with the view of that node, which maps a stack to its sources. */
  #fail(mistake: Mistake, offer: Offer<View> | undefined): void {
    const { reader } = this;
    this.reader = undefined;
    if (offer === undefined) return void reader?.fail(mistake);
    const place = ownPlaceOf(placesOf(String(Object(mistake.cause).stack ?? ""))) ?? offer.place;
    reader?.fail(new Mistake(`observe of ${offer.process.machine.name}: ${mistake.message}`), place);
  }
}
