/*
 * Compares the CPU time of a run of services with that of a release, in turns, and measures the share of Faultline's own
 * process. It needs Debian's postgresql, redis-server, python3 and curl. `--release` names a built copy of the release.
 *
 *     npm run build && node --import tsx test/bench/services.ts [--release DIR]
 */
import { type ChildProcess, fork } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { buildRelease } from "../kit/release.ts";
import { printFigure } from "./cost/figure.ts";
import type { FolderCost } from "./folder-runner.ts";

const release = "e974a2ab";
const root = join(import.meta.dirname, "../..");
const subjects = [
  { name: "a web service on PostgreSQL", path: "test/bench/web-shop", runs: 3, goal: `a third of ${release}`, gain: 3 },
  { name: "the example job-queue", path: "sim/examples/job-queue", runs: 15, goal: release, gain: 1 },
];
const { values } = parseArgs({ options: { release: { type: "string" } } });
const folder = mkdtempSync(join(tmpdir(), "faultline-bench-services-"));

try {
  const released = values.release ?? buildRelease(release, folder);
  for (const { name, path, runs, goal, gain } of subjects) {
    const { beforeS, nowS, ownS } = await costsOf(released, join(root, path), runs);
    printFigure({ what: `a run of ${name}; the goal is ${goal}`, unit: "CPU s", value: nowS, atMost: beforeS / gain });
    printFigure({ what: `Faultline's own process in a run of ${name}`, unit: "%", value: (100 * ownS) / nowS });
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}

/** The means of a run. A first run of each build fills its cache, and does not count. */
async function costsOf(released: string, target: string, runs: number) {
  const start = (build: string) => fork(join(import.meta.dirname, "folder-runner.ts"), [join(build, "dist"), target]);
  const [old, own] = [start(released), start(root)];
  const means = { beforeS: 0, nowS: 0, ownS: 0 };
  try {
    await Promise.all([answerOf(old), answerOf(own)]);
    for (let seed = 0; seed <= runs; seed++) {
      const [before, now] = [await answerOf(old, seed), await answerOf(own, seed)];
      process.stderr.write(`seed ${seed}: ${before.cpuS.toFixed(2)} CPU s, now ${now.cpuS.toFixed(2)}\n`);
      if (seed === 0) continue;
      means.beforeS += before.cpuS / runs;
      means.nowS += now.cpuS / runs;
      means.ownS += now.ownS / runs;
    }
    return means;
  } finally {
    for (const runner of [old, own]) runner.kill();
  }
}

function answerOf(runner: ChildProcess, seed?: number): Promise<FolderCost> {
  if (seed !== undefined) runner.send(seed);
  return new Promise((resolve, reject) => {
    runner.removeAllListeners("exit").once("exit", () => reject(new Error("a runner has ended without an answer")));
    runner.once("message", resolve);
  });
}
