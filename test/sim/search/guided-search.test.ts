import { expect, test } from "vitest";
import { mergeCoverage, missedPoints } from "../../../reports/explain/campaign/coverage.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { Corpus, type Recipe } from "../../../sim/search/guided/corpus.ts";
import { GuidedSearch, type SearchOptions } from "../../../sim/search/guided/guided-search.ts";
import { seedsOfShard, smallBatches } from "../../../sim/search/seed-batches.ts";

const recipeOf = (seed: number): Recipe => ({ scope: "store", seed, variations: [] });
const options: SearchOptions = { scopes: ["store"], firstSeed: 1, seedStep: 1, isGuided: true, inherited: [] };

test("a run is kept when it is the first to reach a point or a pair of points during its faults", () => {
  const corpus = new Corpus();
  for (const [seed, points] of [[1], [2], [1], [1, 2], [2, 1]].entries())
    corpus.add(recipeOf(seed), { points, moments: [5, 9] });
  corpus.add(recipeOf(5), { points: [3], moments: [0] });
  expect(corpus.recipes.map(({ seed }) => seed)).toEqual([0, 1, 3]);
});

test("a variation starts at the interesting moment, and replaces the variations after it", () => {
  const variedAfter = (at: number) => {
    const corpus = new Corpus();
    corpus.add({ ...recipeOf(1), variations: [{ at, seed: 7 }] }, { points: [1], moments: [9] });
    return corpus.vary(new SimRandom(1))?.variations;
  };
  expect(variedAfter(3)).toMatchObject([{ at: 3, seed: 7 }, { at: 9 }]);
  expect(variedAfter(20)).toMatchObject([{ at: 9 }]);
});

test("a search runs each inherited run once", () => {
  const [a = [], b = [], c = [], d = []] = new GuidedSearch({ ...options, inherited: [recipeOf(777)] }).batches();
  expect([...a, ...b, ...c, ...d].filter(({ seed }) => seed === 777)).toHaveLength(1);
});

test.each([1, 3, 200])("%i shards of a small scope together run each seed once", (count) => {
  const seeds = Array.from({ length: count }, (_, index) =>
    seedsOfShard({ from: 7, to: 126 }, { index: index + 1, count }),
  )
    .flatMap((sequence) => [...smallBatches("raft", sequence)].flat())
    .map(({ seed }) => seed);
  expect(seeds.sort((a, b) => a - b)).toEqual(Array.from({ length: 120 }, (_, run) => run + 7));
});

test("a scenario fails for a point that no shard reached, once it had enough runs", () => {
  const shard = (...missed: string[]) => ({
    scopes: [],
    limits: [],
    points: [],
    scenarios: [{ name: "mine", runs: 60, missed }],
  });
  expect(missedPoints(shard("a"))).toEqual([]);
  expect(missedPoints(mergeCoverage([shard("a"), shard("b")]))).toEqual([]);
  expect(missedPoints(mergeCoverage([shard("a", "b"), shard("b")]))).toEqual([
    expect.stringContaining("mine exists to reach b, but none of 120 runs did"),
  ]);
});
