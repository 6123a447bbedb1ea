import { expect, test } from "vitest";
import steady from "../../../scenarios/catalog/steady.ts";
import { checkRun } from "../../../scenarios/check/check-run.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { MemberClient } from "../../../scenarios/run/clients/member-client.ts";
import { faultEventOf } from "../../../scenarios/run/faults/fault-effect.ts";
import { PlanRunner } from "../../../scenarios/run/plan-runner.ts";
import { Recorder } from "../../../scenarios/run/session/recorder.ts";
import { generatePlan } from "../../../scenarios/search/generate/generate-plan.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { replyOf } from "../../kit/watch-replies.ts";
import { Recorder as HandMade } from "../check/history-kit.ts";
import { virtualClock } from "./virtual-clock.ts";

const calls = Array.from({ length: 210 }, (_, position) => ({
  id: position + 1,
  atMs: 100 * position,
  operation: { op: "put", key: "k", value: `v${position}` } as const,
}));
const plan: Plan = {
  ...generatePlan(steady, { seed: 1, random: new SimRandom(1), world: "real" }),
  phases: { safetyMs: 1_000, progressBoundMs: 20_000, settleMs: 0 },
  clients: [{ client: 1, home: 0, timeoutMs: 1_000, failover: false, calls }],
  watches: [],
  faults: [{ atMs: 100, fault: { fault: "restart", target: "n1" } }],
  checks: ["progress"],
};

/** The restart takes 30 s, and the member refuses all calls between `servesUntilMs` and `servesFromMs`. */
function progressOf({
  servesUntilMs = 0,
  servesFromMs = Number.POSITIVE_INFINITY,
  interruptAtMs = 1e6,
  isSimulated = false,
}) {
  const { nowMs, later, run } = virtualClock();
  const recorder = new Recorder({ plan });
  for (const meta of new HandMade().events)
    if (meta.type === "meta") recorder.record({ ...meta, world: isSimulated ? "sim" : "real" });
  recorder.record(faultEventOf("kill", { members: ["n1"], detail: "" }, 0));
  const reply = { ok: true, header: replyOf(2).header, answer: { type: "put", prevKv: undefined } } as const;
  const client: MemberClient = {
    call: ({ type }, _metadata, done) => {
      const serves = type === "put" && (nowMs() < servesUntilMs || nowMs() >= servesFromMs);
      later(1, () => done(serves ? { type: "reply", reply } : { type: "connectionRefused" }));
      return () => undefined;
    },
    keepAlive: () => expect.fail("the plan has no leases"),
    watch: () => expect.fail("the plan has no watches"),
  };
  let result: ReturnType<typeof checkRun> = [];
  const runner = new PlanRunner({
    plan,
    ...{ nowMs, later, recorder, members: ["n1"], clientsOf: () => [client], servesClients: () => false },
    makeFault: ({ fault }, done) =>
      later(fault === "restart" ? 30_000 : 0, () => {
        recorder.record(faultEventOf(fault, { members: ["n1"], detail: "" }, nowMs()));
        done();
      }),
    ended: () => {
      recorder.record({ type: "life", atMs: nowMs(), member: "n1", event: "ended", detail: "SIGKILL" });
      result = checkRun(recorder.history, plan);
    },
  });
  runner.begin();
  later(interruptAtMs, () => runner.interrupt());
  run();
  return result.find(({ name }) => name === "progress")?.verdict;
}

test.each([
  [30_200, "holds"],
  [49_500, "holds"],
  [50_500, "violated"],
])("the time limit for progress begins after a restart of 30 s: a write at %d ms", (servesFromMs, verdict) => {
  expect(progressOf({ servesFromMs })).toBe(verdict);
});

test("a run that is interrupted before its repairs says nothing about progress", () => {
  expect(progressOf({ interruptAtMs: 25_000 })).toBe("unknown");
});

test("a write before the late repairs of a drill neither stops the clients nor proves progress", () => {
  expect(progressOf({ servesFromMs: 0 })).toBe("holds");
  expect(progressOf({ servesUntilMs: 30_000 })).toBe("violated");
  expect(progressOf({ servesUntilMs: 30_000, interruptAtMs: 31_000 })).toBe("unknown");
});

test("a write before the late repairs of a simulated server proves no progress", () => {
  expect(progressOf({ isSimulated: true, servesFromMs: 0 })).toBe("holds");
  expect(progressOf({ isSimulated: true, servesUntilMs: 30_000 })).toBe("violated");
});
