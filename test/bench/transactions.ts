/*
 * Measures the CPU time of `faultline check` on files of list-append transactions, from its start to its verdict. It also
 * runs the crate `adya` on the same files, if that is in `PATH`: cargo install adya --no-default-features.
 *
 *     npm run build && node test/bench/transactions.ts [TRANSACTIONS]
 */
import { spawnSync } from "node:child_process";
import { appendFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventsOf } from "../scenarios/workloads/database.ts";
import { printFigure } from "./cost/figure.ts";

const small = Number(process.argv[2] ?? 100_000);
const folder = mkdtempSync(join(tmpdir(), "faultline-bench-"));
const faultline = [process.execPath, join(import.meta.dirname, "../../dist/faultline.js"), "check"];
const hasAdya = spawnSync("adya", ["--version"]).status === 0;

function write(transactions: number, stalePercent: number): string {
  const path = join(folder, `${transactions}-${stalePercent}.jsonl`);
  const database = {
    transactions,
    clients: 10,
    keys: 8,
    appendsMax: 32,
    stalePercent,
    snapshotPercent: 0,
    lostPercent: 1,
  };
  let [text, index] = ["", 0];
  for (const event of eventsOf(1, database)) {
    text += `${JSON.stringify({ index: index++, ...event })}\n`;
    if (text.length < 1_000_000) continue;
    appendFileSync(path, text);
    text = "";
  }
  appendFileSync(path, text);
  return path;
}

/** The shell's `times` prints the user and system time of its children last. */
function cpuSeconds(words: readonly string[], exitCode: number): number {
  const script = '"$@" >/dev/null; code=$?; times; exit $code';
  const { status, stdout, stderr } = spawnSync("sh", ["-c", script, "sh", ...words], { encoding: "utf8" });
  if (status !== exitCode) throw new Error(`${words.join(" ")} ended with ${status}: ${stderr}`);
  const times = [...stdout.matchAll(/(\d+)m([\d.]+)s/g)].slice(-2);
  return times.reduce((sum, [, minutes, seconds]) => sum + 60 * Number(minutes) + Number(seconds), 0);
}

function measure(what: string, path: string, exitCode: number): void {
  const value = cpuSeconds([...faultline, path], exitCode);
  printFigure({ what: `${what}: CPU time`, unit: "s", value });
  if (hasAdya) {
    const other = cpuSeconds(["adya", "check", "-m", "list-append", "-c", "strict-serializable", path], exitCode);
    printFigure({ what: `${what}: CPU time of adya`, unit: "s", value: other });
  }
}

try {
  if (!hasAdya) console.error("adya is not in PATH, so its rows are left out");
  measure(`${small} transactions`, write(small, 0), 0);
  measure(`${small} transactions in a tangle of cycles`, write(small, 30), 1);
  measure(`${10 * small} transactions`, write(10 * small, 0), 0);
} finally {
  rmSync(folder, { recursive: true });
}
