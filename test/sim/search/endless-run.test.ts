/*
 * A run that never ends is a finding, whether the simulator or a member runs the loop.
 */
import { afterEach, expect, test, vi } from "vitest";

import { ChunkWriter } from "../../../core/storage/snapshot-chunk.ts";
import { SnapshotInbox, WatchHub } from "../../../core/store-only.ts";
import { defaultMode } from "../../../sim/scopes/scope.ts";
import { type RunTask, runOnCore } from "../../../sim/search/worker.ts";

afterEach(() => void vi.restoreAllMocks());

const storeTasks = (count: number): RunTask[] =>
  Array.from({ length: count }, (_, seed) => ({ scope: "store", scenario: "store", seed: seed + 1, variations: [] }));

test("an endless loop in a member is a violation with the command that repeats it", () => {
  vi.spyOn(WatchHub.prototype, "tick").mockImplementation(() => {
    for (;;);
  });
  expect(runOnCore({ tasks: storeTasks(3), mode: defaultMode, stepLimitMs: 100 })).toMatchObject([
    {
      result: {
        verdict: "violated",
        checks: [{ name: "run-complete", violations: [{ rule: "endless-loop" }] }],
        repeat: "faultline sim --scope store --seed 1",
      },
    },
  ]);
});

test("a snapshot whose chunks never end breaks a rule, and keeps its plan", () => {
  // No entry fits into a chunk, and the receiver asks for the next one.
  vi.spyOn(ChunkWriter.prototype, "entryBytes", "get").mockReturnValue(Number.POSITIVE_INFINITY);
  const received = vi.spyOn(SnapshotInbox.prototype, "receive");
  const outcomes = runOnCore({ tasks: storeTasks(50), mode: defaultMode });
  expect(received).toHaveBeenCalled();
  expect("usageError" in outcomes ? undefined : outcomes.at(-1)?.result).toMatchObject({
    checks: [{ violations: [{ rule: "work-never-ends" }] }],
    plan: { scope: "store" },
  });
});
