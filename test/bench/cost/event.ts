/*
 * Measures the CPU time of one simulated event by component, and the share of the checks in a run.
 *
 *     node --import tsx test/bench/cost/event.ts [SCENARIO]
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
printFigure({ what: `${scenario}: ${checks}`, unit: "% of a run", value: 100 * (shares.get(checks) ?? 0), atMost: 5 });
