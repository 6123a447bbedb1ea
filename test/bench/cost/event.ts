/*
 * Measures the CPU time of one simulated event by component, and the share of the checks in a run.
 *
 *     node test/bench/cost/event.ts [SCENARIO]
 *
 * These patterns cost time in hot code. The first slows down other functions, so a profile hides it.
 * - A small integer that is computed from a number of 2^31 or more stays a floating-point number, and each field that
 *   receives it needs an allocation. `node --no-sparkplug --trace-generalization` prints such fields. Use `Math.trunc`.
 * - `list[list.length - 1]` of an empty list looks up the property "-1". Use `list.at(-1)`.
 * - `new Uint8Array(n)` above 64 bytes, and `subarray` of a smaller one, allocate outside the heap. Use `ByteSlab`.
 * - If a long-lived `Map` gets entries that are soon deleted, its replaced tables keep them alive until a full collection.
 *   Use `InflightMap` of core.
 * - Each read of `get #name()` calls V8's runtime. Use a private method.
 * - The iterator of `for … of` costs more than the work on a short list. Use a position, or test the length first.
 */
import { Session } from "node:inspector/promises";
import { parseArgs } from "node:util";
import { loadSeeds } from "./bundled-seeds.ts";
import { checks, printCosts, sharesOf } from "./components.ts";
import { startCpuTimer } from "./cpu-time.ts";
import { printFigure } from "./figure.ts";

const warmUp = { after: 0, runs: 2_000 };
const measured = { after: warmUp.runs, runs: 400 };

const [scenario = "mixed-everything"] = parseArgs({ allowPositionals: true }).positionals;
const { runSeeds, bundle } = await loadSeeds();
runSeeds(scenario, warmUp);

// The profiler costs time, so the total is measured without it.
const elapsed = startCpuTimer(process.pid);
const events = runSeeds(scenario, measured);
const cpu = elapsed();

const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.start");
runSeeds(scenario, measured);
const shares = sharesOf((await session.post("Profiler.stop")).profile, bundle);

printCosts(scenario, events, cpu, shares);
printFigure({ what: `${scenario}: ${checks}`, unit: "% of a run", value: 100 * (shares.get(checks) ?? 0) });
