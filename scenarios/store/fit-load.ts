/*
 * Fits the load of a plan to the calls of a store. Fitting a fitted load changes nothing.
 */

import { defaultMemberConfig, type Random } from "../../core/index.ts";
import { memberNames } from "../generate/generate-plan.ts";
import { firstDifference } from "../model/first-difference.ts";
import { checkNames } from "../plan/checks.ts";
import {
  missingWorkloadOf,
  type Plan,
  type PlannedCall,
  type PlannedClient,
  type PlannedOperation,
} from "../plan/plan.ts";
import type { Pace } from "../plan/profile.ts";
import { someOf } from "../random-values.ts";
import {
  isOffered,
  isOfStore,
  type StoreRequest,
  storeWorkloadOf,
  storeWorkloads,
  workloadsOf,
} from "../workload/index.ts";
import { readOf, registers } from "../workload/registers/registers.ts";
import type { StoreFacts } from "./facts.ts";
import { callsPerSecond, compareAndSet, storeLoad } from "./search/store-load.ts";
import { recoveryMsOf } from "./search/store-scenario.ts";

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
  const requests = plan.clients.flatMap(({ calls }) => calls.map(({ operation }) => operation)).filter(isOfStore);
  const misfit = requests.map((it) => storeWorkloadOf(it).misfitOf?.(it, store)).find((it) => it !== undefined);
  const problem = missingWorkloadOf(plan, store.has) ?? (misfit && `the plan does not fit the store file: ${misfit}`);
  if (problem !== undefined) return { problem };
  const clients = clientsOf(plan, store, randomOf, pace);
  const replaced = storeRequestsOf({ ...plan, clients }, store, randomOf(`${plan.seed}/workloads`));
  const promised = [
    ...workloadsOf(store).flatMap((it) => it.checksOf(store)),
    ...store.promises.filter((it) => it === "durable"),
  ];
  return {
    checks: [...checkNames.filter((name) => promised.includes(name)), ...(canWrite(store) ? ["progress"] : [])],
    clients: clients.map((client) => ({
      ...client,
      home: client.home % store.nodes,
      calls: client.calls.flatMap((call) =>
        [replaced.get(call) ?? operationOn(call, store, plan.phases.safetyMs)]
          .flat()
          .map((operation) => ({ ...call, operation })),
      ),
    })),
  };
}

/** Returns writes that prove progress if they succeed. Each has a key of its own, which hides no loss. */
export function progressWritesOf(store: StoreFacts, random: Random): (callId: number) => PlannedOperation {
  const planner = isOffered(registers, store)
    ? undefined
    : storeWorkloads.find((it) => isOffered(it, store))?.plannerOf(store, random);
  return (id) => {
    const put = { op: "put", key: `w${id}`, value: `v${id}` } as const;
    const ofKeys = store.has.includes("write") ? put : compareAndSet(put.key, "absent", put.value);
    return planner?.({ id, isRead: false }) ?? ofKeys;
  };
}

const canWrite = (store: StoreFacts): boolean =>
  isOffered(registers, store) || storeWorkloads.some((it) => isOffered(it, store) && !it.onlyObserves);

/** A store that also has keys gives its other workloads one of this many calls. */
const callsPerStoreCall = 4;

/** The calls of other workloads take the place of calls of keys, so every load and every topic of a search tests them. */
function storeRequestsOf({ clients, checks }: Plan, store: StoreFacts, random: Random): Map<PlannedCall, StoreRequest> {
  const offered = storeWorkloads.filter((it) => isOffered(it, store) && !(it.onlyObserves && canWrite(store)));
  const planners = offered.map((it) => it.plannerOf(store, random));
  // A plan with such a check is already fitted.
  const isFitted = offered.some(({ name }) => checks.includes(name));
  const hasKeys = isOffered(registers, store);
  const requests = new Map<PlannedCall, StoreRequest>();
  for (const call of clients.flatMap(({ calls }) => calls).sort((a, b) => a.atMs - b.atMs)) {
    const { id, operation } = call;
    if (isOfStore(operation)) requests.set(call, storeWorkloadOf(operation).promised?.(operation, store) ?? operation);
    else if (!hasKeys || (!isFitted && id % callsPerStoreCall === 0)) {
      for (const planner of someOf(random, planners, 1))
        requests.set(call, planner({ id, isRead: operation.op === "range" }));
    }
  }
  return requests;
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
  if (isOfStore(operation)) return true;
  const hasOnly = (...fields: string[]) =>
    Object.keys(operation).every((field) => ["op", "key", ...fields].includes(field));
  if (operation.op === "range") return hasOnly("serializable", "monotonic");
  if (operation.op === "put") return hasOnly("value", "prevKv");
  if (operation.op === "deleteRange") return hasOnly();
  const put = operation.op === "txn" ? operation.success[0] : undefined;
  const equals = (expected: "absent" | "last-seen") =>
    put?.op === "put" && firstDifference(operation, compareAndSet(put.key, expected, put.value)) === undefined;
  return equals("absent") || equals("last-seen");
}

/** A write that the store lacks becomes the other one. */
function operationOn({ operation, id, atMs }: PlannedCall, store: StoreFacts, safetyMs: number): PlannedOperation[] {
  const { has } = store;
  if (operation.op === "range") return has.includes("read") ? [readOf(operation.key, store)] : [];
  if (operation.op === "txn") return has.includes("compareAndSet") ? [operation] : [...operation.success];
  if (operation.op !== "put" && operation.op !== "deleteRange") return [];
  const { key } = operation;
  const value = operation.op === "put" ? operation.value : `d${id}`;
  // Only the creation of a new key is certain to prove progress.
  return [
    has.includes("write")
      ? { op: "put", key, value }
      : compareAndSet(atMs < safetyMs ? key : `w${id}`, "absent", value),
  ];
}
