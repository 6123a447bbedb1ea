/*
 * The search of a folder with services. Each fault at a point needs a whole run, and rounds of many faults lie between them.
 */

import { assert } from "../../../core/index.ts";
import { hasExceededBudget } from "../../../scenarios/budget/excess.ts";
import { faultsAt } from "../../../scenarios/folder/search/faults-at.ts";
import { baselinesOf, withCommands } from "../../../scenarios/folder/search/plans.ts";
import { thoroughSeedsFrom } from "../../../scenarios/store/search/store-scenario.ts";
import type { FinishedTask } from "../pool.ts";
import type { RunTask } from "../worker.ts";
import { effortOf } from "./extent.ts";
import { type FolderRuns, type Origin, type Runs } from "./folder-runs.ts";

/** The extent of a default search. */
export const serviceEffort = 400_000;
const pointsPerPortion = 8;
const roundsPerPortion = 4;
/** Beyond `startMs`, the services have this time to report their set-up. */
const setupWaitMs = 120_000;

/** Chooses the runs of one command. */
export class ServiceSearch {
  readonly #runs: FolderRuns;
  #rounds = 0;

  constructor(runs: FolderRuns) {
    this.#runs = runs;
  }

  async *runs(): Runs {
    const { seeds, hasBudget } = this.#runs.options;
    const first = await this.#listenForSetup();
    // The baseline would only use up the budget again.
    if (first !== undefined && hasExceededBudget(first.result)) return yield first;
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

  /** Only a run shows whether a service reports its set-up. If none does, no other run pays for the long wait. */
  async #listenForSetup(): Promise<FinishedTask | undefined> {
    const [plan] = baselinesOf(this.#runs.folder, this.#runs.options.seeds.from);
    assert(plan !== undefined, "each folder has a baseline");
    const wait = { setupMs: this.#runs.folder.startMs + setupWaitMs };
    const finished = await this.#runs.one(this.#runs.subject.complete(withCommands(plan, wait)));
    if (finished?.feedback?.survey?.reportsSetup) this.#runs.learned = wait;
    return finished;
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
