/*
 * Runs the operations that a store file defines, such as a snapshot or a change of members, in any world.
 */

import { skipped } from "../../run/faults/fault-effect.ts";
import type { Operations } from "../../run/faults/machines.ts";
import { callMsOf } from "../../run/session/final.ts";
import { sleep, type Work } from "../../run/work.ts";
import { outcomeTexts } from "../../verdict/run-tally.ts";
import type { StoreFacts } from "./facts.ts";
import { progressMsOf } from "./limits.ts";
import { retryMs } from "./readiness.ts";
import { failoverMsOf } from "./search/store-scenario.ts";
import { ask, type CallingWorld } from "./timed-call.ts";

interface OperationsWorld extends CallingWorld {
  readonly names: readonly string[];
  readonly nowMs: () => number;
}

/** The time limit of one operation. */
export const operationMsOf = (store: StoreFacts): number => callMsOf(store.limits) + 3 * failoverMsOf(store);

/** Returns undefined if the store has none. */
export function storeOperations(
  store: StoreFacts,
  world: OperationsWorld,
  onUnrestored: (node: string, error: string) => void,
): Operations | undefined {
  if (store.operations === undefined) return undefined;
  const { names, nowMs, later } = world;
  const limitMs = operationMsOf(store);
  /** Returns the error of the call, or undefined if it has succeeded. */
  function* errorOf(method: "operation" | "restore", name: string, args: readonly string[]) {
    const result = yield* ask(world, limitMs, names.indexOf(name), { method, args });
    return "value" in result ? undefined : result.error;
  }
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
      const { failed, unknown } = outcomeTexts.operation;
      return skipped(`${operation} ${error.isNotDone ? failed : unknown}: ${error.message}`, [name]);
    },
    *afterHealing(onFailure) {
      const untilMs = nowMs() + progressMsOf(store);
      for (const name of store.has.includes("restore") ? [...used] : []) {
        const error = yield* restore(name, untilMs);
        const problem = `restore never succeeded at ${name}, so the file may be to blame if that node does not serve`;
        if (error === undefined) continue;
        onFailure(name, skipped(`${problem}: ${error}`, [name]));
        onUnrestored(name, error);
      }
    },
  };
}
