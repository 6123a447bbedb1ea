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

  /** @param done receives the last error if the time limit has passed */
  const restore = (node: number, untilMs: number, done: (error?: string) => void): void =>
    void call("restore", node, [], (result) => {
      if ("value" in result) done();
      else if (nowMs() >= untilMs) done(result.error.message);
      else later(retryMs, () => restore(node, untilMs, done));
    });

  return {
    run,
    afterHealing(onFailure) {
      const untilMs = nowMs() + recoveryMsOf(store);
      const nodes = store.has.includes("restore") ? [...used] : [];
      return inOrder(
        nodes,
        (node) => (done) =>
          restore(node, untilMs, (error) => {
            const name = names[node] ?? "";
            const problem = `restore never succeeded at ${name}, so the file may be to blame if that node does not serve: ${error}`;
            if (error !== undefined) onFailure(name, skipped(problem, [name]));
            done();
          }),
      );
    },
  };
}
