/*
 * Finds the line of a JavaScript program that has made a call. A client library sends its request some promises later, when
 * that line has left the stack. So each promise keeps the stack at its creation, and the promise whose reaction ran then.
 */
import { promiseHooks } from "node:v8";
import { placesOf } from "../../../node/sandbox/escapes.ts";

interface Origin {
  readonly holder: { readonly stack?: string };
  readonly earlier: Origin | undefined;
  /** The number of earlier origins. */
  readonly depth: number;
}

/** A stack for each promise is slow, so the later calls of a long run get no line. */
const promisesMax = 100_000;
const depthMax = 40;
const ownFolders = ["dist", "core", "scenarios", "sim", "entry"];

/** Follows all promises until `stop`. `placeNow` returns a text such as `config.test.ts:20`. */
export function followPromises(): { readonly placeNow: () => string | undefined; readonly stop: () => void } {
  const origins = new WeakMap<object, Origin>();
  let current: Origin | undefined;
  let count = 0;
  const originNow = (): Origin => {
    const [holder, { stackTraceLimit }] = [{}, Error];
    Error.stackTraceLimit = 20;
    Error.captureStackTrace(holder);
    Error.stackTraceLimit = stackTraceLimit;
    const earlier = current !== undefined && current.depth < depthMax ? current : undefined;
    return { holder, earlier, depth: (earlier?.depth ?? -1) + 1 };
  };
  const stopHooks = promiseHooks.createHook({
    init: (promise) => void (count++ < promisesMax && origins.set(promise, originNow())),
    before: (promise) => {
      current = origins.get(promise);
    },
    after: () => {
      current = undefined;
    },
  });
  const placeNow = (): string | undefined => {
    const first = originNow();
    // The first frame is in this file. In a checkout, Faultline does not lie in node_modules.
    const [root = ""] = (placesOf(first.holder.stack ?? "")[0] ?? "").split(/\/(?:dist|sim\/targets)\/(?!.*\/dist\/)/);
    const isOfProgram = (place: string): boolean =>
      !place.includes("node_modules") && !ownFolders.some((folder) => place.startsWith(`${root}/${folder}/`));
    for (let origin: Origin | undefined = first; origin !== undefined; origin = origin.earlier) {
      // A frame after "async" only waits for the call.
      const place = placesOf(origin.holder.stack?.replace(/\n\s+at async .*/s, "") ?? "").find(isOfProgram);
      if (place !== undefined) return place.replace(/^.*\/|:\d+$/g, "");
    }
    return undefined;
  };
  return { placeNow, stop: () => stopHooks() };
}
