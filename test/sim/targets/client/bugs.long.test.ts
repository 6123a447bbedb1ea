/*
 * Each program in bugs/ fails within 100 seeds, and passes them when it is repaired.
 */
import { describe, expect, test } from "vitest";
import { simulate } from "../../../../sim.ts";
import { examples } from "./bugs/index.ts";
import { failureOf, headlineOf, stepsOf } from "./kit.ts";

describe.each(Object.entries(examples))("%s", (_name, { error, options, program }) => {
  const all = { ...options, seeds: 100, faults: "all" } as const;

  test("is caught, and explained by at most ten steps with its error", async () => {
    const failure = await failureOf(all, program(false));
    expect(headlineOf(failure)).toMatch(error);
    expect(stepsOf(failure).length).toBeLessThan(10);
  });

  test("passes when it is repaired", async () => {
    expect(await simulate(all, program(true))).toHaveLength(100);
  });
});
