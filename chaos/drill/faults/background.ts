/*
 * Joins the promises of a drill with the callbacks of the table of faults, and runs work beside the faults of the plan.
 */
import { type Soon, when } from "../../../scenarios/drive/soon.ts";

export class Background {
  /** Bounded by the faults of the plan. */
  readonly #running: Promise<unknown>[] = [];
  #cancelling = new AbortController();
  #fail: (error: unknown) => void = () => undefined;
  /** Rejects with the first error. Its fault never ends, so the run is over. */
  readonly #failed = new Promise<never>((_resolve, reject) => {
    this.#fail = reject;
  });

  constructor() {
    // Each `settled` reports the error.
    this.#failed.catch(() => undefined);
  }

  readonly soon =
    <Value>(promise: Promise<Value>): Soon<Value> =>
    (done: (value: Value) => void) =>
      void promise.then(done).catch(this.#fail);

  /** @throws the first error of any fault */
  settled<Value>(soon: Soon<Value>): Promise<Value> {
    return Promise.race([this.#failed, new Promise<Value>((resolve) => when(soon, resolve))]);
  }

  /** The work must end soon after its signal aborts. */
  run<Value>(work: (signal: AbortSignal) => Promise<Value>): Promise<Value> {
    const running = work(this.#cancelling.signal);
    this.#running.push(running.catch(this.#fail));
    return running;
  }

  /** Aborts all work, and waits for it. */
  async cancel(): Promise<void> {
    this.#cancelling.abort();
    this.#cancelling = new AbortController();
    await Promise.all(this.#running.splice(0));
  }
}
