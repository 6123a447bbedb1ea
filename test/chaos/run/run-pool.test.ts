/*
 * Which runs of `faultline run` overlap without --jobs.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { sharedByProcess } from "../../../chaos/program/processes/shared-resources.ts";
import { RunPool } from "../../../chaos/program/run-pool.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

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

// Only Linux shows the open files of a process.
test.skipIf(process.platform !== "linux")("a port or a file is shared unless the run has given it", async () => {
  const directory = temporaryFolder({});
  const script = `
    fs.openSync(process.argv[1], "w");
    const server = net.createServer().listen(0, "127.0.0.1", () => console.log("" + server.address().port));`;
  const child = spawn(process.execPath, ["-e", script, join(directory, "data")]);
  onTestFinished(() => void child.kill());
  const port = Number(await once(child.stdout, "data"));
  const pid = child.pid ?? 0;
  expect(sharedByProcess(pid, { directory, ports: [port] })).toBeUndefined();
  expect(sharedByProcess(pid, { directory, ports: [] })).toBe(`listens on port ${port}`);
  expect(sharedByProcess(pid, { directory: join(directory, "run"), ports: [port] })).toMatch(/^writes .*\/data$/);
});
