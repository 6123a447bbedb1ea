/*
 * Compares the example `payment` from an image with the same example from its Procfile. It needs Debian's umoci and python3.
 *
 *     npm run build && node --import tsx test/bench/containers.ts
 */
import assert from "node:assert";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { writePaymentExample } from "../kit/host-images.ts";
import { cpuS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";
import { costsInTurns } from "./folder-costs.ts";

const build = join(import.meta.dirname, "../..");
const cwd = mkdtempSync(join(tmpdir(), "faultline-bench-containers-"));
const folder = join(cwd, "payment");
const target = join(folder, "compose.json");

try {
  writePaymentExample(folder);
  const [, value = 0] = [costOfCommand(), costOfCommand()];
  printFigure({ what: "a second command, to the end of its first run", unit: "CPU s", value });
  const [procfileS = Number.NaN, imageS = Number.NaN] = await costsInTurns([folder, target], 20);
  printFigure({ what: "a run of payment from its Procfile", unit: "CPU s", value: procfileS });
  printFigure({ what: "a run of payment from an image", unit: "CPU s", value: imageS });
} finally {
  rmSync(cwd, { recursive: true, force: true });
}

function costOfCommand(): number {
  const words = [join(build, "dist/faultline.js"), "sim", "--target", target, "--search-runs", "1", "--jobs", "1"];
  const beganS = cpuS();
  const { stdout, stderr } = spawnSync(process.execPath, words, { cwd, encoding: "utf8" });
  assert.match(stdout + stderr, /1 run, 0 failed/);
  return cpuS() - beganS;
}
