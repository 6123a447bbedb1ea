/*
 * The ways in which a campaign chooses its next runs while its budget lasts.
 */
import { PlanSearch } from "../../scenarios/search/plan-search.ts";
import { SimRandom } from "../machine/random.ts";
import { scenarioScope } from "../scopes/scopes.ts";
import { readCorpus, writeCorpus } from "../search/corpus-files.ts";
import { GuidedSearch } from "../search/guided/guided-search.ts";
import type { FinishedTask } from "../search/pool.ts";
import type { RunTask } from "../search/worker.ts";
import { subjectOf } from "../targets/subject-of.ts";
import type { Campaign, ChosenSearch } from "./choose-campaign.ts";

export interface CampaignSearch {
  /** Never ends. Each batch uses the results that `learn` has received before it is requested. */
  readonly batches: Iterable<readonly RunTask[]>;
  learn?(finished: FinishedTask): void;
  /** Saves what a later search can continue from. */
  save?(): void;
}

/** Ends the batches after this many runs. */
export function* firstRuns(batches: CampaignSearch["batches"], runs: number): Generator<readonly RunTask[]> {
  let left = runs;
  for (const batch of batches) {
    yield batch.slice(0, left);
    left -= batch.length;
    if (left <= 0) return;
  }
}

export function searchOf(options: ChosenSearch, { guest, flags }: Campaign): CampaignSearch {
  if (options.turns.length > 0) return { batches: inTurn(options, guest) };
  return guest === undefined ? ofCore(options, flags.known) : { batches: ofGuest(options, guest) };
}

/** @param guest with what its trial has learned */
function* inTurn(
  { turns, firstSeed, seedStep }: ChosenSearch,
  guest: Campaign["guest"],
): Generator<readonly RunTask[]> {
  for (let seed = firstSeed; ;) {
    for (const task of turns) {
      yield [{ ...task, seed, guest }];
      seed += seedStep;
    }
  }
}

/** @param known the directory of known failures, which also keeps the corpus */
function ofCore(options: ChosenSearch, known: string | undefined): CampaignSearch {
  const search = new GuidedSearch({ ...options, inherited: known === undefined ? [] : readCorpus(known) });
  return {
    batches: search.batches(),
    learn: ({ task, reached, result }) => search.learn(task, reached, result.events ?? 0),
    ...(known !== undefined && { save: () => writeCorpus(known, search.interesting) }),
  };
}

function* ofGuest(options: ChosenSearch, guest: NonNullable<Campaign["guest"]>): Generator<readonly RunTask[]> {
  const { searched: scenario, profile, complete } = subjectOf(guest);
  const search = new PlanSearch({ ...options, scenario, profile, randomOf: (seed) => new SimRandom(seed) });
  for (;;) {
    const plan = complete(search.next());
    yield [{ scope: scenarioScope, scenario: scenario.name, seed: plan.seed, variations: [], guest, plan }];
  }
}
