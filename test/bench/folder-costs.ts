/*
 * Measures the runs of folders in turns.
 */
import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";

/** Returns the mean CPU seconds of a run for each target. A first run of each fills its cache, and does not count. */
export async function costsInTurns(targets: readonly string[], runs: number): Promise<number[]> {
  const script = join(import.meta.dirname, "folder-runner.ts");
  const subjects = targets.map((target) => ({ runner: fork(script, [target]), totalS: 0 }));
  try {
    await Promise.all(subjects.map(({ runner }) => answerOf(runner)));
    for (const { runner } of subjects) await answerOf(runner, 0);
    for (let seed = 1; seed <= runs; seed++) {
      for (const subject of subjects) subject.totalS += Number(await answerOf(subject.runner, seed));
    }
    return subjects.map(({ totalS }) => totalS / runs);
  } finally {
    for (const { runner } of subjects) runner.kill();
  }
}

function answerOf(runner: ChildProcess, seed?: number): Promise<unknown> {
  if (seed !== undefined) runner.send(seed);
  return new Promise((resolve, reject) => {
    runner.removeAllListeners("exit").once("exit", () => reject(new Error("a runner has ended without an answer")));
    runner.once("message", resolve);
  });
}
