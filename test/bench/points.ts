/*
 * The cost of a default crash test of SQLite, and of the first fault in a large store.
 * It needs gcc, GNU time, and Debian's libsqlite3-dev and liblmdb-dev.
 *
 *     npm run build && node test/bench/points.ts
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buildStoreTest, type StoreName } from "../sim/targets/folder/stores/build.ts";
import { cpuS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";
import { requireNeedsOf } from "./needs.ts";

requireNeedsOf(import.meta.filename);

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
});
for (const [name, title] of [
  ["sqlite3", "SQLite"],
  ["lmdb", "LMDB with MDB_WRITEMAP"],
] as const) {
  const cost = costOfCommand(name, "FILL_MB=50,COMMITS=2000,WRITEMAP=1", "--search-runs", "1");
  const what = `the first fault of ${title}, with 50 MB and 2,000 commits`;
  printFigure({ what, unit: "CPU s", value: cost.seconds });
  printFigure({ what, unit: "MB", value: cost.peakMb });
}
