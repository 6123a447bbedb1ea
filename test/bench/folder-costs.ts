/*
 * Measures the runs of folders in turns.
 */
import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";

/** `ownS` is the part of `cpuS` without the guests. */
export interface RunCost {
  readonly cpuS: number;
  readonly ownS: number;
}

/** Returns the mean cost of a run for each target. A first run of each fills its cache, and does not count. */
export async function costsInTurns(targets: readonly string[], runs: number): Promise<RunCost[]> {
  const script = join(import.meta.dirname, "folder-runner.ts");
  const subjects = targets.map((target) => ({ runner: fork(script, [target]), mean: { cpuS: 0, ownS: 0 } }));
  try {
    await Promise.all(subjects.map(({ runner }) => answerOf(runner)));
    for (const { runner } of subjects) await answerOf(runner, 0);
    for (let seed = 1; seed <= runs; seed++) {
      for (const { runner, mean } of subjects) {
        const { cpuS, ownS } = await answerOf(runner, seed);
        mean.cpuS += cpuS / runs;
        mean.ownS += ownS / runs;
      }
    }
    return subjects.map(({ mean }) => mean);
  } finally {
    for (const { runner } of subjects) runner.kill();
  }
}

function answerOf(runner: ChildProcess, seed?: number): Promise<RunCost> {
  if (seed !== undefined) runner.send(seed);
  return new Promise((resolve, reject) => {
    runner.removeAllListeners("exit").once("exit", () => reject(new Error("a runner has ended without an answer")));
    runner.once("message", resolve);
  });
}
