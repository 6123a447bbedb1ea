/*
 * Measures the runs of two folders, or of two builds, in turns.
 */
import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";
import type { FolderCost } from "./folder-runner.ts";

interface Runner {
  /** The root of a built copy of Faultline. */
  readonly build: string;
  readonly target: string;
}

/** The CPU time of a run. `ownS` is the part of `nowS` without the guests. */
interface Means {
  readonly referenceS: number;
  readonly nowS: number;
  readonly ownS: number;
}

/** A first run of each fills its cache, and does not count. */
export async function costsInTurns(reference: Runner, measured: Runner, runs: number): Promise<Means> {
  const start = ({ build, target }: Runner) =>
    fork(join(import.meta.dirname, "folder-runner.ts"), [join(build, "dist"), target]);
  const [old, own] = [start(reference), start(measured)];
  const means = { referenceS: 0, nowS: 0, ownS: 0 };
  try {
    await Promise.all([answerOf(old), answerOf(own)]);
    for (let seed = 0; seed <= runs; seed++) {
      const [before, now] = [await answerOf(old, seed), await answerOf(own, seed)];
      process.stderr.write(`seed ${seed}: ${before.cpuS.toFixed(2)} CPU s, now ${now.cpuS.toFixed(2)}\n`);
      if (seed === 0) continue;
      means.referenceS += before.cpuS / runs;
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
