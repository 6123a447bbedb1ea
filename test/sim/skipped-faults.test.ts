/*
 * The replay of a plan with a fault that only a drill can make.
 */
import { expect, test } from "vitest";
import { at, scenario } from "../../scenarios/authoring/index.ts";
import { withRequiredFaults } from "../../sim/campaign/skipped-faults.ts";
import { planOf, runPlan } from "../../sim/cluster/runner.ts";

test.each([
  ["holds", at(2_000).pause("n2")],
  ["unknown", at(2_000).slowLinks("n2", { delayMs: 50 })],
  ["unknown", at(2_000).shutDown("n2", { withinMs: 500 })],
])("the verdict is %s beside a kill with %j", (verdict, further) => {
  const plan = planOf(scenario({ name: "kept", durationMs: 3_000, faults: [at(1_000).kill("n1")] }), 1);
  const run = runPlan({ ...plan, faults: [...plan.faults, further] });
  expect([run.verdict, withRequiredFaults(run).verdict]).toEqual(["holds", verdict]);
});
