/*
 * Checks the statistics of the yardstick on invented runs whose true rates are known.
 */
import { expect, test } from "vitest";
import { SimRandom } from "../../sim/machine/random.ts";
import { failuresOf, reportOf } from "../bench/yardstick/report.ts";
import {
  BugClock,
  chanceOf,
  differenceOf,
  type Measurement,
  type Row,
  scoreOf,
} from "../bench/yardstick/statistics.ts";

const searchS = 30;
const plain: Row = {
  seed: 1,
  features: [],
  costS: 1,
  verdict: "holds",
  causes: [],
  occasions: [],
  hits: {},
  exposed: [],
};
const mean = (numbers: readonly number[]): number => numbers.reduce((sum, it) => sum + it, 0) / numbers.length;

/** Four searches of one bug. The percentages are shares of all runs. */
function randomMeasurement(seed: number, percent: { readonly occasions: number; readonly hits: number }): Measurement {
  const [random, clock] = [new SimRandom(seed), new BugClock(searchS)];
  const rows = Array.from({ length: 4 * searchS }, (): Row => {
    const number = random.below(100);
    const isHit = number < percent.occasions && clock.admitsRepetition(1) && number < percent.hits;
    if (isHit) clock.noteHit();
    return { ...plain, hits: isHit ? { a: [] } : {}, exposed: clock.isRunning ? ["a"] : [] };
  });
  return { set: "kv", bugs: ["a"], searchS, rows };
}

/** Two searches, of which one run hits all bugs. */
function oneHit(...bugs: string[]): Measurement {
  const miss = { ...plain, exposed: bugs };
  const hit = { ...miss, occasions: bugs, hits: Object.fromEntries(bugs.map((bug) => [bug, []])) };
  return { set: "kv", bugs, searchS, rows: [hit, ...Array<Row>(2 * searchS - 1).fill(miss)] };
}

test.each([
  { occasions: 5, hits: 1 },
  { occasions: 10, hits: 4 },
  { occasions: 50, hits: 2 },
])(
  "with $occasions occasions and $hits hits in 100 runs, the score has no bias and the error is its spread",
  (percent) => {
    const scores = Array.from({ length: 1_500 }, (_, seed) => scoreOf([randomMeasurement(seed, percent)], searchS));
    const truth = 1 - (1 - percent.hits / 100) ** searchS;
    expect(Math.abs(mean(scores.map(({ value }) => value)) - truth)).toBeLessThan(0.02);
    const variance = mean(scores.map(({ value }) => (value - truth) ** 2));
    const ratio = Math.sqrt(mean(scores.map(({ error }) => error ** 2)) / variance);
    expect(ratio).toBeGreaterThan(0.8);
    expect(ratio).toBeLessThan(1.25);
  },
);

test.each([
  [0, 0, 0],
  [0, 90, 0],
  [2, 60, 0.75],
  [3, 5, 1],
])("%i hits in %i s give a search the chance %d", (hits, exposedS, chance) => {
  expect(chanceOf({ hits, exposedS }, searchS)).toBe(chance);
});

test("a clock stops when the repetitions have cost as much as one search", () => {
  const clock = new BugClock(searchS);
  expect([20, 20, 1].map((costS) => clock.admitsRepetition(costS))).toEqual([true, true, false]);
});

test("two bugs that the same run hits have twice the error of one", () => {
  expect(scoreOf([oneHit("a", "b")], searchS).error).toBeCloseTo(2 * scoreOf([oneHit("a")], searchS).error);
});

test("four equal measurements halve the error", () => {
  expect(scoreOf(Array(4).fill(oneHit("a")), searchS)).toEqual({ value: 0.5, error: expect.closeTo(0.25) });
});

test("a difference has the errors of both sides", () => {
  expect(differenceOf({ value: 9, error: 3 }, { value: 10, error: 4 })).toEqual({ value: -1, error: 5 });
});

test("a report compares only measurements of the same bugs", () => {
  expect(reportOf([oneHit("a")], [oneHit("a")], searchS).at(-1)).toBe(
    "all sets: 0.5 ± 0.5 of 1 bugs expected in 30 CPU s; against 0.5 ± 0.5, the difference is 0.0 ± 0.7",
  );
  expect(() => reportOf([oneHit("a")], [oneHit("b")], searchS)).toThrow("have different bugs");
});

test("a failure of the correct server is reported with its seed and cause", () => {
  const rows: Row[] = [plain, { ...plain, seed: 7, verdict: "violated", causes: ["progress"] }];
  expect(failuresOf({ ...oneHit("a"), rows })).toEqual(["the correct kv fails with seed 7: progress"]);
});
