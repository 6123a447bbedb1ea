/*
 * Lets a command finish its files at Ctrl-C. A second Ctrl-C ends the process.
 */
import { onFirstSignal } from "./signals.ts";

/** Runs the work with a signal that SIGINT and SIGTERM abort. */
export async function withAbortSignal<Result>(work: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
  const stop = new AbortController();
  const release = onFirstSignal(() => stop.abort());
  try {
    return await work(stop.signal);
  } finally {
    release();
  }
}
