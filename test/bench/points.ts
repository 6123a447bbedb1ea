/*
 * The CPU time of all kills and power losses of the SQLite example. It compares the search with one whole run for each
 * fault, and with a driver that has ten times the points. It also measures the command on SQLite with a
 * write-ahead log. It needs gcc, GNU time, and Debian's sqlite3, libsqlite3-dev and liblmdb-dev.
 *
 *     npm run build && node --import tsx test/bench/points.ts
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onlyCrashes, searched } from "../sim/folder/folders.ts";
import { buildStoreTest, type StoreName } from "../sim/folder/stores/build.ts";
import { cpuS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";

async function costOf(orders: number, takesShortCuts = true) {
  const before = cpuS();
  const target = `${join(import.meta.dirname, "../../sim/examples/sqlite")}:${onlyCrashes},ORDERS=${orders}`;
  const { tried, finished } = await searched(target, { takesShortCuts, hasBudget: true });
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

/** The folder is new, so the cost includes the set-up. */
function costOfCommand(name: StoreName, settings: string, ...flags: string[]) {
  const cwd = mkdtempSync(join(tmpdir(), "faultline-points-"));
  try {
    const target = `${buildStoreTest(name, mkdtempSync(join(cwd, name)))}:${settings}`;
    const command = [process.execPath, join(import.meta.dirname, "../../dist/faultline.js"), "sim", "--jobs", "1"];
    const before = cpuS();
    execFileSync("time", ["-f", "%M", "-o", "peak", ...command, "--target", target, ...flags], { cwd });
    return { seconds: cpuS() - before, peakMb: Number(readFileSync(join(cwd, "peak"), "utf8")) / 1_000 };
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

const { seconds } = costOfCommand("sqlite3", "COMMITS=5");
printFigure({
  what: "the default search of SQLite with WAL and five commits",
  unit: "CPU s",
  value: seconds,
  atMost: 60,
});
for (const [name, title] of [
  ["sqlite3", "SQLite"],
  ["lmdb", "LMDB with MDB_WRITEMAP"],
] as const) {
  const cost = costOfCommand(name, "FILL_MB=50,COMMITS=2000,WRITEMAP=1", "--search-runs", "1");
  const what = `the first fault of ${title}, with 50 MB and 2,000 commits`;
  printFigure({ what, unit: "CPU s", value: cost.seconds, atMost: 20 });
  printFigure({ what, unit: "MB", value: cost.peakMb, atMost: 1_000 });
}
