/*
 * The CPU time of `faultline crash`.
 * The subjects are `sed -i`, and a program for Node that writes in place, as a formatter does.
 *
 *     npm run build && node --import tsx test/bench/crash.ts
 */
import assert from "node:assert";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { cpuS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";

const program = join(import.meta.dirname, "../../dist/faultline.js");
const subjects = {
  "sed -i": ["sed", "-i", "s/old/newer/", "a"],
  "a formatter for Node": ["node", "-e", 'fs.writeFileSync("a", fs.readFileSync("a", "utf8").toUpperCase())'],
};

function costOf(cwd: string, words: readonly string[]): number {
  const before = cpuS();
  const { stderr } = spawnSync(process.execPath, [program, ...words], { cwd, encoding: "utf8" });
  assert.match(stderr, /file-damaged: a/);
  return cpuS() - before;
}

for (const [name, words] of Object.entries(subjects)) {
  const root = mkdtempSync(join(tmpdir(), "faultline-bench-"));
  try {
    mkdirSync(join(root, "work"));
    writeFileSync(join(root, "work/a"), "old\n");
    const flags = ["--jobs", "1", "--no-shrink", "--out", join(root, "out")];
    printFigure({
      what: `faultline crash on ${name}`,
      unit: "CPU s",
      value: costOf(join(root, "work"), ["crash", ...flags, "--", ...words]),
    });
  } finally {
    rmSync(root, { recursive: true });
  }
}
