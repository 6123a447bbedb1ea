import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parsePlan } from "../../scenarios/plan/plan-format.ts";
import { runPlan } from "../../sim/cluster/runner.ts";
import { root } from "../tidy/sources.ts";

const folder = join(root, "scenarios", "regression");
const plans = readdirSync(folder).filter((file) => file.endsWith(".json"));

test("there are plans of earlier failures", () => {
  expect(plans.length).toBeGreaterThan(0);
});

test.each(plans)("the earlier failure %s does not return", (file) => {
  const reading = parsePlan(readFileSync(join(folder, file), "utf8"));
  if (!reading.ok) throw new Error(reading.error);
  const { verdict, checks } = runPlan(reading.plan, { recodeEvery: 1 });
  expect(checks.filter((check) => check.verdict !== "holds")).toEqual([]);
  expect(verdict).toBe("holds");
});

test.each(readdirSync(join(folder, "limits")))("the documented limit %s leaves a voter without a quorum", (file) => {
  const reading = parsePlan(readFileSync(join(folder, "limits", file), "utf8"));
  if (!reading.ok) throw new Error(reading.error);
  const violated = runPlan(reading.plan).checks.filter(({ verdict }) => verdict === "violated");
  expect(violated.filter(({ name }) => name !== "progress")).toMatchObject([{ name: "final-reads" }]);
});
