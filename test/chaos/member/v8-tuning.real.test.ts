/*
 * The heap of a member's process has room for garbage while it is small, and grows slowly when it is large.
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { heapGrowthPercent } from "../../../chaos/member/v8-tuning.ts";

const mib = 1024 * 1024;
const tuning = pathToFileURL(join(import.meta.dirname, "../../../dist/chaos/member/v8-tuning.js"));

test.each([
  { usedMib: 10, limitMib: 4_096, percent: 300 },
  { usedMib: 32, limitMib: 4_096, percent: 200 },
  { usedMib: 32, limitMib: 256, percent: 100 },
  { usedMib: 1_000, limitMib: 4_096, percent: 30 },
])("a heap of $usedMib MiB with a limit of $limitMib MiB grows by $percent %", ({ usedMib, limitMib, percent }) => {
  expect(heapGrowthPercent({ usedBytes: usedMib * mib, limitBytes: limitMib * mib })).toBe(percent);
});

/** Prints the flags that the tuning gives to V8, before and after the heap has grown to 256 MiB. */
const program = `
  import { syncBuiltinESMExports } from "node:module";
  import v8 from "node:v8";
  const flags = [];
  const { setFlagsFromString } = v8;
  v8.setFlagsFromString = (flag) => (flags.push(flag), setFlagsFromString(flag));
  syncBuiltinESMExports();
  (await import("${tuning}")).tuneV8();
  globalThis.kept = Array.from({ length: 32 }, () => new Array(2 ** 20).fill(0));
  const atStart = flags.length;
  while (atStart > 0 && flags.length === atStart) await new Promise((resolve) => setImmediate(resolve, gc()));
  console.log(JSON.stringify([...new Set(flags)]));`;

function flagsOf(...options: string[]): unknown {
  const args = [...options, "--expose-gc", "--max-old-space-size=1024", "--input-type=module"];
  const { stdout, stderr } = spawnSync(process.execPath, args, { input: program, encoding: "utf8" });
  expect(stderr).toBe("");
  return JSON.parse(stdout);
}

test("the growth follows the size of the heap, and V8 knows the flag", () => {
  expect(flagsOf()).toEqual(["--heap-growing-percent=300", "--heap-growing-percent=30"]);
});

test("the operator's value has priority", () => {
  expect(flagsOf("--heap-growing-percent=50")).toEqual([]);
});
