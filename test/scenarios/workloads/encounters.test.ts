/*
 * The transactions that a search times against each other, and how a failure shrinks to them.
 */
import { expect, test } from "vitest";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { checkPlan } from "../../../scenarios/plan/plan-format.ts";
import { generatePlan } from "../../../scenarios/search/generate/generate-plan.ts";
import { partsOf } from "../../../scenarios/search/shrink/plan-parts.ts";
import { callsOf, simplifyCalls } from "../../../scenarios/search/shrink/shrink-plan.ts";
import { SmallestPlan } from "../../../scenarios/search/shrink/smallest-plan.ts";
import type { StoreFacts } from "../../../scenarios/targets/store/facts.ts";
import { storeScenario } from "../../../scenarios/targets/store/search/store-scenario.ts";
import { planOnStore } from "../../../scenarios/targets/store/store-plan.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { profileWith } from "../../../sim/world/profile.ts";

const store: StoreFacts = { nodes: 1, ports: ["sql"], promises: ["serializable"], has: ["transact"] };

function planOf(seed: number): Plan {
  const random = new SimRandom(seed);
  const generated = generatePlan(storeScenario(store), { seed, random, world: profileWith() });
  const plan = planOnStore(generated, store, (name) => random.fork(name));
  return "problem" in plan ? expect.unreachable(plan.problem) : plan;
}

/** The calls of each encounter, in the order of their starts. */
function encountersOf({ clients }: Plan) {
  const byName = new Map<string, { id: number; atMs: number; steps: string[]; endMs: number }[]>();
  for (const { id, atMs, operation } of callsOf(clients)) {
    if (operation.op !== "transact" || !operation.steps[0]?.key.startsWith("e")) continue;
    const name = operation.steps[0].key.slice(0, -1);
    const steps = operation.steps.map(({ op, key }) => `${op} ${key.replace(name, "")}`);
    const endMs = operation.steps.reduce((ms, { waitMs = 0 }) => ms + waitMs, atMs);
    byName.set(name, [...(byName.get(name) ?? []), { id, atMs, steps, endMs }]);
  }
  return [...byName.values()];
}

const plans = Array.from({ length: 8 }, (_, seed) => planOf(seed));
const encounters = plans.flatMap(encountersOf);
const plan = plans.find((it) => encountersOf(it).length > 0) ?? expect.unreachable("no plan has encounters");

test("in each encounter the keys are its own, and the first transaction outlasts the start of the second", () => {
  for (const each of plans) expect(checkPlan(each)).toMatchObject({ ok: true });
  for (const calls of encounters) {
    expect(calls.flatMap(({ steps }) => steps).join()).toMatch(/^(?:(?:read|append) [w-z],?)+$/);
    expect(calls[0]?.endMs).toBeGreaterThan(calls[1]?.atMs ?? Infinity);
  }
});

test.each([
  ["a write skew", /^read (.),append (.) \| read \2,append \1(?: \||$)/],
  ["a read skew", /^read (.),read (.) \| append \1,append \2(?: \||$)/],
  ["a row that is created and changed during a pause", /^append (.),read (.) \| [^|]*append \2[^|]* \| append \2/],
])("a few plans have the steps of %s", (_case, pattern) => {
  const duringPause = encounters.map((calls) => calls.filter(({ atMs }) => atMs < (calls[0]?.endMs ?? 0)));
  expect(duringPause.map((calls) => calls.map(({ steps }) => steps).join(" | "))).toContainEqual(
    expect.stringMatching(pattern),
  );
});

test("shrinking first keeps the transactions that share a key with those of the anomaly", () => {
  const ids = (encountersOf(plan).find(({ length }) => length === 4) ?? []).map(({ id }) => id);
  const history = callsOf(plan.clients).flatMap(({ id, atMs, operation }) =>
    operation.op === "transact" ? ({ type: "call", id, atMs, client: id, member: "n1", operation } as const) : [],
  );
  const violation = { rule: "write-skew", text: "", calls: ids.slice(0, 3), watches: [] };
  const kept = partsOf(plan, { history, violation, shownMs: undefined, events: new Map() }).filter(
    ({ role }) => role === "evidence" || role === "support",
  );
  expect(new Set(kept.map(({ id }) => id))).toEqual(new Set(ids.map((id) => `call ${id}`)));
});

test("shrinking removes the steps of a transaction, and keeps a pause that the failure needs", () => {
  const [first, second] = [{ op: "read", key: "x" } as const, { op: "append", key: "y", item: "1" } as const];
  const operationOf = (...steps: (typeof first | typeof second | { op: "read"; key: "z"; waitMs: number })[]) =>
    ({ op: "transact", level: "serializable", steps }) as const;
  const operation = operationOf(first, first, { op: "read", key: "z", waitMs: 9 }, second, first);
  const client = { client: 1, home: 0, timeoutMs: 9, failover: true, calls: [{ id: 1, atMs: 0, operation }] };
  const smallest = new SmallestPlan<Plan>({ ...plan, clients: [client] });
  for (const attempt of smallest.repeat(simplifyCalls)) {
    attempt.fails = /"x".*"y"/.test(JSON.stringify(attempt.plan)) && JSON.stringify(attempt.plan).includes("waitMs");
  }
  expect(callsOf(smallest.plan.clients)).toMatchObject([{ operation: { steps: [first, { ...second, waitMs: 9 }] } }]);
});
