/*
 * The files of a user's project that pass the arbitraries of "faultline/check" to its own fast-check.
 */

/** Only for the compiler. Each expected error shows that a type has not become `any`. */
export const typedUses = `
import * as fc from "fast-check";
import { faultPlan, type KvOperation, kvHistory, kvRequest } from "faultline/check";

const request: fc.Arbitrary<KvOperation> = fc.nat().chain(() => kvRequest());
const count: fc.Arbitrary<number> = faultPlan().map((plan) => plan.length).filter(Boolean).chain((max) => fc.nat(max));
fc.property(fc.record({ requests: fc.array(kvRequest()) }), kvHistory(), ({ requests }, events) => requests[0].op > events[0].type);
// @ts-expect-error
const text: fc.Arbitrary<string> = kvRequest();
// @ts-expect-error
fc.property(faultPlan(), (plan) => plan.missing);
// @ts-expect-error
fc.property(faultPlan().chain(() => fc.nat()), (value) => value.missing);
`;

/** Each way to combine two arbitraries must still shrink, and repeat its case by seed and path. */
export const combinationsTest = `
import * as fc from "fast-check";
import { faultPlan, kvHistory, kvRequest, toHold } from "faultline/check";
import { expect, test } from "vitest";

expect.extend({ toHold });

const plans = faultPlan({ kinds: ["partition"] });
const combinations: Record<string, fc.Arbitrary<readonly unknown[]>> = {
  alone: plans,
  array: fc.array(kvRequest()),
  record: fc.record({ plans }).map((record) => record.plans),
  oneof: fc.oneof({ withCrossShrink: true }, fc.constant([]), plans),
  limitShrink: fc.limitShrink(plans, 1_000),
  filter: plans.filter((plan) => plan.length > 0),
  "ours in a chain": fc.constant(0).chain(() => plans),
  "theirs in a chain": plans.chain((plan) => fc.constant(plan)),
};

test.each(Object.keys(combinations))("%s", async (name) => {
  const property = fc.property(combinations[name], (list) => list.length < 2);
  const failureOf = async (parameters: { seed: number; path?: string }) => {
    try {
      await fc.assert(property, parameters);
    } catch (error) {
      return /path: "(.*?)".*\\nCounterexample: (.*)\\nShrunk (\\d+)/.exec(String(error)) ?? [];
    }
    return [];
  };
  const [, path, smallest, shrinks] = await failureOf({ seed: 4 });
  expect(JSON.parse(smallest)[0]).toHaveLength(2);
  expect(Number(shrinks)).toBeGreaterThan(0);
  expect((await failureOf({ seed: 4, path }))[2]).toBe(smallest);
});

test("toHold", () =>
  fc.assert(fc.asyncProperty(kvHistory(), async (events) => void expect(events).toHold()), { numRuns: 10 }));
`;
