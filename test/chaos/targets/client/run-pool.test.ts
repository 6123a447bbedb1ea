/*
 * Which runs of `faultline run` overlap without --jobs.
 */
import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import { RunPool } from "../../../../chaos/cli/run/run-pool.ts";

test.each([
  ["use all cores after the first", undefined, undefined, true, [1, 1, 2, 3, 3]],
  ["stay alone if the first shares a port", undefined, "listens on port 80", true, [1, 1, 1, 1, 1]],
  ["stay alone in a script for an earlier release", undefined, undefined, false, [1, 1, 1, 1, 1]],
  ["follow --jobs", 2, undefined, false, [1, 2, 2, 2, 2]],
])("runs %s", async (_name, jobs, shares, mayOverlap, expected) => {
  const notes: string[] = [];
  const pool = new RunPool({ jobs, cores: 3, onSharing: (what) => notes.push(what) });
  const counts: number[] = [];
  let running = 0;
  const run = async (): Promise<void> => {
    counts.push(++running);
    await setImmediate();
    pool.learn(shares);
    running -= 1;
  };
  await pool.all(Array(5).fill(run), { mayOverlap });
  expect({ counts, notes }).toEqual({ counts: expected, notes: shares === undefined ? [] : [shares] });
});
