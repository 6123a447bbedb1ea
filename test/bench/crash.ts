/*
 * The CPU time of `faultline crash`, against a folder whose scripts make the copy, learn the result and compare the files.
 * The subjects are `sed -i`, and a program for Node that writes in place, as a formatter does.
 *
 *     npm run build && node --import tsx test/bench/crash.ts
 */
import assert from "node:assert";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { shellWord } from "../../core/text.ts";
import { cpuS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";

const program = join(import.meta.dirname, "../../dist/faultline.js");
const subjects = {
  "sed -i": ["sed", "-i", "s/old/newer/", "a"],
  "a formatter for Node": ["node", "-e", 'fs.writeFileSync("a", fs.readFileSync("a", "utf8").toUpperCase())'],
};

const scriptsOf = (line: string) => ({
  first_learn: `for name in other new; do cp -R "$TEST_DIR/old" work; (cd work; ${line}); mv work /notes/$name; done
cp -R "$TEST_DIR/old" work`,
  singleton_driver_run: `cd work; ${line}`,
  eventually_intact: 'cmp work/a /notes/new/a || cmp work/a "$TEST_DIR/old/a" || { echo file-damaged; exit 1; }',
});

function costOf(cwd: string, words: readonly string[]): number {
  const before = cpuS();
  const { stderr } = spawnSync(process.execPath, [program, ...words], { cwd, encoding: "utf8" });
  assert.match(stderr, /file-damaged, after|file-damaged: a/);
  return cpuS() - before;
}

for (const [name, words] of Object.entries(subjects)) {
  const root = mkdtempSync(join(tmpdir(), "faultline-bench-"));
  try {
    mkdirSync(join(root, "test/old"), { recursive: true });
    writeFileSync(join(root, "test/old/a"), "old\n");
    for (const [file, text] of Object.entries(scriptsOf(words.map(shellWord).join(" "))))
      writeFileSync(join(root, "test", file), `#!/bin/sh -e\n${text}\n`, { mode: 0o755 });
    const flags = ["--jobs", "1", "--no-shrink", "--out", join(root, "out")];
    printFigure({
      what: `faultline crash on ${name}; the goal is half of the same test with scripts`,
      unit: "CPU s",
      value: costOf(join(root, "test/old"), ["crash", ...flags, "--", ...words]),
      atMost: costOf(root, ["sim", ...flags, "--target", "./test"]) / 2,
    });
  } finally {
    rmSync(root, { recursive: true });
  }
}
