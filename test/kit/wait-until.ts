import { setTimeout as pause } from "node:timers/promises";

/** The limit of every wait. It only ends a test that hangs. It is long, because a busy machine can be slow. */
export const waitMsMax = 240_000;

/** Waits until the condition holds. An asynchronous condition asks another process, so it is checked less often. */
export async function waitUntil(holds: () => boolean | Promise<boolean>, what: string | (() => string)): Promise<void> {
  for (const endMs = performance.now() + waitMsMax; performance.now() < endMs;) {
    const answer = holds();
    if (await answer) return;
    await pause(answer instanceof Promise ? 100 : 20);
  }
  throw new Error(`not within ${waitMsMax / 1_000} s: ${typeof what === "string" ? what : what()}`);
}
