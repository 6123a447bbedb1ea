/*
 * Shrinking and explanations of a run whose checkpoints have put it behind its plan.
 */
import { expect, test } from "vitest";
import { resultOf } from "../../../scenarios/check/verdict.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { failureOf } from "../../../scenarios/search/shrink/first-sign.ts";
import { withMadeCalls, withMadeTimes } from "../../../scenarios/search/shrink/made-plan.ts";
import { suspectedRounds, withOnly, withRoles } from "../../../scenarios/search/shrink/round-cuts.ts";
import { PlanClock } from "../../../scenarios/verdict/plan-clock.ts";
import { putsPlan } from "../../sim/targets/etcd/puts-plan.ts";

const operation = { op: "put", key: "k", value: "v" } as const;
const faults = [
  at(1_000).healAll(),
  at(1_200).kill("n2"),
  at(1_400).restart("n2"),
  at(2_000).healAll(),
  at(2_200).pause("n3"),
];
const base = putsPlan([], faults);
const plan: Plan = {
  ...base,
  audits: ["checkpoints"],
  clients: [{ client: 1, home: 1, timeoutMs: 1_000, failover: true, calls: [{ id: 1, atMs: 1_500, operation }] }],
  phases: { ...base.phases, safetyMs: 3_000 },
};

const made = (planned: number, fault: string, atMs: number): HistoryEvent => {
  return { type: "fault", atMs, fault, planned, members: [], result: "done", detail: "" };
};

/** The first checkpoint takes 5 s and ends with n2 as the leader. The second one fails. The call is 30 ms late. */
const history: HistoryEvent[] = [
  { type: "role", atMs: 0, member: "n1", role: "leader", term: 1 },
  made(0, "healAll", 1_000),
  { type: "role", atMs: 4_000, member: "n2", role: "leader", term: 2 },
  made(1, "kill", 6_200),
  made(2, "restart", 6_400),
  { type: "call", id: 1, client: 1, member: "n2", atMs: 6_530, operation },
  made(3, "healAll", 7_000),
  { type: "phase", atMs: 17_000, phase: "liveness" },
];

function crashAt(endedAtMs: number) {
  const checks = [resultOf("members-stay-up", [{ rule: "crash", text: "", calls: [], watches: [], endedAtMs }], 1, "")];
  const origin = { scenario: "puts", seed: 1, world: "sim", target: "kv.ts", wallMs: 1, operations: 1 } as const;
  return failureOf({ ...origin, plan, history, checks, verdict: "violated" });
}

test("the plan's clock stands still at a checkpoint, and skips the rounds after a failed one", () => {
  const clock = new PlanClock(plan, history);
  expect([500, 4_000, 6_300, 9_000, 17_050].map((ms) => clock.plannedMsOf(ms))).toEqual([
    500, 1_000, 1_300, 2_000, 3_050,
  ]);
  expect([500, 1_300, 2_200, 3_050].map((ms) => clock.historyMsOf(ms))).toEqual([500, 6_300, Infinity, 17_050]);
});

test("a call keeps its own delay, but not that of the checkpoints", () => {
  expect(withMadeTimes(plan, crashAt(6_600).history).clients).toMatchObject([{ calls: [{ atMs: 1_530 }] }]);
});

test.each([6_600, 9_000, 18_000])("a crash at %i ms points to the second round, and then to the first two", (ms) => {
  expect(suspectedRounds(plan, crashAt(ms))).toEqual([
    { fromMs: 1_000, untilMs: 2_000 },
    { fromMs: 0, untilMs: 2_000 },
  ]);
});

test("a round alone still hits the leader: by its name in the simulator, and by its role in a drill", () => {
  const [round, failure] = [{ fromMs: 1_000, untilMs: 2_000 }, crashAt(6_600)];
  expect(withOnly(round, plan, failure)).toMatchObject({
    faults: [at(299).kill("n1"), at(499).restart("n1")],
    clients: [{ home: 0 }],
  });
  expect(withOnly(round, withRoles(plan, failure))?.faults).toEqual([at(299).kill("leader"), at(499).restart("all")]);
});

test("a client that has looked for the leader begins at the member that it has called", () => {
  const clients = plan.clients.map((it) => ({ ...it, home: 0, firstAt: "leader" }) as const);
  const [pinned] = withMadeCalls({ ...plan, clients }, crashAt(6_600)).clients;
  expect([pinned?.home, pinned?.firstAt]).toEqual([1, undefined]);
});
