import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { progressText } from "../../../reports/campaign/campaign.ts";
import { Progress, printOverProgress } from "../../../reports/host/command.ts";
import { catchOutput, type Printed } from "../../kit/printed.ts";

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

test("the time left falls during a long run", () => {
  const textAt = (ms: number): string => {
    const counts = { done: 1, failed: 0, undecided: 0 };
    return progressText({ ms: Infinity, runs: 3 }, { ms, runs: 1, lastEndMs: 20_000 }, counts, undefined, undefined);
  };
  expect([20_000, 35_000, 61_000].map(textAt)).toEqual([
    "1 of 3 runs, 0 failed, about 40 s left",
    "1 of 3 runs, 0 failed, about 25 s left",
    "1 of 3 runs, 0 failed, after 1 m 01 s",
  ]);
});

test("the time left leaves out the start of a search", () => {
  const spent = { ms: 320_000, runs: 3, lastEndMs: 320_000, start: { ms: 200_000, runs: 0 } };
  expect(
    progressText({ ms: Infinity, runs: 30 }, spent, { done: 3, failed: 0, undecided: 0 }, undefined, undefined),
  ).toBe("3 of 30 runs, 0 failed, about 18 m 00 s left");
});

test("on a terminal, a line erases the progress before it appears", () => {
  const { isTTY } = process.stderr;
  process.stderr.isTTY = true;
  onTestFinished(() => void Object.assign(process.stderr, { isTTY }));
  new Progress().show("1 of 2 runs", true);
  printOverProgress("n2 is killed");
  expect(printed.stderr.split("\r\x1b[2K")).toEqual(["", "1 of 2 runs", "n2 is killed\n"]);
});
