/*
 * Lets a command finish its files at Ctrl-C. A second Ctrl-C ends the process.
 */

/** A parent such as `timeout` passes on a signal that the whole process group gets, so one signal can arrive twice. */
const echoWithinMs = 500;

/** Runs the work with a signal that SIGINT and SIGTERM abort. */
export async function withAbortSignal<Result>(work: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
  const stop = new AbortController();
  const interrupt = (): void => stop.abort();
  const release = (): void => void process.off("SIGINT", interrupt).off("SIGTERM", interrupt);
  process.on("SIGINT", interrupt).on("SIGTERM", interrupt);
  stop.signal.addEventListener("abort", () => setTimeout(release, echoWithinMs).unref());
  try {
    return await work(stop.signal);
  } finally {
    release();
  }
}
