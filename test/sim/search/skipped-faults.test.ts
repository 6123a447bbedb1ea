/*
 * The replay of a plan with a fault that the simulator lacks.
 */
import { join } from "node:path";
import { expect, test } from "vitest";
import { KnownFailures } from "../../../reports/files/known-failures.ts";
import heavyLoad from "../../../scenarios/catalog/heavy-load.ts";
import type { PlannedFault } from "../../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { planFileText } from "../../../scenarios/plan/plan-format.ts";
import { at, scenario } from "../../../scenarios/search/authoring/index.ts";
import { generatePlan } from "../../../scenarios/search/generate/generate-plan.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { whyNotOnCore } from "../../../sim/scopes/cluster/faults.ts";
import { planOf, runPlan } from "../../../sim/scopes/cluster/runner.ts";
import { defaultMode } from "../../../sim/scopes/scope.ts";
import { FailureExchange } from "../../../sim/search/failure-exchange.ts";
import { simulatedPlanAt } from "../../../sim/search/read-plan.ts";
import { withRequiredFaults } from "../../../sim/search/skipped-faults.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

const kept = scenario({ name: "kept", durationMs: 3_000, faults: [at(1_000).kill("n1")] });
const ofSimulator = planOf(kept, 1);
const ofDrill = generatePlan(kept, { seed: 1, random: new SimRandom(1), world: "real" });
const slowLinks = at(2_000).slowLinks("n2", { delayMs: 50 });
const withFault = (plan: Plan, further: PlannedFault): Plan => ({ ...plan, faults: [...plan.faults, further] });

test.each([
  ["holds", at(2_000).pause("n2")],
  ["unknown", slowLinks],
  ["unknown", at(2_000).shutDown("n2", { withinMs: 500 })],
])("a plan of the simulator holds, and that of a drill is %s, with %j", (verdict, further) => {
  const run = runPlan(withFault(ofSimulator, further));
  expect(withRequiredFaults(run, run.plan).verdict).toBe("holds");
  expect(withRequiredFaults(run, undefined).verdict).toBe(verdict);
});

test("a plan comes from a drill if it was generated for one, or lies in the directory of one", () => {
  const isSimulated = (plan: Plan, files = {}) =>
    simulatedPlanAt(temporaryFolder({ "plan.json": planFileText(plan), ...files })) !== undefined;
  expect(isSimulated(ofSimulator)).toBe(true);
  expect(isSimulated(ofDrill)).toBe(false);
  expect(isSimulated(ofSimulator, { "verdict.json": '{ "world": "real" }' })).toBe(false);
});

test.each([
  ["holds", ofSimulator],
  ["unknown", { ...ofSimulator, syncMs: ofDrill.syncMs }],
])("the same rule gives a known failure the verdict %s", async (verdict, plan) => {
  const known = new KnownFailures(join(temporaryFolder({}), "known"));
  known.offer("kept", withFault(plan, slowLinks));
  const means = { signal: new AbortController().signal, pool: () => expect.unreachable() };
  const runs = await Array.fromAsync(new FailureExchange(known, defaultMode).runKnown(means, undefined));
  expect(runs.map((run) => run.verdict)).toEqual([verdict]);
});

test("heavy-load takes the topics of drills without the faults that the core lacks", () => {
  const faults = Array.from({ length: 60 }, (_, seed) => planOf(heavyLoad, seed + 1).faults).flat();
  expect(faults.filter(({ fault }) => whyNotOnCore(fault) !== undefined)).toEqual([]);
});
