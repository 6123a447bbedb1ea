/*
 * The plans of stores without etcd's API.
 */

import { describe, expect, test } from "vitest";
import { generateDrill } from "../../../../chaos/drill/record/drill-plans.ts";
import { seededRandom } from "../../../../chaos/member/random.ts";
import { localTargets, targetFlag } from "../../../../reports/campaign/flags.ts";
import { scenarios } from "../../../../scenarios/catalog/index.ts";
import { promisedFaults } from "../../../../scenarios/plan/faults/fault-fields.ts";
import type { PlannedFault } from "../../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { checkPlan } from "../../../../scenarios/plan/plan-format.ts";
import type { StoreFacts } from "../../../../scenarios/targets/store/facts.ts";
import { storeScenario } from "../../../../scenarios/targets/store/search/store-scenario.ts";
import { builtInStores } from "../../../../scenarios/targets/store/store-name.ts";
import { planOnStore } from "../../../../scenarios/targets/store/store-plan.ts";
import { drillPlanOf } from "../../drill/drill-plan.ts";

const facts: StoreFacts = {
  nodes: 3,
  ports: ["client"],
  promises: ["linearizable-writes", "durable"],
  has: ["read", "write", "compareAndSet", "isLeader"],
};

function fitted(faults: readonly PlannedFault[], changes: Partial<StoreFacts> = {}): Plan {
  const plan = planOnStore(drillPlanOf(faults, 1_000), { ...facts, ...changes }, seededRandom);
  if ("problem" in plan) throw new Error(plan.problem);
  return plan;
}
const operationsOf = ({ clients }: Plan) => clients.flatMap(({ calls }) => calls.map(({ operation }) => operation));

describe("a plan for a store", () => {
  test.each([1, 3])("is valid on %i nodes, and fitting it again changes nothing", (nodes) => {
    const names = ["leader-killed", "two-forget-of-five", "one-way-links", "majority-lost-then-back", "disk-full"];
    const plans = scenarios
      .filter(({ name }) => names.includes(name))
      .map((scenario) => planOnStore(generateDrill(scenario, 1), { ...facts, nodes }, seededRandom))
      .filter((plan): plan is Plan => !("problem" in plan));
    expect(plans.length).toBeGreaterThan(1);
    for (const plan of plans) {
      expect(checkPlan(plan)).toMatchObject({ ok: true });
      expect(planOnStore(plan, { ...facts, nodes }, seededRandom)).toEqual(plan);
    }
  });

  test("keeps the roles of a partition, or gives them to fixed nodes if the store names no leader", () => {
    const planned = [at(5).partition(["leader", "follower"])];
    expect(fitted(planned).faults).toEqual(planned);
    expect(fitted(planned, { nodes: 5, has: ["read", "write"] }).faults).toMatchObject([
      { fault: { groups: [{ length: 2 }, { length: 3 }] } },
    ]);
    expect(() => fitted(planned, { nodes: 1 })).toThrow("several nodes");
  });

  test("holds reads only to what the store promises", () => {
    const [weak, strong] = [fitted([]), fitted([], { promises: ["linearizable-writes", "linearizable-reads"] })];
    const staleness = (plan: Plan) =>
      new Set(operationsOf(plan).flatMap((it) => (it.op === "range" ? [it.serializable] : [])));
    expect([weak.checks, staleness(weak)]).toEqual([
      ["linearizable", "serializable", "durable", "progress"],
      new Set([true]),
    ]);
    expect([strong.checks, staleness(strong)]).toEqual([["linearizable", "progress"], new Set([undefined])]);
  });

  test.each([
    [
      ["read", "write"],
      ["put", "range"],
    ],
    [["compareAndSet"], ["txn"]],
  ] as const)("with the functions %j has only the calls %j", (has, calls) => {
    expect(new Set(operationsOf(fitted([], { has })).map(({ op }) => op))).toEqual(new Set(calls));
  });

  test("has no fault that the store does not promise to survive", () => {
    const faults = [at(1).powerLoss("leader"), at(2).pause("n2"), at(3).defragment("n1")];
    expect(fitted(faults, { except: { powerLoss: "a reason", pause: "a reason" } }).faults).toEqual([
      at(1).kill("leader"),
    ]);
    expect(() => fitted(faults, { except: { kill: "a reason", pause: "a reason" } })).toThrow("excludes it");
  });

  test("stays a user's plan, so that the role in a repair means the node with the fault", () => {
    const plan = { ...drillPlanOf([at(1).kill("leader"), at(2).restart("leader")], 1_000), isWritten: true };
    expect(planOnStore(plan, facts, seededRandom)).toMatchObject({ isWritten: true });
  });

  test("is refused in a search if no fault is left", () => {
    const scenario = storeScenario({
      ...facts,
      except: Object.fromEntries(promisedFaults.map((name) => [name, "a reason"])),
    });
    expect(() => generateDrill(scenario, 1)).toThrow("excludes each fault");
  });
});

test("a command that takes no store names the one that does", () => {
  for (const name of [...builtInStores, "./my-store.ts:a=b"]) {
    expect(() => targetFlag(localTargets).parseArg?.(name, "")).toThrow("Only faultline sim and drill test");
  }
});
