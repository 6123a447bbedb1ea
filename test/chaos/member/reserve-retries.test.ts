/*
 * When a member repeats a commit that did not fit on its disk. LMDB prints lines for each failure, so attempts are rare.
 * A failed attempt keeps the space that it has taken, so none may run while the log lives on the reserve.
 */
import { existsSync, statSync } from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { DiskReserve } from "../../../chaos/member/disk/disk-reserve.ts";
import { FaultPoints, setFaultPoints } from "../../../chaos/member/disk/fault-points.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

/** A reserve on a disk that has just become full. Commits fail until the test says otherwise. */
function onFullDisk() {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const directory = temporaryFolder();
  const path = join(directory, "points");
  const reserve = new DiskReserve({ directory, points: new FaultPoints(path) });
  const commit = vi.fn(() => false);
  const reports: boolean[] = [];
  reserve.watch({ onChange: (isFull) => reports.push(isFull), onCheck: commit });
  setFaultPoints(path, new Map([["no-room", undefined]]));
  const hasReserve = (): boolean => existsSync(join(directory, "reserve"));
  return { reserve, commit, reports, hasReserve, directory, makeRoom: () => setFaultPoints(path, new Map()) };
}

test("a failed commit is repeated after 10 s, or as soon as there is more space", () => {
  const { reserve, commit, reports, makeRoom } = onFullDisk();
  reserve.noteFailedCommit();
  vi.advanceTimersByTime(9_900);
  expect(commit).toHaveBeenCalledTimes(0);
  vi.advanceTimersByTime(1_000);
  expect(commit).toHaveBeenCalledTimes(1);
  makeRoom();
  commit.mockReturnValue(true);
  vi.advanceTimersByTime(250);
  expect(commit).toHaveBeenCalledTimes(2);
  expect(reports).toEqual([true, false]);
  vi.advanceTimersByTime(60_000);
  expect(reports).toEqual([true, false]);
});

test("no commit takes the space that the reserve has freed for the log", () => {
  const { reserve, commit, reports, hasReserve, makeRoom } = onFullDisk();
  reserve.release();
  reserve.noteFailedCommit();
  vi.advanceTimersByTime(60_000);
  expect([hasReserve(), commit.mock.calls.length]).toEqual([false, 0]);
  makeRoom();
  commit.mockImplementation(hasReserve);
  vi.advanceTimersByTime(250);
  expect(commit.mock.results).toEqual([{ type: "return", value: true }]);
  expect(reports).toEqual([true, false]);
});

test("a write on a full disk takes only a piece of the reserve, which comes back with free space", async () => {
  const { reserve, reports, directory, makeRoom } = onFullDisk();
  const size = (): number => statSync(join(directory, "reserve")).size;
  const whole = size();
  await reserve.withSpace(() => reserve.beforeGrowth(20_000));
  expect([whole - size(), reports]).toEqual([48 * 1024, [true]]);
  expect(reserve.checkSpace()).toBe(false);
  makeRoom();
  vi.advanceTimersByTime(250);
  expect(size()).toBe(whole);
});

test("a disk with free space stays full while commits fail, as under a quota", () => {
  const { reserve, commit, reports, makeRoom } = onFullDisk();
  makeRoom();
  reserve.noteFailedCommit();
  vi.advanceTimersByTime(30_000);
  expect(reports).toEqual([true]);
  commit.mockReturnValue(true);
  vi.advanceTimersByTime(10_000);
  expect(reports).toEqual([true, false]);
});

test.each([
  ["ENOSPC", true],
  ["EDQUOT", true],
  [constants.errno.ENOSPC, true],
  [constants.errno.EDQUOT, true],
  ["EIO", false],
  [constants.errno.EIO, false],
])("on a disk with free space, the error code %s means a full disk: %s", (code, isExplained) => {
  const { reserve, makeRoom } = onFullDisk();
  makeRoom();
  expect(reserve.explains(Object.assign(new Error("write"), { code }))).toBe(isExplained);
});
