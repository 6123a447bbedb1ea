/*
 * The search of a folder with services. Each fault at a point needs a whole run, and rounds of many faults lie between them.
 */

import { faultsAt } from "../../../scenarios/folder/search/faults-at.ts";
import { withCommands } from "../../../scenarios/folder/search/plans.ts";
import { thoroughSeedsFrom } from "../../../scenarios/store/search/store-scenario.ts";
import type { RunTask } from "../worker.ts";
import { effortOf } from "./extent.ts";
import { type FolderRuns, type Origin, type Runs } from "./folder-runs.ts";
import { tryStart } from "./service-start.ts";

/** The extent of a default search. */
export const serviceEffort = 400_000;
const pointsPerPortion = 8;
const roundsPerPortion = 4;

/** Chooses the runs of one command. */
export class ServiceSearch {
  readonly #runs: FolderRuns;
  #rounds = 0;

  constructor(runs: FolderRuns) {
    this.#runs = runs;
  }

  async *runs(): Runs {
    const { seeds, hasBudget } = this.#runs.options;
    if (!(yield* tryStart(this.#runs))) return;
    for (let seed = seeds.from; seed <= seeds.to; seed++) {
      const origins = yield* this.#runs.baselines(seed);
      if (origins.length === 0) return;
      // The drivers take turns, so that a long one does not use up the budget.
      const places = origins.flatMap((origin) => this.#placesOf(origin)).sort((a, b) => a.turn - b.turn);
      if (seed === seeds.from) yield* this.#runs.all(this.#firstSeeds.map((it) => this.#roundsOf(it)));
      for (let portion = 0; places.length > 0 && this.#runs.extent.left > 0; portion++) {
        yield* this.#try(places.splice(0, pointsPerPortion).flatMap(({ tasks }) => tasks));
        if (portion % 4 === 0) yield* this.#runs.all(this.#roundsTasks(roundsPerPortion));
      }
    }
    if (hasBudget) yield* this.#runs.all(this.#roundsTasks(Infinity));
  }

  #placesOf({ plan, points, finished }: Origin) {
    return points.map((point, turn) => {
      const faults = faultsAt(point, this.#runs.folder);
      this.#runs.extent.expect(faults, () => effortOf(finished));
      return { turn, tasks: faults.map((fault) => this.#runs.taskOf(withCommands(plan, { pointFaults: [fault] }))) };
    });
  }

  async *#try(tasks: readonly RunTask[]): Runs {
    for await (const finished of this.#runs.all(tasks)) {
      for (const fault of finished.task.plan?.commands?.pointFaults ?? []) this.#runs.extent.noteTried(fault);
      yield finished;
    }
  }

  /** Their rounds have each kind of fault. They precede the points, which could use up a budget. */
  get #firstSeeds(): readonly number[] {
    const { seeds, shard, hasBudget } = this.#runs.options;
    const all = hasBudget ? thoroughSeedsFrom(seeds.from) : [];
    return all.filter((seed) => (seed - seeds.from) % shard.count === shard.index - 1);
  }

  *#roundsTasks(count: number): Generator<RunTask> {
    const { seeds, shard } = this.#runs.options;
    for (let made = 0; made < count; made++) {
      const seed = seeds.from + shard.index - 1 + shard.count * this.#rounds++;
      if (!this.#firstSeeds.includes(seed)) yield this.#roundsOf(seed);
    }
  }

  #roundsOf(seed: number): RunTask {
    return this.#runs.taskOf(
      withCommands(this.#runs.subject.planOf(this.#runs.subject.searched, seed), this.#runs.learned),
    );
  }
}
