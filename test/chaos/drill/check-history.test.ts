import { expect, test } from "vitest";
import { checkHistory } from "../../../chaos/drill/observe/check-history.ts";
import { checkRun } from "../../../scenarios/check/check-run.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { drillPlanOf } from "./drill-plan.ts";

const plan = { ...drillPlanOf([], 1), clients: [] };
/** More events than one message carries. All puts claim one revision. */
const history = Array.from({ length: 400 }, (_, id): HistoryEvent[] => [
  { type: "call", id, client: 0, atMs: id, member: "n1", operation: { op: "put", key: "k", value: `${id}` } },
  { type: "return", id, client: 0, atMs: id, outcome: "ok", revision: 2, raftTerm: 1, answer: { op: "put" } },
]).flat();

test("the thread gives the verdicts of the checks, also for a run that a signal has ended", async () => {
  const results = await checkHistory(history, plan, AbortSignal.abort());
  expect(results).toEqual(checkRun(history, plan));
  expect(results.map(({ verdict }) => verdict)).toContain("violated");
});

test("a signal during the check leaves every check undecided", async () => {
  const controller = new AbortController();
  const checking = checkHistory(history, plan, controller.signal);
  controller.abort();
  expect((await checking).map(({ verdict }) => verdict)).toEqual(plan.checks.map(() => "unknown"));
});
