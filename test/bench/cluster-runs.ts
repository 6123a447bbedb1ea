/*
 * Measures a campaign of one scenario as a user starts it. The CPU time includes the start, the checks, and the threads
 * of V8's compiler and collector.
 *
 *     npm run build && node test/bench/cluster-runs.ts [SEEDS]
 */
import assert from "node:assert";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { cpuS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";

const program = join(import.meta.dirname, "../../dist/faultline.js");
const seeds = process.argv[2] ?? "400";
const words = ["sim", "leader-killed", "--seeds", seeds, "--jobs", "1"];

const beforeS = cpuS();
const output = execFileSync(process.execPath, [program, ...words, "--json"], { encoding: "utf8", maxBuffer: 2 ** 28 });
const spentS = cpuS() - beforeS;

const runs = output
  .trim()
  .split("\n")
  .map((line): { readonly simulatedMs: number } => JSON.parse(line));
assert.equal(runs.length, Number(seeds));
const simulatedS = runs.reduce((sum, run) => sum + run.simulatedMs, 0) / 1_000;

const what = `faultline ${words.join(" ")}`;
printFigure({ what, unit: "runs per CPU s", value: runs.length / spentS });
printFigure({ what, unit: "simulated s per CPU s", value: simulatedS / spentS });
