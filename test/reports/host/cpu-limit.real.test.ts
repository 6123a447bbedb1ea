/*
 * The limit of a step counts the CPU time of its thread, so a busy machine or a stopped process reaches no limit.
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { test } from "vitest";

const runner = join(import.meta.dirname, "cpu-limit-runner.ts");
const endings = {
  stopped: "ends",
  slow: "ends",
  loop: "1 s of CPU time",
  job: "1 s of CPU time",
  blocked: "2 s of real time",
  throws: "its own error",
};

test.concurrent.for([
  ["main", "no-proc"],
  ["worker", "proc"],
])("only work that computes or blocks is stopped (%s thread, %s)", { timeout: 120_000 }, async (how, { expect }) => {
  const words = [runner, ...how, ...Object.keys(endings)];
  const lines = Object.entries(endings).map(([name, ending]) => `${name}: ${ending}\n`);
  expect(await promisify(execFile)(process.execPath, words)).toEqual({ stdout: lines.join(""), stderr: "" });
});
