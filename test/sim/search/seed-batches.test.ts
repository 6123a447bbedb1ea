import { join } from "node:path";
import { expect, test } from "vitest";
import { compileScenario } from "../../../reports/load/compile.ts";
import { defaultMode } from "../../../sim/scopes/scope.ts";
import { clusterBatches } from "../../../sim/search/seed-batches.ts";
import { type RunTask, runBatch } from "../../../sim/search/worker.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { failingScenario } from "../scenario-texts.ts";

const tasksOf = (count: number, file?: RunTask["file"]): RunTask[] =>
  Array.from({ length: count }, (_, run) => ({
    scope: "cluster",
    scenario: "mine",
    file,
    seed: run + 1,
    variations: [],
  }));

test.each([
  { runs: 1, largest: 1 },
  { runs: 1_999, largest: 1 },
  { runs: 3_001, largest: 3 },
  { runs: 20_003, largest: 8 },
])("the batches of $runs clusters contain each seed once and in order, $largest at most", ({ runs, largest }) => {
  const tasks = tasksOf(runs);
  const batches = [...clusterBatches(tasks, runs)];
  expect(batches.flat()).toEqual(tasks);
  expect(Math.max(...batches.map(({ length }) => length))).toBe(largest);
});

test("a failed cluster does not end its batch, so no seed is left out", async () => {
  const file = await compileScenario(join(temporaryFolder({ "fails.ts": failingScenario }), "fails.ts"));
  expect(runBatch({ tasks: tasksOf(2, file), mode: defaultMode })).toMatchObject([
    { result: { seed: 1, verdict: "violated" } },
    { result: { seed: 2, verdict: "violated" } },
  ]);
});
