import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Progress } from "../../reports/cli/command.ts";
import { catchOutput, type Printed } from "../kit/printed.ts";

let printed: Printed;
beforeEach(() => {
  vi.useFakeTimers();
  printed = catchOutput();
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

test("without a terminal, a line appears every 30 s until the work ends, also while a step takes longer", () => {
  const progress = new Progress();
  progress.show("1/9 runs, 0 failed");
  vi.advanceTimersByTime(20_000);
  progress.show("2/9 runs, 0 failed");
  expect(printed.stderr).toBe("");
  vi.advanceTimersByTime(45_000);
  expect(printed.stderr).toBe("2/9 runs, 0 failed\n2/9 runs, 0 failed\n");
  progress.clear();
  vi.advanceTimersByTime(100_000);
  expect(printed.stderr.split("\n")).toHaveLength(3);
});
