/*
 * Whole simulated runs of replicas that merge.
 */
import { expect, test } from "vitest";
import { offline, runsOf } from "./replica-runs.ts";

test.each([
  ["map", "convergence"],
  ["text", "conditions"],
])("a %s holds although one replica was offline", async (type, name) => {
  const [run] = await runsOf(offline, `type=${type}`);
  expect(run?.verdict, run?.failure).toBe("holds");
  expect(run?.checks.find((check) => check.name === name)?.judged).toBeGreaterThan(0);
});

test("edits without an effect are refused", async () => {
  await expect(runsOf(offline, "type=text,flaw=no-effect")).rejects.toThrow(
    "no edit changed what afterHealing returns",
  );
});
