/*
 * Makes the asynchronous functions of `zlib` and `crypto` work in virtual time. Node runs them on its thread pool, where
 * they end in any order. Here each delivers its result in an immediate of the virtual clock, in the order of the calls.
 *
 * A program may have saved these functions before the simulation, as in `promisify(gzip)`. The change is therefore made
 * on the native object that Node creates for each job or stream.
 */

import { types } from "node:util";
import { type CryptoJob, isCryptoJob, isZlibHandle, type ZlibHandle } from "../internals/jobs.ts";
import { NodeReleaseError } from "../internals/probe.ts";

export class ThreadPool {
  /** Jobs that are still on the thread pool. */
  readonly #jobs: Promise<unknown>[] = [];
  #lastQueued: Promise<unknown> = Promise.resolve();
  readonly #giveUp: (problem: string) => void;

  /** @param giveUp ends the run, because this release of Node has other native objects */
  constructor(giveUp: (problem: string) => void) {
    this.#giveUp = giveUp;
  }

  /** Call this with each asynchronous resource that the program creates. */
  adopt(type: string, resource: object): void {
    try {
      if (isZlibHandle(type, resource)) adoptStream(resource);
      else if (isCryptoJob(type, resource)) this.#adoptJob(resource);
    } catch (thrown) {
      if (!(thrown instanceof NodeReleaseError)) throw thrown;
      // Code in a hook must not create resources, and ending the run does.
      queueMicrotask(() => this.#giveUp(thrown.message));
    }
  }

  /** Starts the job when those queued before it have ended. Its result arrives in an immediate of the virtual clock. */
  enqueue<Result>(start: () => Result | Promise<Result>): Promise<Result> {
    const job = this.#lastQueued.then(start);
    this.#lastQueued = Promise.allSettled([job]);
    this.#jobs.push(job);
    return new Promise((resolve) => setImmediate(resolve, job));
  }

  /** Virtual time must not pass while this is true. */
  get isBusy(): boolean {
    return this.#jobs.length > 0;
  }

  /** The program gets the errors of its jobs. */
  untilIdle(): Promise<unknown> {
    return Promise.allSettled(this.#jobs.splice(0));
  }

  #adoptJob(job: CryptoJob): void {
    const { run } = job;
    job.run = (...parameters) => {
      const { ondone } = job;
      if (typeof ondone === "function") {
        let results: unknown[] = [];
        const ended = new Promise((resolve) => {
          job.ondone = (...values) => {
            results = values;
            resolve(undefined);
          };
        });
        this.#jobs.push(ended);
        setImmediate(() => ondone.apply(job, results));
      }
      const result = run.apply(job, parameters);
      if (!types.isPromise(result)) return result;
      this.#jobs.push(result);
      return new Promise((resolve) => setImmediate(resolve, result));
    };
  }
}

/** A stream of `zlib` can do each write synchronously. */
function adoptStream(handle: ZlibHandle): void {
  const { init, writeSync } = handle;
  handle.init = (...parameters) => {
    const onWritten = parameters.find((parameter) => typeof parameter === "function");
    if (onWritten !== undefined) {
      handle.write = (...chunk) => {
        writeSync.apply(handle, chunk);
        setImmediate(() => Reflect.apply(onWritten, handle, []));
      };
    }
    return init.apply(handle, parameters);
  };
}
