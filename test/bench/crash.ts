/*
 * The CPU time of `faultline crash`.
 * The subjects are `sed -i`, and a program for Node that writes in place, as a formatter does.
 * Then `sed -i` changes two files, alone and in a large repository.
 *
 *     npm run build && node test/bench/crash.ts
 */
import assert from "node:assert";
import { execSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { cpuS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";
import { requireNeedsOf } from "./needs.ts";

requireNeedsOf(import.meta.filename);

const program = join(import.meta.dirname, "../../dist/faultline.js");
const subjects = {
  "sed -i": ["sed", "-i", "s/old/newer/", "a"],
  "a formatter for Node": ["node", "-e", 'fs.writeFileSync("a", fs.readFileSync("a", "utf8").toUpperCase())'],
};

const [folders, filesPerFolder, rounds] = [500, 100, 3];
const printsMemory = 'data:text/javascript,process.on("exit",()=>console.log("kB",process.resourceUsage().maxRSS))';
const root = mkdtempSync(join(tmpdir(), "faultline-bench-"));

function costOf(cwd: string, command: readonly string[]) {
  const flags = ["--jobs", "1", "--verbose", "--out", mkdtempSync(join(root, "out-"))];
  const words = ["--import", printsMemory, program, "crash", ...flags, "--", ...command];
  const before = cpuS();
  const { stdout, stderr } = spawnSync(process.execPath, words, { cwd, encoding: "utf8" });
  assert.match(stderr + stdout, /file-damaged: a/);
  return { seconds: cpuS() - before, megabytes: Number(/kB (\d+)\n$/.exec(stdout)?.[1]) / 1_000 };
}

function folderWith(path: string, names: readonly string[]): string {
  mkdirSync(join(root, path));
  for (const name of names) writeFileSync(join(root, path, name), `old ${name}\n`);
  return join(root, path);
}

try {
  const [alone, large] = [folderWith("alone", ["a", "b"]), folderWith("large", ["a", "b"])];
  for (const [name, command] of Object.entries(subjects))
    printFigure({ what: `faultline crash on ${name}`, unit: "CPU s", value: costOf(alone, command).seconds });
  const names = Array.from({ length: filesPerFolder }, (_, number) => `${number}.txt`);
  for (let number = 0; number < folders; number++) folderWith(`large/${number}`, names);
  writeFileSync(join(large, ".gitignore"), "*.log\n");
  execSync("git init -q && git add .", { cwd: large });
  const command = [...subjects["sed -i"], "b"];
  const pairs = Array.from({ length: rounds }, () => [costOf(alone, command), costOf(large, command)] as const);
  const secondsOf = (which: 0 | 1): number => pairs.reduce((sum, pair) => sum + pair[which].seconds, 0);
  const what = "faultline crash on two of 50,000 files";
  printFigure({ what, unit: "times the CPU time of those files alone", value: secondsOf(1) / secondsOf(0) });
  printFigure({ what, unit: "MB at most", value: Math.max(...pairs.map(([, it]) => it.megabytes)) });
} finally {
  rmSync(root, { recursive: true });
}
