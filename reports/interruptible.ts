/*
 * Lets Ctrl-C stop a long computation. A command that cleans up on SIGINT has a handler, and Node calls handlers only
 * between two computations. Without this, a long run or check would have to end first.
 */
import { setImmediate } from "node:timers/promises";
import { createContext, Script } from "node:vm";

let caller: { readonly script: Script; readonly context: { work?: () => unknown } } | undefined;

/**
 * Returns the result of `work`, or undefined if SIGINT stopped it. The handlers of the signal have run by then.
 *
 * @param work stops at any instruction, without its `finally` blocks, so it must hold no resource
 */
export async function unlessInterrupted<Result>(work: () => Result): Promise<Result | undefined> {
  // Node removes the handlers during the computation, and drops a signal that it has not handled by then. The first
  // immediate may run in this turn of the event loop. Before the second one, Node has read the waiting signals.
  await setImmediate();
  await setImmediate();
  // Without a handler, the signal ends the process.
  if (process.listenerCount("SIGINT") === 0) return work();
  caller ??= { script: new Script("work()"), context: createContext({}) };
  const { script, context } = caller;
  context.work = work;
  try {
    return script.runInContext(context, { breakOnSigint: true, displayErrors: false });
  } catch (error) {
    if ((error as NodeJS.ErrnoException | undefined)?.code !== "ERR_SCRIPT_EXECUTION_INTERRUPTED") throw error;
    process.emit("SIGINT");
    return undefined;
  } finally {
    delete context.work;
  }
}
