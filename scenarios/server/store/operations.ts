/*
 * Runs the operations that a store file defines, such as a snapshot or a change of members, in any world.
 */
import { skipped } from "../../drive/fault-effect.ts";
import type { Operations } from "../../drive/machines.ts";
import { sleep, type Work, waitFor } from "../../drive/work.ts";
import type { Later } from "../../later.ts";
import type { StoreFacts } from "./facts.ts";
import { attemptMs, retryMs, withTimeLimit } from "./readiness.ts";
import type { StoreCall } from "./store-calls.ts";
import type { ArgsOf } from "./store-functions.ts";
import { failoverMsOf, recoveryMsOf } from "./store-scenario.ts";

interface OperationsWorld {
  readonly names: readonly string[];
  readonly call: StoreCall;
  readonly nowMs: () => number;
  readonly later: Later;
}

/** Returns undefined if the store has none. */
export function storeOperations(store: StoreFacts, world: OperationsWorld): Operations | undefined {
  if (store.operations === undefined) return undefined;
  const { names, nowMs, later } = world;
  const limited = withTimeLimit(world.call, later, attemptMs + 3 * failoverMsOf(store));
  /** Returns the error of the call, or undefined if it has succeeded. */
  const errorOf = <Method extends "operation" | "restore">(method: Method, name: string, args: ArgsOf<Method>) =>
    waitFor<{ readonly message: string; readonly isNotDone?: boolean } | undefined>((done) =>
      limited(method, names.indexOf(name), args, (result) => done("value" in result ? undefined : result.error)),
    );
  const used = new Set<string>();

  /** Repeats `restore` until it succeeds. At the time limit it returns the last error. */
  function* restore(name: string, untilMs: number): Work<string | undefined> {
    for (; ; yield* sleep(later, retryMs)) {
      const error = yield* errorOf("restore", name, []);
      if (error === undefined || nowMs() >= untilMs) return error?.message;
    }
  }

  return {
    *run(operation, name) {
      used.add(name);
      const error = yield* errorOf("operation", name, [operation]);
      if (error === undefined) return { members: [name], detail: `${operation} has succeeded` };
      // A fault counts only with an observed effect, and an error shows none.
      const doubt = error.isNotDone ? "" : ", and may have had an effect";
      return skipped(`${operation} has failed${doubt}: ${error.message}`, [name]);
    },
    *afterHealing(onFailure) {
      const untilMs = nowMs() + recoveryMsOf(store);
      for (const name of store.has.includes("restore") ? [...used] : []) {
        const error = yield* restore(name, untilMs);
        const problem = `restore never succeeded at ${name}, so the file may be to blame if that node does not serve`;
        if (error !== undefined) onFailure(name, skipped(`${problem}: ${error}`, [name]));
      }
    },
  };
}
