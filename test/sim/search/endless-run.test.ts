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
  expect(runOnCore({ tasks: storeTasks(3), mode: defaultMode, firstLimitMs: 100 })).toMatchObject([
    {
      result: {
        verdict: "violated",
        checks: [{ name: "run-complete", violations: [{ rule: "endless-loop" }] }],
        repeat: "faultline sim --scope store --seed 1",
      },
    },
  ]);
});

test("a run that outlasts its limit again and again holds while it gets further", () => {
  const { tick } = WatchHub.prototype;
  // Only the limit ends these loops, and each comes later in the run than the last.
  const ticksUntilLoop: number[] = [];
  let ticks = 0;
  vi.spyOn(WatchHub.prototype, "tick").mockImplementation(function (this: WatchHub, ...values) {
    if (++ticks === ticksUntilLoop[0]) {
      ticks = 0;
      ticksUntilLoop.shift();
      for (;;);
    }
    return tick.apply(this, values);
  });
  runOnCore({ tasks: storeTasks(1), mode: defaultMode });
  ticksUntilLoop.push(1, ticks);
  ticks = 0;
  const outcomes = runOnCore({ tasks: storeTasks(1), mode: defaultMode, firstLimitMs: 200 });
  expect([ticksUntilLoop, outcomes]).toMatchObject([[], [{ result: { verdict: "holds" } }]]);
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
