import * as fc from "fast-check";
import { expect, test } from "vitest";
import { kindsOfMessages } from "../../../../scenarios/targets/store/core.ts";
import { faultPlan } from "../../../../sim/targets/client/properties/fault-plan.ts";

test("faultPlan makes the faults of messages, but only for runScenario", async () => {
  const plans = await fc.sample(faultPlan({ kinds: kindsOfMessages, clients: false }), { numRuns: 20, seed: 1 });
  const names = plans.flat().map(({ fault }) => fault.fault);
  expect(new Set(names)).toEqual(new Set(["loseMessage", "delayMessage", "repeatMessage"]));
  expect(() => faultPlan({ kinds: ["lostMessage"] })).toThrow("add clients: false");
});
