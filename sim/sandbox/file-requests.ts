/*
 * Makes the asynchronous functions of `fs` work in virtual time. Their requests run one after the other on the real files,
 * while virtual time stands still.
 *
 * A library may have saved these functions before the simulation. The change is therefore made in Node's native module,
 * through which they all pass.
 */
import { types } from "node:util";
import { replace } from "./replace.ts";
import type { ThreadPool } from "./thread-pool.ts";

type Method = (this: unknown, ...parameters: unknown[]) => unknown;

/** The last argument of an asynchronous call is a request with a callback, or a mark that asks for a promise. */
interface NativeFiles {
  readonly FSReqCallback: new () => { oncomplete: Method };
  readonly kUsePromises: symbol;
  readonly FileHandle: { readonly prototype: { readonly close: Method } };
}

/** Returns the function that ends the change. */
export function queueFileRequests(pool: ThreadPool): () => void {
  const native: NativeFiles = Reflect.get(process, "binding")("fs");
  const queued = (method: Method): Method =>
    function (...parameters) {
      const request = parameters.at(-1);
      const start = (): unknown => method.apply(this, parameters);
      if (request === native.kUsePromises) return pool.enqueue(start);
      if (!(request instanceof native.FSReqCallback)) return start();
      const callback = request.oncomplete.bind(request);
      const untilComplete = () =>
        new Promise<unknown[]>((resolve) => {
          // All results of `stat` arrive in one shared array.
          request.oncomplete = (...results) => resolve(results.map(copyIfShared));
          start();
        });
      pool.enqueue(untilComplete).then(
        (results) => process.nextTick(callback, ...results),
        (error: unknown) => process.nextTick(callback, error),
      );
      return undefined;
    };
  const methods = Object.entries(native).filter(([name, value]) => typeof value === "function" && /^[a-z]/.test(name));
  const { close } = native.FileHandle.prototype;
  const restoreMethods = replace(native, Object.fromEntries(methods.map(([name, method]) => [name, queued(method)])));
  const restoreClose = replace(native.FileHandle.prototype, {
    close(this: unknown) {
      return pool.enqueue(() => close.call(this));
    },
  });
  return () => {
    restoreMethods();
    restoreClose();
  };
}

const copyIfShared = (result: unknown): unknown =>
  types.isFloat64Array(result) || types.isBigInt64Array(result) ? result.slice() : result;

/** Whether the resource that is being created will be queued. `opendir` has a native module that Node does not expose. */
export const isQueuedFileRequest = (type: string): boolean =>
  type.startsWith("FSREQ") && !new Error("the caller").stack?.includes("node:internal/fs/dir");
