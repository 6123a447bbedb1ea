/*
 * Fits the load of a plan to the calls of a store. Fitting a fitted load changes nothing.
 */
import { defaultMemberConfig, type Random } from "../../../core/index.ts";
import { memberNames } from "../../generate/generate-plan.ts";
import { isOfList } from "../../history/history.ts";
import { firstDifference } from "../../model/first-difference.ts";
import {
  hasLists,
  type Plan,
  type PlannedCall,
  type PlannedClient,
  type PlannedOperation,
  withoutLists,
} from "../../plan/plan.ts";
import type { Pace } from "../../plan/profile.ts";
import type { StoreFacts } from "./facts.ts";
import { listOperationOf } from "./list-plan.ts";
import { callsPerSecond, compareAndSet, storeLoad } from "./store-load.ts";
import { recoveryMsOf } from "./store-scenario.ts";

type RandomOf = (seed: string) => Random;

/**
 * Returns the clients, and the checks of the store's promises.
 *
 * @param pace limits a load that replaces the plan's own
 */
export function loadOnStore(
  plan: Plan,
  store: StoreFacts,
  randomOf: RandomOf,
  pace: Pace,
): Pick<Plan, "clients" | "checks"> | { readonly problem: string } {
  if (!store.has.includes("append") && hasLists(plan)) return { problem: withoutLists };
  const { safetyMs } = plan.phases;
  const { promises } = store;
  const checks = [
    ...(promises.includes("linearizable-writes") ? ["linearizable"] : []),
    ...(store.has.includes("read") && !promises.includes("linearizable-reads") ? ["serializable"] : []),
    ...(promises.includes("durable") ? ["durable"] : []),
    ...(store.has.includes("append") ? ["lists"] : []),
  ];
  return {
    checks,
    clients: clientsOf(plan, store, randomOf, pace).map((client) => ({
      ...client,
      home: client.home % store.nodes,
      calls: client.calls.flatMap((call) =>
        [listOperationOf(call, plan, store) ?? operationOn(call, store, safetyMs)]
          .flat()
          .map((operation) => ({ ...call, operation })),
      ),
    })),
  };
}

/** Keeps a load that has only the calls of stores, and replaces every other. */
function clientsOf(plan: Plan, store: StoreFacts, randomOf: RandomOf, pace: Pace): readonly PlannedClient[] {
  const isPlain = ({ user, calls }: PlannedClient) =>
    user === undefined && calls.every(({ operation }) => isStoreCall(operation));
  if (plan.clients.every(isPlain)) return plan.clients;
  const { safetyMs } = plan.phases;
  return storeLoad(callsPerSecond)({
    ...{
      world: "real",
      pace,
      members: memberNames(store.nodes),
      spares: [],
      config: defaultMemberConfig,
      link: plan.link,
    },
    ...{ safetyMs, callsUntilMs: safetyMs + recoveryMsOf(store), random: randomOf(`${plan.seed}/store-load`) },
  }).clients;
}

function isStoreCall(operation: PlannedOperation): boolean {
  if (isOfList(operation)) return true;
  const hasOnly = (...fields: string[]) =>
    Object.keys(operation).every((field) => ["op", "key", ...fields].includes(field));
  if (operation.op === "range") return hasOnly("serializable");
  if (operation.op === "put") return hasOnly("value", "prevKv");
  const put = operation.op === "txn" ? operation.success[0] : undefined;
  const equals = (expected: "absent" | "last-seen") =>
    put?.op === "put" && firstDifference(operation, compareAndSet(put.key, expected, put.value)) === undefined;
  return equals("absent") || equals("last-seen");
}

/** A write that the store lacks becomes the other one. A read that may be stale is marked as serializable. */
function operationOn(
  { operation, id, atMs }: PlannedCall,
  { has, promises }: StoreFacts,
  safetyMs: number,
): PlannedOperation[] {
  if (operation.op === "range") {
    const read = { op: "range", key: operation.key } as const;
    return has.includes("read")
      ? [promises.includes("linearizable-reads") ? read : { ...read, serializable: true }]
      : [];
  }
  if (operation.op === "txn") return has.includes("compareAndSet") ? [operation] : [...operation.success];
  if (operation.op !== "put") return [];
  const { key, value } = operation;
  // Only the creation of a new key is certain to prove progress.
  return [
    has.includes("write")
      ? { op: "put", key, value }
      : compareAndSet(atMs < safetyMs ? key : `w${id}`, "absent", value),
  ];
}
