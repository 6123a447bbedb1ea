/*
 * Removes planted copies and ends their commands. This also happens at a signal, which skips all `finally` blocks.
 */

const cleanUps = new Set<() => void>();
const signals = ["SIGINT", "SIGTERM"] as const;

function onSignal(signal: NodeJS.Signals): void {
  for (const cleanUp of [...cleanUps].reverse()) cleanUp();
  for (const each of signals) process.off(each, onSignal);
  process.kill(process.pid, signal);
}

/** Calls `cleanUp` after the work, or when a signal ends it. */
export async function cleaningUp<Result>(cleanUp: () => void, work: () => Promise<Result>): Promise<Result> {
  if (cleanUps.size === 0) for (const signal of signals) process.on(signal, onSignal);
  cleanUps.add(cleanUp);
  try {
    return await work();
  } finally {
    cleanUps.delete(cleanUp);
    if (cleanUps.size === 0) for (const signal of signals) process.off(signal, onSignal);
    cleanUp();
  }
}
