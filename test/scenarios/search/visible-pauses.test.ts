import { expect, test } from "vitest";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import { withVisiblePauses } from "../../../scenarios/search/generate/visible-pauses.ts";

const pause = [at(10_000).pause("leader"), at(11_000).resume("all")];
const jumpsAt = (...timesMs: number[]): readonly number[] =>
  withVisiblePauses([...pause, ...timesMs.map((ms) => at(ms).clockJump("n2", -1_000))]).flatMap(({ fault }) =>
    fault.fault === "clockJump" ? [fault.byMs] : [],
  );

test("a clock does not jump back shortly before a pause or during it", () => {
  expect(jumpsAt(9_940, 10_500)).toEqual([1_000, 1_000]);
});

test("a clock jumps back long before a pause and after it", () => {
  expect(jumpsAt(8_000, 11_001)).toEqual([-1_000, -1_000]);
});

test("two jumps back stop the clock for the sum of their lengths", () => {
  expect(jumpsAt(8_000, 8_100)).toEqual([-1_000, 1_000]);
});
