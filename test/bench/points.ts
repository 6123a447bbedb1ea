/*
 * The CPU time of all kills and power losses of the SQLite example. It compares the search with one whole run for each
 * fault, and with a driver that has ten times the points. It needs Debian's sqlite3.
 *
 *     npm run build && node --import tsx test/bench/points.ts
 */
import { join } from "node:path";
import { onlyCrashes, searched } from "../sim/folder/folders.ts";
import { cpuS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";

async function costOf(orders: number, takesShortCuts = true) {
  const before = cpuS();
  const target = `${join(import.meta.dirname, "../../sim/examples/sqlite")}:${onlyCrashes},ORDERS=${orders}`;
  const { tried, finished } = await searched(target, { takesShortCuts });
  const cost = { seconds: cpuS() - before, points: Math.max(...tried.map(({ runs }) => runs)) };
  process.stderr.write(`${cost.points} points in ${finished.length} runs and ${cost.seconds.toFixed(1)} CPU s\n`);
  return cost;
}

// The first search also pays for the compilation of the simulator.
await costOf(1);
const [usual, whole, long] = [await costOf(2), await costOf(2, false), await costOf(21)];
printFigure({
  what: "all crashes of SQLite; the goal is half of a whole run for each",
  unit: "CPU s",
  value: usual.seconds,
  atMost: whole.seconds / 2,
});
printFigure({
  what: "the cost of ten times the points",
  unit: "times",
  value: (10 * (long.seconds / long.points)) / (usual.seconds / usual.points),
  atMost: 12,
});
