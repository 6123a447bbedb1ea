/*
 * Shows the progress of Go's compiler in the terminal.
 */

import { withAbortSignal } from "../../../reports/host/abort-signal.ts";
import { Progress } from "../../../reports/host/command.ts";
import { exitCodes } from "../../../reports/host/exit-code.ts";
import type { BuildObserver } from "./build-etcd.ts";

export type ObserverOf = (program: string) => BuildObserver;

export const buildObservers =
  (progress: Progress, signal: AbortSignal): ObserverOf =>
  (program) => ({
    signal,
    onNote: (text) => progress.print([text]),
    onProgress: (text) => progress.show(`compiling ${program}: ${text.includes(" ") ? text : `package ${text}`}`),
  });

/** Ctrl-C ends the compiler and removes its files, and then the command. */
export function whileCompiling<Result>(work: (observerOf: ObserverOf) => Promise<Result>): Promise<Result> {
  const progress = new Progress();
  return withAbortSignal(async (signal) => {
    try {
      return await work(buildObservers(progress, signal));
    } finally {
      progress.clear();
      if (signal.aborted) process.exit(exitCodes.interrupted);
    }
  });
}
