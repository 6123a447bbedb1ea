/*
 * The proxies of all runs share the main thread. Node would end it with exit code 1 after an uncaught error, as if a check
 * had failed, and would leave the clean-up undone.
 */
import { stackOf } from "../../../core/text.ts";
import { HostError } from "../../../scenarios/targets/client/run-errors.ts";

export class UncaughtErrors {
  readonly #controller = new AbortController();
  readonly #handle = (cause: unknown): void =>
    this.#controller.abort(new HostError(`internal error\n${stackOf(cause)}`, { cause }));

  /** Node also reports an unhandled rejection with this event. */
  constructor() {
    process.on("uncaughtException", this.#handle);
  }

  /** Its reason is the first error. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  close(): void {
    process.off("uncaughtException", this.#handle);
  }
}
