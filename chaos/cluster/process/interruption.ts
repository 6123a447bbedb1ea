/*
 * Ends a command that has started members.
 */
/** 128 + SIGINT, as shells report it. */
const interruptedExitCode = 130;

/**
 * Handles SIGINT, SIGTERM and SIGHUP: the first signal ends the command in order, the second ends the process
 * immediately.
 */
export class Interruption {
  readonly #controller = new AbortController();
  readonly #handle = () => {
    if (this.#controller.signal.aborted) process.exit(interruptedExitCode);
    process.stderr.write("\nfaultline: cleaning up; press Ctrl-C again to exit immediately\n");
    this.#controller.abort();
  };

  constructor() {
    for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(name, this.#handle);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Has the same effect as the first signal. */
  readonly interrupt = (): void => this.#controller.abort();

  close(): void {
    for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.off(name, this.#handle);
  }
}
