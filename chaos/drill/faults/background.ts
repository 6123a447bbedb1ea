/*
 * Runs work beside the faults of the plan, and keeps its first error for the drill.
 */
import type { Work } from "../../../scenarios/run/work.ts";
import { promiseOf } from "../load/work-promises.ts";

export class Background {
  /** Bounded by the faults of the plan. */
  readonly #running: Promise<unknown>[] = [];
  #cancelling = new AbortController();
  /** Rejects with the first error. Its fault never ends, so the run is over. */
  readonly #failed = Promise.withResolvers<never>();

  constructor() {
    // Each `settled` reports the error.
    this.#failed.promise.catch(() => undefined);
  }

  /** Ends the run with that error. */
  readonly fail = (error: unknown): void => this.#failed.reject(error);

  /** Starts work that `cancel` does not wait for. */
  readonly launch = <Result>(work: Work<Result>, done?: (result: Result) => void): void =>
    void promiseOf(work).then(done).catch(this.fail);

  /** @throws the first error of any fault */
  settled<Result>(work: Work<Result>): Promise<Result> {
    return Promise.race([this.#failed.promise, promiseOf(work)]);
  }

  /** The work must end soon after its signal aborts. */
  run<Value>(work: (signal: AbortSignal) => Promise<Value>): Promise<Value> {
    const running = work(this.#cancelling.signal);
    this.#running.push(running.catch(this.fail));
    return running;
  }

  /** Aborts all work, and waits for it. */
  async cancel(): Promise<void> {
    this.#cancelling.abort();
    this.#cancelling = new AbortController();
    await Promise.all(this.#running.splice(0));
  }
}
