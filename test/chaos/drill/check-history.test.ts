import { expect, onTestFinished, test } from "vitest";
import { checkHistory } from "../../../chaos/drill/observe/check-history.ts";
import { callWithHistory } from "../../../chaos/drill/observe/history-thread.ts";
import type { Explain } from "../../../chaos/drill/record/page-worker.ts";
import { beginSecrets, hideSecrets } from "../../../reports/host/secrets.ts";
import { checkRun } from "../../../scenarios/check/check-run.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { verdictOfRun } from "../../../scenarios/verdict/run-verdict.ts";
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

test("each check sees only its own history, also after a stopped check and beside another one", async () => {
  const { signal } = new AbortController();
  const onePut = history.slice(0, 2);
  const controller = new AbortController();
  const stopped = checkHistory(history, plan, controller.signal);
  controller.abort();
  await stopped;
  const both = await Promise.all([checkHistory(history, plan, signal), checkHistory(onePut, plan, signal)]);
  expect(both).toEqual([checkRun(history, plan), checkRun(onePut, plan)]);
  for (const each of [history, onePut]) expect(await checkHistory(each, plan, signal)).toEqual(checkRun(each, plan));
});

test("the thread that explains runs hides a secret that becomes known after its first run", async () => {
  onTestFinished(() => void beginSecrets());
  const secret = "s3cr3t-Zq81xv";
  const puts = history
    .slice(0, 4)
    .map(
      (it): HistoryEvent => (it.type === "call" ? { ...it, operation: { op: "put", key: "k", value: secret } } : it),
    );
  const run = { scenario: "s", seed: 1, world: "real", target: "t", plan, wallMs: 1, operations: 2 } as const;
  const rest = { ...run, ...verdictOfRun({ checks: checkRun(puts, plan), history: puts }) };
  const explain = async () =>
    JSON.stringify((await callWithHistory<Explain>("page-worker", [puts, rest, undefined])).explanation?.steps);
  expect(await explain()).toContain(secret);
  hideSecrets([["TOKEN", secret]]);
  expect(await explain()).toMatch(/^(?!.*s3cr3t).*\*\*\*/);
});
