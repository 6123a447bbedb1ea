/*
 * Makes the asynchronous functions of `zlib` and `crypto` work in virtual time. Node runs them on its thread pool, where
 * they end in any order. Here each delivers its result in an immediate of the virtual clock, in the order of the calls.
 *
 * A program may have saved these functions before the simulation, as in `promisify(gzip)`. The change is therefore made
 * on the native object that Node creates for each job or stream.
 */

import { types } from "node:util";

type Method = (this: object, ...parameters: unknown[]) => unknown;

export class ThreadPool {
  /** Jobs that are still on the thread pool. */
  readonly #jobs: Promise<unknown>[] = [];
  #lastQueued: Promise<unknown> = Promise.resolve();

  /** Call this with each asynchronous resource that the program creates. */
  adopt(type: string, resource: object): void {
    if (type === "ZLIB") adoptStream(resource);
    else if (type.endsWith("REQUEST") && "run" in resource) this.#adoptJob(resource);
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

  /** A job with a callback has it in `ondone`. Newer releases of Node return a promise for Web Crypto. */
  #adoptJob(job: object): void {
    const run: Method = Reflect.get(job, "run");
    Reflect.set(job, "run", (...parameters: unknown[]): unknown => {
      const ondone: unknown = Reflect.get(job, "ondone");
      if (typeof ondone === "function") {
        let results: unknown[] = [];
        const ended = new Promise((resolve) => {
          Reflect.set(job, "ondone", (...values: unknown[]) => {
            results = values;
            resolve(undefined);
          });
        });
        this.#jobs.push(ended);
        setImmediate(() => Reflect.apply(ondone, job, results));
      }
      const result = run.apply(job, parameters);
      if (!types.isPromise(result)) return result;
      this.#jobs.push(result);
      return new Promise((resolve) => setImmediate(resolve, result));
    });
  }
}

/** A stream of `zlib` can do each write synchronously. It gets its callback in `init`. */
function adoptStream(handle: object): void {
  const init: Method = Reflect.get(handle, "init");
  const writeSync: Method = Reflect.get(handle, "writeSync");
  Reflect.set(handle, "init", (...parameters: unknown[]): unknown => {
    const onWritten = parameters.find((parameter) => typeof parameter === "function");
    if (onWritten !== undefined) {
      Reflect.set(handle, "write", (...chunk: unknown[]): void => {
        writeSync.apply(handle, chunk);
        setImmediate(() => Reflect.apply(onWritten, handle, []));
      });
    }
    return init.apply(handle, parameters);
  });
}
