/*
 * Removes the secrets from what a drill has recorded.
 */
import { masked } from "../../../reports/host/secrets.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";

/** Returns a part of a run of this plan without secrets. */
export const maskedFor = <Part>({ members }: Plan, part: Part): Part =>
  masked(
    part,
    members.map(({ name }) => name),
  );

/** Leaves the history to page-worker.ts, because a long one would delay the other clusters of a search. */
export const maskedRun = ({ history, ...run }: RunResult): RunResult => ({ ...maskedFor(run.plan, run), history });
