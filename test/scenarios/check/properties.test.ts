import * as fc from "fast-check";
import { expect, test } from "vitest";
import { checkHistory, faultPlan, type HistoryEvent, kvHistory, kvRequest, toHold } from "../../../check.ts";
import { lackingResult } from "../../../scenarios/check/verdict.ts";
import type { ProgramFault } from "../../../scenarios/targets/client/faults.ts";
import { operationKind } from "../../../scenarios/verdict/run-tally.ts";
import { emptyTally } from "../../../scenarios/verdict/tally.ts";
import { settingsOf } from "../../../sim/targets/client/options.ts";
import { runProperty } from "../../kit/run-property.ts";
import { syntheticRun } from "../../reports/synthetic.ts";

expect.extend({ toHold });

test("every generated history holds", async () => {
  await fc.assert(
    fc.property(kvHistory(), (history) => {
      expect(history).toHold();
    }),
    { seed: 1, numRuns: 200 },
  );
});

test("a store whose reads return nothing fails toHold, and its history shrinks to a write and a read", async () => {
  const forget = (event: HistoryEvent): HistoryEvent =>
    event.type === "return" && event.outcome === "ok" && event.answer.op === "range"
      ? { ...event, answer: { op: "range", kvs: [], count: 0, more: false } }
      : event;
  const result = await runProperty(
    fc.property(kvHistory(), (history) => {
      expect(history.map(forget)).toHold();
    }),
    { seed: 1 },
  );
  const [history = []] = result.counterexample ?? [];
  expect(history.filter(({ type }) => type === "call")).toHaveLength(2);
  expect(String(result.errorInstance)).toContain("violates linearizable");
  expect(checkHistory(history.map(forget))).not.toHold();
});

test("toHold has the doubts of a whole command, and lets no kept plan stand in for another", () => {
  const held = { ...syntheticRun({ operations: 1 }), verdict: "holds", checks: [], history: [], failure: undefined };
  const lacking = { ...held, world: "sim", verdict: "unknown", checks: [lackingResult("durable", "no write")] };
  expect([held, lacking]).toHold();
  expect(() => expect([held, lacking].map((run) => ({ ...run, schedules: 1 }))).toHold()).toThrow("no write");
  const calls = { [operationKind("compact")]: { ok: 0, failed: 0, unknown: 30 } };
  const failing = { ...held, tally: { ...emptyTally, runs: 1, calls } };
  expect(() => expect([failing, failing]).toHold()).toThrow("never succeeds");
});

test("an unknown verdict fails toHold and its negation, and other values are refused", () => {
  const unknown = { checks: [{ name: "set", verdict: "unknown", detail: "no read", violations: [] }] };
  expect(() => expect(unknown).toHold()).toThrow("no read");
  expect(() => expect([unknown]).not.toHold()).toThrow("expected a violation");
  expect(() => expect([]).toHold()).toThrow("unknown");
  expect(() => expect(Promise.resolve([])).not.toHold()).toThrow("await a promise");
  expect(() => expect([{ type: "call" }]).toHold()).toThrow('"atMs" of a call event');
});

test("requests are of all kinds and use only the given keys", async () => {
  const requests = await fc.sample(kvRequest({ keys: ["x"] }), { seed: 1, numRuns: 100 });
  expect(new Set(requests.map(({ op }) => op))).toEqual(new Set(["range", "put", "deleteRange", "txn"]));
  expect(new Set(JSON.stringify(requests).match(/"key":"\w+"/g))).toEqual(new Set(['"key":"x"']));
});

test.each([1, 5])("simulate accepts the generated faults for %i members", async (members) => {
  for (const faults of await fc.sample(faultPlan({ members }), { seed: 1, numRuns: 30 })) {
    expect(settingsOf({ members, faults }).planned).toEqual(faults);
  }
});

test("a storm has many faults of the wanted kinds, and ends them within its duration", async () => {
  const options = { storm: { failoverMs: 500 }, durationMs: 10_000 };
  const plans = (await fc.sample(faultPlan(options), { seed: 1, numRuns: 20 })).filter(({ length }) => length > 0);
  expect(Math.max(...plans.map(({ length }) => length))).toBeGreaterThan(60);
  for (const faults of plans) {
    expect(settingsOf({ faults }).planned).toEqual(faults);
    expect(faults.at(-1)?.fault).toEqual({ fault: "healAll" });
    expect(faults.at(-1)?.atMs).toBeLessThan(10_000);
  }
  const pauses = (await fc.sample(faultPlan({ ...options, kinds: ["pause"] }), { seed: 1, numRuns: 20 })).flat();
  const names = pauses.map(({ fault }) => (fault.fault === "interrupt" ? fault.by : fault.fault));
  expect(new Set(names)).toEqual(new Set(["pause", "resume", "healNetwork", "healAll"]));
});

test("a storm shrinks to one move", async () => {
  const hasIsolation = (faults: ProgramFault[]) => faults.some(({ fault }) => fault.fault === "isolate");
  const plans = faultPlan({ storm: { failoverMs: 500 } });
  const { counterexample } = await runProperty(
    fc.property(plans, (faults) => !hasIsolation(faults)),
    { seed: 1 },
  );
  expect(counterexample?.[0].at(-1)?.atMs).toBeLessThanOrEqual(1_500);
});

test.each([
  [{ kinds: ["kill", "fullDisk"] }, "faultPlan.kinds: a storm has no fullDisk"],
  [{ kinds: ["slowLinks"] }, "faultPlan.kinds: a storm needs an outage"],
  [{ members: 1 }, "faultPlan.members: a storm needs peers"],
  [{ durationMs: 1_000 }, "give at least 2000"],
] as const)("a storm with %j is refused", (options, message) => {
  expect(() => faultPlan({ ...options, storm: { failoverMs: 500 } })).toThrow(message);
});

test("a fault plan shrinks to one short fault, and its path repeats it", async () => {
  const isLateKill = ({ atMs, fault }: ProgramFault) => fault.fault === "kill" && atMs >= 5_000;
  const property = fc.property(faultPlan(), (faults) => !faults.some(isLateKill));
  const { counterexample, counterexamplePath } = await runProperty(property, { seed: 1 });
  expect(counterexample).toMatchObject([[{ atMs: 5_000, forMs: 1 }]]);
  const again = await runProperty(property, { seed: 1, path: counterexamplePath ?? "", endOnFailure: true });
  expect(again).toMatchObject({ counterexample, numRuns: 1 });
});
