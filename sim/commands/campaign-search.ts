/*
 * The ways in which a campaign chooses its next runs while it has time.
 */
import { PlanSearch } from "../../scenarios/search/plan-search.ts";
import { readCorpus, writeCorpus } from "../campaign/corpus-files.ts";
import type { FinishedTask } from "../campaign/pool.ts";
import { GuidedSearch } from "../campaign/search/guided-search.ts";
import type { RunTask } from "../campaign/worker.ts";
import { subjectOf } from "../guest/subject-of.ts";
import { SimRandom } from "../random.ts";
import { scenarioScope } from "../scopes.ts";
import type { Campaign, TimedSearch } from "./choose-campaign.ts";

export interface CampaignSearch {
  /** Never ends. Each batch uses the results that `learn` has received before it is requested. */
  readonly batches: Iterable<readonly RunTask[]>;
  learn?(finished: FinishedTask): void;
  /** Saves what a later search can continue from. */
  save?(): void;
}

export function searchOf(options: TimedSearch, { guest, known }: Campaign): CampaignSearch {
  if (options.turns.length > 0) return { batches: inTurn(options) };
  return guest === undefined ? ofCore(options, known) : ofGuest(options, guest);
}

function* inTurn({ turns, firstSeed, seedStep }: TimedSearch): Generator<readonly RunTask[]> {
  for (let seed = firstSeed; ; ) {
    for (const task of turns) {
      yield [{ ...task, seed }];
      seed += seedStep;
    }
  }
}

/** @param known the directory of known failures, which also keeps the corpus */
function ofCore(options: TimedSearch, known: string | undefined): CampaignSearch {
  const search = new GuidedSearch({ ...options, inherited: known === undefined ? [] : readCorpus(known) });
  return {
    batches: search.batches(),
    learn: ({ task, reached, result }) => search.learn(task, reached, result.events ?? 0),
    ...(known !== undefined && { save: () => writeCorpus(known, search.interesting) }),
  };
}

function ofGuest(options: TimedSearch, guest: NonNullable<Campaign["guest"]>): CampaignSearch {
  const { searched, profile } = subjectOf(guest);
  const search = new PlanSearch({ ...options, scenario: searched, profile, randomOf: (seed) => new SimRandom(seed) });
  function* batches(): Generator<readonly RunTask[]> {
    for (;;) {
      const { scenario, seed } = search.next();
      yield [{ guest, scope: scenarioScope, scenario, seed, variations: [] }];
    }
  }
  return {
    batches: batches(),
    learn: ({ feedback }) => search.learn({ features: feedback?.features ?? [] }, new Set(feedback?.situations)),
  };
}
