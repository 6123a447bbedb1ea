/*
 * Simulated runs with so many unanswered and unobserved writes that the check of linearizability once reached its limit.
 */
import { expect, test } from "vitest";
import { builtInScenario } from "../../reports/files/scenario-file/built-in.ts";
import { planOf, runPlan } from "../../sim/cluster/runner.ts";

test.each([729750])("seed %i of the scenario combined holds", (seed) => {
  const { checks, history } = runPlan(planOf(builtInScenario("combined"), seed));
  const unanswered = history.filter((event) => event.type === "return" && event.outcome === "unknown");
  expect(unanswered.length, "the seed still gives a hard run").toBeGreaterThan(80);
  expect(checks.filter(({ verdict }) => verdict !== "holds")).toEqual([]);
});
