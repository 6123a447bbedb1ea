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

export interface OperatorWorld {
  readonly names: readonly string[];
  readonly call: StoreCall;
  readonly nowMs: () => number;
  readonly later: Later;
}

/** Returns undefined if the store has none. */
export function storeOperations(store: StoreFacts, world: OperatorWorld): Operations | undefined {
  if (store.operations === undefined) return undefined;
  const { names, nowMs, later } = world;
  const call = withTimeLimit(world.call, later, attemptMs + 3 * failoverMsOf(store));
  const used = new Set<number>();

  const run =
    (operation: string, name: string): Soon<FaultResult> =>
    (done) => {
      used.add(names.indexOf(name));
      call("operation", names.indexOf(name), [operation], (result) => {
        if ("value" in result) return done({ members: [name], detail: `${operation} has succeeded` });
        // It counts only with an observed effect.
        const { message, isNotDone } = result.error;
        done(skipped(`${operation} has failed${isNotDone ? "" : ", and may have had an effect"}: ${message}`, [name]));
      });
    };

  /** A store that refuses until the time limit is left to the checks of progress. */
  const restore = (node: number, untilMs: number, done: () => void): void =>
    void call("restore", node, [], (result) => {
      if ("value" in result || nowMs() >= untilMs) done();
      else later(retryMs, () => restore(node, untilMs, done));
    });

  return {
    run,
    afterHealing() {
      const untilMs = nowMs() + recoveryMsOf(store);
      const nodes = store.has.includes("restore") ? [...used] : [];
      return inOrder(nodes, (node) => (done) => restore(node, untilMs, done));
    },
  };
}
