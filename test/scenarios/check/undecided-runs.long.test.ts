/*
 * A simulated run with so many unanswered and unobserved writes that the check of linearizability can reach its limit.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parsePlan } from "../../../scenarios/plan/plan-format.ts";
import { runPlan } from "../../../sim/scopes/cluster/runner.ts";

test("a run with more than 80 unanswered calls is decided, and holds", () => {
  const reading = parsePlan(readFileSync(new URL("unanswered-writes.json", import.meta.url), "utf8"));
  if (!reading.ok) throw new Error(reading.error);
  const { checks, history } = runPlan(reading.plan);
  const unanswered = history.filter((event) => event.type === "return" && event.outcome === "unknown");
  expect(unanswered.length, "the plan still gives a hard run").toBeGreaterThan(80);
  expect(checks.filter(({ verdict }) => verdict !== "holds")).toEqual([]);
});
