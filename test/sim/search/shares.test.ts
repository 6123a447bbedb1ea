import { expect, test } from "vitest";
import { pairOf } from "../../../sim/scopes/steps/feature-mix.ts";
import { GuidedSearch } from "../../../sim/search/guided/guided-search.ts";
import { ScopeTurns } from "../../../sim/search/guided/scope-turns.ts";

/** The runs of clusters in 2,000 turns. */
function clusterRuns({ events, hasNews }: { readonly events: number; readonly hasNews: boolean }): number {
  const turns = new ScopeTurns(["raft", "cluster"]);
  let runs = 0;
  for (let turn = 0; turn < 2_000; turn++) {
    if (turns.next().scope !== "cluster") continue;
    runs += 1;
    turns.learn("cluster", events, [hasNews ? runs : 0]);
  }
  return runs;
}

test("a scope gets fewer runs when they are long, and more while they reach new points", () => {
  const usual = clusterRuns({ events: 3_000, hasNews: false });
  expect(clusterRuns({ events: 30_000, hasNews: false })).toBeLessThan(usual / 2);
  expect(clusterRuns({ events: 3_000, hasNews: true })).toBeGreaterThan(usual);
});

test("a search of clusters also runs plans of the search that all worlds share", () => {
  const search = new GuidedSearch({ scopes: ["cluster"], firstSeed: 1, seedStep: 1, isGuided: true, inherited: [] });
  const batches = search.batches();
  const scenarios = Array.from({ length: 100 }, () => batches.next().value[0].scenario);
  expect(scenarios).toEqual(expect.arrayContaining(["mixed-everything", "combined"]));
});

test.each([15, 20])("the first 400 seeds stress every pair of %i features", (count) => {
  const features = Array.from({ length: count }, (_, name) => ({ name, percent: 5 }));
  const pairs = Array.from({ length: 400 }, (_, seed) => pairOf(features, seed + 1)).filter(
    ({ length }) => length === 2,
  );
  expect(new Set(pairs.map((pair) => JSON.stringify(pair))).size).toBe((count * (count - 1)) / 2);
});
