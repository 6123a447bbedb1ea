/*
 * What the search of a folder has tried, what is left, and when a default search ends.
 *
 * Its unit is the effort of a run. That follows from counts, so it does not depend on the machine, the number of threads
 * or a cache. One unit is about a millisecond of CPU time.
 */

import { assert } from "../../../core/index.ts";
import type { PointFault } from "../../../scenarios/plan/folder-plan.ts";
import { shortOutageMs } from "../../../scenarios/targets/folder/run/outages.ts";
import { sumOfStates, type TriedPoints, type TriedStates } from "../../../scenarios/verdict/account.ts";
import type { TaskOutcome } from "../worker.ts";

const effortOfAnyRun = 10;
const callsPerEffort = 12;
const listedStatesPerEffort = 8;

/** The effort of a run that does this work, which is counted in usual system calls. */
export const effortOfWork = (work: number): number => effortOfAnyRun + Math.round(work / callsPerEffort);

/** The task must have had an inquiry. */
export function effortOf({ feedback }: TaskOutcome): number {
  const { work = 0, foreseen = [] } = feedback?.survey ?? {};
  const states = foreseen.reduce((sum, each) => sum + (each?.count ?? 0), 0);
  return effortOfWork(work) + Math.round(states / listedStatesPerEffort);
}

type Estimate = (fault: PointFault) => number;
type Row = { -readonly [Field in keyof TriedPoints]: TriedPoints[Field] };

/** One point with one kind of fault, which can have several forms. */
interface Place {
  readonly row: Row;
  untriedForms: number;
}

/** One for each command. */
export class Extent {
  /** The estimated effort of the checks on one state. */
  effortOfState = 0;
  readonly #rows = new Map<string, Row>();
  readonly #expected = new WeakMap<PointFault, { readonly place: Place; readonly effort: number }>();
  /** The points whose states a row counts. A whole portion is listed before its first point is tried. */
  readonly #listed = new Map<TriedPoints, Set<Place>>();
  readonly #effortOfSeed: number;
  #seedsLeft: number;
  #limit = 0;
  #spent = 0;
  #spentBeforeSeed = 0;
  /** The estimated effort of the untried faults of this seed. */
  #untried = 0;
  /** The part of it that this search would leave out even with more effort. */
  #omitted = 0;

  /** @param effortOfSeed infinite if the user has given a limit, or has asked for everything */
  constructor({ effortOfSeed, seeds }: { readonly effortOfSeed: number; readonly seeds: number }) {
    this.#effortOfSeed = effortOfSeed;
    this.#seedsLeft = seeds;
  }

  /** The points so far, for each kind of fault. */
  get tried(): readonly TriedPoints[] {
    return [...this.#rows.values()];
  }

  /** The effort that this seed may still take. */
  get left(): number {
    return Math.max(0, this.#limit - this.#spent);
  }

  /** The effort so far, and estimates of the further effort of this search and of all faults that are known. */
  get efforts(): { readonly spent: number; readonly planned: number; readonly untried: number } {
    const untried = this.#untried + this.#effortOfStates;
    const planned = Math.min(this.left, untried - this.#omitted);
    const ofLaterSeeds = this.#seedsLeft * (this.#spent - this.#spentBeforeSeed + planned);
    return { spent: this.#spent, planned: planned + ofLaterSeeds, untried };
  }

  /** Each seed gets the whole default effort. */
  beginSeed(): void {
    this.#seedsLeft -= 1;
    this.#spentBeforeSeed = this.#spent;
    this.#limit = this.#spent + this.#effortOfSeed;
    this.forecast({ untried: 0, omitted: 0 });
  }

  spend(effort: number): void {
    this.#spent += effort;
  }

  /** Replaces the estimates of `expect`, for a search that learns from its runs what each fault costs. */
  forecast({ untried, omitted }: { readonly untried: number; readonly omitted: number }): void {
    this.#untried = untried;
    this.#omitted = omitted;
  }

  /** Raises the extent of this seed. */
  allowAtLeast(effort: number): void {
    this.#limit = Math.max(this.#limit, this.#spentBeforeSeed + effort);
  }

  /** Lowers a default extent of this seed, so that at most this effort is left. */
  leaveAtMost(effort: number): void {
    if (Number.isFinite(this.#limit)) this.#limit = Math.min(this.#limit, this.#spent + effort);
  }

  /** Takes all faults of one point, also those that the search will leave out. */
  expect(faults: readonly PointFault[], estimate: Estimate = () => 0): void {
    this.announce(faults, estimate);
    this.follow(faults, estimate);
  }

  /** The first half of `expect`, which only counts. @param remark follows the name of the fault */
  announce(faults: readonly PointFault[], estimate: Estimate, remark?: string): void {
    for (const fault of faults) this.#untried += estimate(fault);
    for (const row of new Set(faults.map((fault) => this.#rowOf(fault, remark)))) row.total += 1;
  }

  /** The second half, which needs memory for each fault. */
  follow(faults: readonly PointFault[], estimate: Estimate, remark?: string): void {
    const places = new Map<Row, Place>();
    for (const fault of faults) {
      const row = this.#rowOf(fault, remark);
      const place = places.get(row) ?? { row, untriedForms: 0 };
      places.set(row, place);
      place.untriedForms += 1;
      this.#expected.set(fault, { place, effort: estimate(fault) });
    }
  }

  /** Counts states of power losses. Their point counts as tried after the first of them. */
  addStates(fault: PointFault, counts: Partial<TriedStates>, remark?: string): void {
    const row = this.#rowOf(fault, remark);
    row.states = sumOfStates([row.states, counts]);
    const place = this.#expected.get(fault)?.place;
    if (place !== undefined) this.#listed.set(row, (this.#listed.get(row) ?? new Set<Place>()).add(place));
  }

  /** The states so far show how many a point has, and how many of them need a run. */
  get #effortOfStates(): number {
    const left = [...this.#listed].map(([{ total, states }, listed]) => {
      if (states === undefined || states.tried === 0) return 0;
      return (((states.total * total) / listed.size - states.tried) * states.runs) / states.tried;
    });
    return this.effortOfState * left.reduce((sum, runs) => sum + runs, 0);
  }

  /** Takes an object that `expect` has got, also if it needed no run. A point counts after the last form of its fault. */
  noteTried(fault: PointFault): void {
    const expected = this.#expected.get(fault);
    assert(expected !== undefined, "a fault is expected, and then tried once", fault.by, fault.point);
    this.#expected.delete(fault);
    this.#untried -= expected.effort;
    if (--expected.place.untriedForms === 0) expected.place.row.runs += 1;
  }

  #rowOf({ by, during, forMs = 0 }: PointFault, remark = during === "drivers" ? undefined : "in the recovery"): Row {
    const kind = forMs > shortOutageMs ? "longOutage" : by;
    const name = remark === undefined ? kind : `${kind} ${remark}`;
    const row = this.#rows.get(name) ?? { name, runs: 0, total: 0 };
    this.#rows.set(name, row);
    return row;
  }
}
