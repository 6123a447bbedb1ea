/*
 * The thread behind `check-history.ts`.
 */
import { checkRun } from "../../../scenarios/check/check-run.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { serve } from "../../cluster/thread.ts";

const history: HistoryEvent[] = [];
const api = {
  append: (events: readonly HistoryEvent[]): void => void history.push(...events),
  check: (plan: Plan) => checkRun(history, plan),
};
export type Checker = typeof api;

await serve(api);
