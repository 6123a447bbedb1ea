/*
 * When a member repeats a commit that did not fit on its disk. LMDB prints lines for each failure, so attempts are rare.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { DiskReserve } from "../../../chaos/member/disk/disk-reserve.ts";
import { FaultPoints, setFaultPoints } from "../../../chaos/member/disk/fault-points.ts";

test("a failed commit is repeated after 10 s, or as soon as there is more space", () => {
  vi.useFakeTimers();
  const directory = mkdtempSync(join(tmpdir(), "faultline-reserve-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "points");
  const reserve = new DiskReserve({ directory, points: new FaultPoints(path) });
  const commit = vi.fn(() => false);
  reserve.watch({ onChange: () => {}, onCheck: commit });
  setFaultPoints(path, new Map([["no-room", undefined]]));
  reserve.noteFailedCommit();
  vi.advanceTimersByTime(9_900);
  expect(commit).toHaveBeenCalledTimes(0);
  vi.advanceTimersByTime(1_000);
  expect(commit).toHaveBeenCalledTimes(1);
  setFaultPoints(path, new Map());
  vi.advanceTimersByTime(250);
  expect(commit).toHaveBeenCalledTimes(2);
  expect(reserve.isFull).toBe(false);
});
