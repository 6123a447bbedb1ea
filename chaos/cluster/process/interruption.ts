/*
 * Ends a command that has started members.
 */
import { onSignals } from "../../../reports/host/signals.ts";

/** 128 + SIGINT, as shells report it. */
const interruptedExitCode = 130;

/**
 * Handles SIGINT, SIGTERM and SIGHUP: the first signal ends the command in order, the second ends the process
 * immediately.
 */
export class Interruption {
  readonly #controller = new AbortController();
  #wasSignalled = false;
  readonly #release = onSignals(["SIGINT", "SIGTERM", "SIGHUP"], () => {
    if (this.#wasSignalled) process.exit(interruptedExitCode);
    this.#wasSignalled = true;
    process.stderr.write("\nfaultline: cleaning up; press Ctrl-C again to exit immediately\n");
    this.#controller.abort();
  });

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Ends the command in order, as the first signal does. */
  readonly interrupt = (): void => this.#controller.abort();

  close(): void {
    this.#release();
  }
}
