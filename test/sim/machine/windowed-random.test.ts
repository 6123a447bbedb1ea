import { expect, test } from "vitest";
import { SimRandom } from "../../../sim/machine/random.ts";
import { Timeline } from "../../../sim/machine/timeline.ts";
import { windowed } from "../../../sim/machine/windowed-random.ts";

function numbersAt(timesMs: readonly number[]): number[] {
  const timeline = new Timeline();
  const random = windowed(new SimRandom(1), { timeline });
  return timesMs.map((ms) => {
    timeline.moveTo(1_000 * ms);
    return random.nextUint32();
  });
}

test("one random number less changes none of a later window", () => {
  expect(numbersAt([150, 250, 250, 900]).slice(1)).toEqual(numbersAt([150, 150, 250, 250, 900]).slice(2));
});

test("the numbers differ within a window, and between windows", () => {
  expect(new Set(numbersAt([0, 0, 150, 150, 250, 250])).size).toBe(6);
});
