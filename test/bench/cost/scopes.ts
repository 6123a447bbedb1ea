/*
 * Measures events and runs per CPU second on one thread, including the generation of plans and all checks. The warm-up,
 * in which V8 compiles, has a figure of its own. The time of the process includes V8's helper threads.
 *
 *     node test/bench/cost/scopes.ts [raft|store|SCENARIO …]
 */
import { parseArgs } from "node:util";
import { loadSeeds } from "./bundled-seeds.ts";
import { startCpuTimer } from "./cpu-time.ts";
import { printFigure } from "./figure.ts";

const { positionals } = parseArgs({ allowPositionals: true });
for (const what of positionals.length > 0 ? positionals : ["raft", "store", "mixed-everything"]) {
  const { runSeeds } = await loadSeeds();
  const runs = what === "raft" ? 4_000 : what === "store" ? 2_500 : 1_000;
  const warmUpRuns = 2 * runs;
  const warmUp = startCpuTimer(process.pid);
  const firstEvents = runSeeds(what, { after: 0, runs: warmUpRuns });
  const unit = `events per CPU s, process, first ${warmUpRuns} runs`;
  printFigure({ what, unit, value: (firstEvents / warmUp().processUs) * 1e6 });
  const elapsed = startCpuTimer(process.pid);
  const events = runSeeds(what, { after: warmUpRuns, runs });
  const { processUs, mainThreadUs } = elapsed();
  printFigure({ what, unit: "events per CPU s, main thread", value: (events / mainThreadUs) * 1e6 });
  printFigure({ what, unit: "events per CPU s, process", value: (events / processUs) * 1e6 });
  printFigure({ what, unit: "runs per CPU s, process", value: (runs / processUs) * 1e6 });
}
