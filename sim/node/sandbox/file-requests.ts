/*
 * Makes the asynchronous functions of `fs` work in virtual time. Their requests run one after the other on the real files,
 * while virtual time stands still.
 *
 * A library may have saved these functions before the simulation. The change is therefore made in Node's native module,
 * through which they all pass.
 */
import { types } from "node:util";
import {
  type FileJob,
  functionsOf,
  isInDirectoryCall,
  isKnownFileRequest,
  jobClassesOf,
  nativeFiles,
} from "../internals/files.ts";
import { replace } from "./replace.ts";
import type { ThreadPool } from "./thread-pool.ts";

type Method = (this: unknown, ...parameters: unknown[]) => unknown;

/** Returns the function that ends the change. */
export function queueFileRequests(pool: ThreadPool): () => void {
  const native = nativeFiles();
  /** @param start begins the call, whose results go to `done` */
  const enqueue = (callback: Method, start: (done: Method) => void): void => {
    // All results of `stat` arrive in one shared array.
    const untilComplete = () =>
      new Promise<unknown[]>((resolve) => start((...results) => resolve(results.map(copyIfShared))));
    pool.enqueue(untilComplete).then(
      (results) => process.nextTick(callback, ...results),
      (error: unknown) => process.nextTick(callback, error),
    );
  };
  const queued = (method: Method): Method =>
    function (...parameters) {
      const request = parameters.at(-1);
      const start = (): unknown => method.apply(this, parameters);
      if (request === native.kUsePromises) return pool.enqueue(start);
      if (!(request instanceof native.FSReqCallback)) return start();
      return enqueue(request.oncomplete.bind(request), (done) => {
        request.oncomplete = done;
        start();
      });
    };
  const queuedJob = (run: FileJob["run"]): FileJob["run"] =>
    function (this: FileJob, ...given) {
      enqueue(this.ondone.bind(this), (done) => {
        this.ondone = done;
        const error = run.apply(this, given);
        if (error !== undefined) done(error);
      });
    };
  const { close } = native.FileHandle.prototype;
  const restorers = [
    replace(native, Object.fromEntries(functionsOf(native).map(([name, method]) => [name, queued(method)]))),
    ...jobClassesOf(native).map(({ prototype }) => replace(prototype, { run: queuedJob(prototype.run) })),
    replace(native.FileHandle.prototype, {
      close(this: unknown) {
        return pool.enqueue(() => close.call(this));
      },
    }),
  ];
  return () => {
    for (const restore of restorers) restore();
  };
}

const copyIfShared = (result: unknown): unknown =>
  types.isFloat64Array(result) || types.isBigInt64Array(result) ? result.slice() : result;

/** Whether the resource that is being created will be queued. */
export const isQueuedFileRequest = (type: string, resource: object): boolean =>
  type.startsWith("FSREQ") && isKnownFileRequest(type, resource) && !isInDirectoryCall();
