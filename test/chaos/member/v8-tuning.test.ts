/*
 * The young generation of a member's process stays small under load, unless the operator gives a size.
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";

const mib = 1024 * 1024;
const tuning = pathToFileURL(join(import.meta.dirname, "../../../dist/chaos/member/v8-tuning.js"));

/** Many of its objects survive a collection, which makes V8 grow the young generation. */
const program = `
  import { getHeapSpaceStatistics } from "node:v8";
  import { tuneV8 } from "${tuning}";
  tuneV8();
  const kept = [];
  let largest = 0;
  for (let turn = 0; turn < 1_000; turn++) {
    kept[turn % 20] = Array.from({ length: 3_000 }, (_none, number) => ({ turn, number }));
    await new Promise((resolve) => setImmediate(resolve));
    largest = Math.max(largest, getHeapSpaceStatistics().find((space) => space.space_name === "new_space").space_size);
  }
  console.log(largest);`;

function youngBytes(...options: string[]): number {
  const args = [...options, "--input-type=module"];
  const { stdout, stderr } = spawnSync(process.execPath, args, { input: program, encoding: "utf8" });
  expect(stderr).toBe("");
  return Number(stdout);
}

test("the young generation grows to its limit and no further", () => {
  const bytes = youngBytes();
  expect(bytes).toBeGreaterThan(4 * mib);
  expect(bytes).toBeLessThanOrEqual(8 * mib);
});

test("the operator's size has priority", () => {
  expect(youngBytes("--max-semi-space-size=16")).toBeGreaterThan(16 * mib);
});
