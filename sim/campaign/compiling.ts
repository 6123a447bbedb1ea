/*
 * Shows the progress of Go's compiler in the terminal.
 */
import { Progress } from "../../reports/cli/command.ts";
import { exitCodes } from "../../reports/exit-code.ts";
import type { BuildObserver } from "../guest/compile/build-etcd.ts";
import { withAbortSignal } from "./abort-signal.ts";

export const buildObserverOf = (program: string, progress: Progress, signal: AbortSignal): BuildObserver => ({
  signal,
  onNote: (text) => progress.print([text]),
  onProgress: (text) => progress.show(`${program}: ${text}`),
});

/** Ctrl-C ends the compiler and removes its files, and then the command. */
export function whileCompiling<Result>(
  work: (observerOf: (program: string) => BuildObserver) => Promise<Result>,
): Promise<Result> {
  const progress = new Progress();
  return withAbortSignal(async (signal) => {
    try {
      return await work((program) => buildObserverOf(program, progress, signal));
    } finally {
      progress.clear();
      if (signal.aborted) process.exit(exitCodes.interrupted);
    }
  });
}
