/*
 * Runs the operations that a store file defines, such as a snapshot or a change of members, in any world.
 */
import { type FaultResult, skipped } from "../../drive/fault-effect.ts";
import type { Operations } from "../../drive/machines.ts";
import { inOrder, type Soon } from "../../drive/soon.ts";
import type { Later } from "../../later.ts";
import type { StoreFacts } from "./facts.ts";
import { attemptMs, retryMs, withTimeLimit } from "./readiness.ts";
import type { StoreCall } from "./store-calls.ts";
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
  const call = withTimeLimit(world.call, later, attemptMs + 3 * failoverMsOf(store));
  const used = new Set<string>();

  const run =
    (operation: string, name: string): Soon<FaultResult> =>
    (done) => {
      used.add(name);
      call("operation", names.indexOf(name), [operation], (result) => {
        if ("value" in result) return done({ members: [name], detail: `${operation} has succeeded` });
        // A fault counts only with an observed effect, and an error shows none.
        const { message, isNotDone } = result.error;
        done(skipped(`${operation} has failed${isNotDone ? "" : ", and may have had an effect"}: ${message}`, [name]));
      });
    };

  /** Repeats `restore` until it succeeds. At the time limit it reports the last error. */
  const restore =
    (name: string, untilMs: number, onFailure: (name: string, result: FaultResult) => void): Soon<void> =>
    (done) => {
      const attempt = (): void =>
        void call("restore", names.indexOf(name), [], (result) => {
          if ("value" in result) return done();
          if (nowMs() < untilMs) return later(retryMs, attempt);
          const problem = `restore never succeeded at ${name}, so the file may be to blame if that node does not serve`;
          onFailure(name, skipped(`${problem}: ${result.error.message}`, [name]));
          done();
        });
      attempt();
    };

  return {
    run,
    afterHealing(onFailure) {
      const untilMs = nowMs() + recoveryMsOf(store);
      return inOrder(store.has.includes("restore") ? [...used] : [], (name) => restore(name, untilMs, onFailure));
    },
  };
}
