/*
 * Measures the default searches of the examples with services, after the repair of their bugs.
 *
 *     npm run build && node --import tsx test/bench/service-searches.ts [EXAMPLE...]
 */
import assert from "node:assert";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { cpuS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";

const repairs = { payment: "CHARGE=once", lock: "FENCING=on", sentinel: "CONFIRM=both" };
const root = join(import.meta.dirname, "../..");
const chosen = process.argv.slice(2);
const cwd = mkdtempSync(join(tmpdir(), "faultline-bench-searches-"));

try {
  for (const [name, repair] of Object.entries(repairs)) {
    if (chosen.length > 0 && !chosen.includes(name)) continue;
    const repaired = `${name}:${repair}`;
    printFigure({ what: `the default search of ${repaired}`, unit: "CPU s", value: costOf(repaired) });
  }
} finally {
  rmSync(cwd, { recursive: true, force: true });
}

function costOf(example: string): number {
  const command = [join(root, "dist/faultline.js"), "sim", "--target", join(root, "sim/examples", example)];
  const flags = ["--jobs", "1", "--drills", "0", "--no-shrink", "--no-keep-going"];
  const beganS = cpuS();
  const { status } = spawnSync(process.execPath, [...command, ...flags], { cwd, stdio: ["ignore", 2, 2] });
  assert.strictEqual(status, 0, `${example} has the wrong verdict`);
  return cpuS() - beganS;
}
