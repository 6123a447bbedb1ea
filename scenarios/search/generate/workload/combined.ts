/*
 * The workload of scenarios that combine everything: the standard mix with locks, compares of every kind and status
 * queries of an operator. In some seeds it is users whose rights change while they work.
 */

import type { PlannedClient, PlannedWatch } from "../../../plan/plan.ts";
import type { GenerationContext, Workload } from "../../../plan/scenario.ts";
import { between, withProbability } from "../../../random-values.ts";
import { locks } from "./lock.ts";
import { type MixOptions, standardSources, standardWorkload } from "./mix.ts";
import { statusQueries } from "./status-queries.ts";
import { comparisons, readOnlyTxns } from "./txn.ts";
import { usersAndRights } from "./users.ts";

export const combinedSources = [
  ...standardSources,
  locks({ weight: 8, ttlSeconds: 2 }),
  comparisons(6),
  readOnlyTxns(5),
  statusQueries(3),
];

export const combinedWorkload: Workload = (context) => {
  if (!context.pace.hasManyRuns) return standardWorkload()(context);
  if (withProbability(context.random.fork("users"), 15)) return usersAndRights()(context);
  return combinedMix({ sources: combinedSources })(context);
};

/** The standard workload, in which some clients require a leader and some watches are cancelled. */
export const combinedMix =
  (options: Partial<MixOptions>): Workload =>
  (context) => {
    const { clients, watches } = standardWorkload(options)(context);
    return {
      clients: clients.map((client) => maybeRequireLeader(client, context)),
      watches: watches.map((watch) => maybeCancel(watch, context)),
    };
  };

/** One third of the clients ask members without a leader to refuse their calls at once. */
const maybeRequireLeader = (client: PlannedClient, context: GenerationContext): PlannedClient =>
  withProbability(context.random.fork(`leader/${client.client}`), 33) ? { ...client, requireLeader: true } : client;

/** Watches of all keys are never cancelled: the checks need them to know the operation of each revision. */
function maybeCancel(watch: PlannedWatch, context: GenerationContext): PlannedWatch {
  const random = context.random.fork(`cancels/${watch.client}`);
  const isOfAll = watch.key === "\0";
  return isOfAll || withProbability(random, 70)
    ? watch
    : { ...watch, cancelAfterMs: between(random, { min: 300, max: 3_000 }) };
}
