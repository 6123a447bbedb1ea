/*
 * Measures native guests: the faults of a CPU minute in the simulator beside those of a minute of drills, and the memory
 * of the simulating thread. It needs Debian's redis-server and zookeeper. One simulated run can cost ten times as much as
 * another, so the simulator always runs the same plans. `--search-s` is the time of the drills on each server.
 * It takes about 16 CPU minutes, most of them for ZooKeeper. Guests have no command line, so `ps` shows them as `?`.
 *
 *     npm run build && node test/bench/native-servers.ts [--search-s 90]
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { printFigure } from "./cost/figure.ts";
import { drilledFaultsPerMinute, simulatedFaultsPerMinute } from "./fault-rates.ts";
import { requireNeedsOf } from "./needs.ts";

requireNeedsOf(import.meta.filename);

const { values } = parseArgs({ options: { "search-s": { type: "string", default: "90" } } });
const searchS = Number(values["search-s"]);
const out = mkdtempSync(join(tmpdir(), "faultline-bench-native-"));
const subjects = [
  { target: "redis", runs: 150 },
  { target: "zookeeper", runs: 16 },
];

try {
  for (const { target, runs } of subjects) {
    const simulated = await simulatedFaultsPerMinute(target, runs);
    const drilled = drilledFaultsPerMinute(target, searchS, out);
    printFigure({ what: `drills on ${target}`, unit: "faults a minute", value: drilled });
    const what = `the simulator on ${target}`;
    printFigure({ what, unit: "faults a CPU minute", value: simulated });
  }
  const value = process.resourceUsage().maxRSS / 1_000;
  printFigure({ what: "a thread that runs native guests, without them", unit: "MB", value });
} finally {
  rmSync(out, { recursive: true, force: true });
}
