/*
 * Stops a long computation, at Ctrl-C or at a time limit. Node calls signal handlers and timers only between two
 * computations. Without this, a long run or check would have to end first.
 *
 * The work stops at any instruction, without its `finally` blocks, so it must hold no resource.
 */
import { setImmediate } from "node:timers/promises";
import { createContext, type RunningScriptOptions, Script } from "node:vm";
import { isTimeUp } from "../../scenarios/run/time-up.ts";
import { endLimit } from "./cpu-limit/cpu-limit.ts";
import { timeLimitOf } from "./time-limit.ts";

let caller: { readonly script: Script; readonly context: { work?: () => unknown } } | undefined;

/** Returns the result of `work`, or undefined if SIGINT stopped it. The handlers of the signal have run by then. */
export async function unlessInterrupted<Result>(work: () => Result): Promise<Result | undefined> {
  // Node removes the handlers during the computation, and drops a signal that it has not handled by then.
  await untilSignalsAreRead();
  // Without a handler, the signal ends the process.
  if (process.listenerCount("SIGINT") === 0) return work();
  const done = stoppable(work, { breakOnSigint: true }, "ERR_SCRIPT_EXECUTION_INTERRUPTED");
  if (done === undefined) process.emit("SIGINT");
  return done?.result;
}

/** Ctrl-C may wait this long for the end of a computation. */
const shortMsMax = 2_000;

/**
 * Returns `unlessInterrupted` for a series of similar computations. Node changes its handlers around each stoppable one, and
 * a signal at that moment is lost or ends the process. So a computation after a short one runs to its end.
 *
 * @param signal its time limit stops any computation
 */
export function interruptibleSeries(signal?: AbortSignal) {
  let wasShort = false;
  return async <Result>(work: () => Result): Promise<Result | undefined> => {
    const beganMs = performance.now();
    const limited = () => unlessTimeIsUp(work, signal);
    const result = await (wasShort ? untilSignalsAreRead().then(limited) : unlessInterrupted(limited));
    wasShort = performance.now() - beganMs < shortMsMax;
    return result;
  };
}

/** Returns the result of `work`, or undefined if the time limit of the signal has stopped it. */
export function unlessTimeIsUp<Result>(work: () => Result, signal: AbortSignal | undefined): Result | undefined {
  const limit = timeLimitOf(signal);
  if (limit === undefined || limit.leftMs === Infinity) return work();
  const { leftMs } = limit;
  const done =
    leftMs > 0 && !isTimeUp(signal)
      ? stoppable(work, { timeout: Math.ceil(leftMs) }, "ERR_SCRIPT_EXECUTION_TIMEOUT")
      : undefined;
  if (done === undefined) limit.reach();
  return done?.result;
}

/** The first immediate may run in this turn of the event loop. Before the second one, Node has read the waiting signals. */
async function untilSignalsAreRead(): Promise<void> {
  await setImmediate();
  await setImmediate();
}

function stoppable<Result>(work: () => Result, options: RunningScriptOptions, stopCode: string) {
  caller ??= { script: new Script("work()"), context: createContext({}) };
  const { script, context } = caller;
  context.work = work;
  try {
    const result: Result = script.runInContext(context, { ...options, displayErrors: false });
    return { result };
  } catch (error) {
    if ((error as NodeJS.ErrnoException | undefined)?.code !== stopCode) throw error;
    endLimit();
    return undefined;
  } finally {
    delete context.work;
  }
}
