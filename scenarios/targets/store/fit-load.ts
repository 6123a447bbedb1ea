/*
 * Fits the load of a plan to the calls of a store. Fitting a fitted load changes nothing.
 */

import { defaultMemberConfig, type Random } from "../../../core/index.ts";
import { firstDifference } from "../../first-difference.ts";
import { checkNames } from "../../plan/checks.ts";
import {
  missingWorkloadOf,
  type Plan,
  type PlannedCall,
  type PlannedClient,
  type PlannedOperation,
  storeIn,
} from "../../plan/plan.ts";
import type { Pace } from "../../plan/profile.ts";
import { someOf, withProbability } from "../../random-values.ts";
import { memberNames } from "../../search/generate/generate-plan.ts";
import {
  type AnyStoreWorkload,
  isOffered,
  isOfStore,
  type StoreRequest,
  storeWorkloadOf,
  storeWorkloads,
  workloadsOf,
} from "../../workloads/index.ts";
import { largeBytesMax, largeName, sizeOfValue, wideBytesMax, wideName } from "../../workloads/large-values.ts";
import { readOf, registers } from "../../workloads/registers/registers.ts";
import { merges } from "../../workloads/workload.ts";
import { canDelete, largeBytesMin, largeItemsOf, valueBytesMaxOf } from "./data-limits.ts";
import type { StoreFacts } from "./facts.ts";
import { callsPerSecond, compareAndSet, plainWriteOf, storeLoad } from "./search/store-load.ts";
import { recoveryMsOf, storeFaults } from "./search/store-scenario.ts";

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
  const isUtf8 = hasUtf8(plan, store, randomOf(`${plan.seed}/utf8`));
  const replaced = storeRequestsOf({ ...plan, clients }, store, isUtf8, randomOf(`${plan.seed}/workloads`));
  const keyCalls = clients.flatMap(({ calls }) => calls).filter((call) => !replaced.has(call));
  const deleted = deletedKeysOf(keyCalls, plan, store, randomOf(`${plan.seed}/deletes`));
  const promised = [
    ...workloadsOf(store).flatMap((it) => it.checksOf(store)),
    ...store.promises.filter((it) => it === "durable"),
    ...(merges(store) ? ["convergence"] : []),
  ];
  return {
    checks: [...checkNames.filter((name) => promised.includes(name)), ...(canWrite(store) ? ["progress"] : [])],
    clients: clients.map((client) => ({
      ...client,
      home: client.home % store.nodes,
      calls: client.calls.flatMap((call) =>
        [replaced.get(call) ?? operationOn(call, plan, store, { deleted, isUtf8 })]
          .flat()
          .map((operation) => ({ ...call, operation })),
      ),
    })),
  };
}

/**
 * Whether the values get letters of several bytes. Some runs lack them, because a server that damages them would
 * show no other bug. A plan that has run in the simulator must repeat exactly.
 */
const hasUtf8 = (plan: Plan, store: StoreFacts, random: Random): boolean =>
  store.keepsUtf8 === true &&
  plan.scenario === storeFaults.name &&
  storeIn(plan) === undefined &&
  withProbability(random, 70);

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
function storeRequestsOf(
  { clients, checks }: Plan,
  store: StoreFacts,
  isUtf8: boolean,
  random: Random,
): Map<PlannedCall, StoreRequest> {
  const isIdle = ({ onlyObserves }: AnyStoreWorkload): boolean => onlyObserves === true && canWrite(store);
  // Only observations during the run show that edits have an effect. They take the place of reads.
  const offered = storeWorkloads.filter((it) => isOffered(it, store) && (!isIdle(it) || store.hasEdits));
  const planners = offered.map((it) => ({ requestOf: it.plannerOf(store, random), onlyReads: isIdle(it) }));
  // A plan with such a check is already fitted.
  const isFitted = offered.some(({ name }) => checks.includes(name));
  const hasKeys = isOffered(registers, store);
  const largeItemOf = largeItemsOf(store, random.fork("large"));
  const requests = new Map<PlannedCall, StoreRequest>();
  for (const call of clients.flatMap(({ calls }) => calls).sort((a, b) => a.atMs - b.atMs)) {
    const { id, operation } = call;
    if (isOfStore(operation)) requests.set(call, storeWorkloadOf(operation).promised?.(operation, store) ?? operation);
    else if (!hasKeys || (!isFitted && id % callsPerStoreCall === 0)) {
      const put = plainWriteOf(operation);
      const large = put && largeItemOf(id, isUtf8 && id % 5 === 0 ? "wide" : sizeOfValue(put.value));
      const isRead = operation.op === "range";
      const fitting = planners.filter(({ onlyReads }) => isRead || !onlyReads);
      for (const { requestOf } of someOf(random, fitting, 1)) requests.set(call, requestOf({ id, isRead, large }));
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
  if (operation.op === "range") return hasOnly("serializable", "monotonic", "merges");
  if (operation.op === "put") return hasOnly("value", "prevKv");
  if (operation.op === "deleteRange") return hasOnly();
  const put = operation.op === "txn" ? operation.success[0] : undefined;
  const equals = (expected: "absent" | "last-seen") =>
    put?.op === "put" && firstDifference(operation, compareAndSet(put.key, expected, put.value)) === undefined;
  return equals("absent") || equals("last-seen");
}

/**
 * Returns the keys whose deletes stay. Many files compare a value by reading it, and then write if the key's version is
 * unchanged. A delete can reset that version, so a key has either deletes or compares of its value, and never both.
 */
function deletedKeysOf(
  calls: readonly PlannedCall[],
  { phases }: Plan,
  store: StoreFacts,
  random: Random,
): Set<string> {
  if (!canDelete(store)) return new Set();
  const compares = calls.flatMap(({ operation }) =>
    operation.op === "txn" && store.has.includes("compareAndSet") ? operation.compares : [],
  );
  const compared = new Set(compares.flatMap(({ target, key }) => (target === "value" ? key : [])));
  const keys = new Set(
    calls.flatMap(({ operation, atMs }) =>
      operation.op === "deleteRange" && atMs < phases.safetyMs ? operation.key : [],
    ),
  );
  return new Set([...keys].filter((key) => !compared.has(key) || random.below(2) === 0));
}

/** A write that the store lacks becomes another one. So does a delete after the faults, which proves no progress. */
function operationOn(
  { operation, id, atMs }: PlannedCall,
  plan: Plan,
  store: StoreFacts,
  { deleted, isUtf8 }: { readonly deleted: ReadonlySet<string>; readonly isUtf8: boolean },
): PlannedOperation[] {
  const { has } = store;
  if (operation.op === "range") return has.includes("read") ? [readOf(operation.key, store)] : [];
  const write = operation.op === "txn" ? operation.success[0] : operation;
  if (write?.op !== "put" && write?.op !== "deleteRange") return [];
  const [{ key }, isEarly] = [write, atMs < plan.phases.safetyMs];
  if (write.op === "deleteRange" && isEarly && deleted.has(key)) return [write];
  const given = write.op === "put" ? write.value : `v${id}d`;
  // A plan that has run in the simulator must repeat exactly.
  const value = storeIn(plan) === undefined ? valueOn(given, id, store, isUtf8) : given;
  if (operation.op === "txn" && has.includes("compareAndSet")) {
    const comparesValue = operation.compares[0]?.target === "value" && !deleted.has(key);
    return [compareAndSet(key, comparesValue ? "last-seen" : "absent", value)];
  }
  // Only the creation of a new key is certain to prove progress.
  return [has.includes("write") ? { op: "put", key, value } : compareAndSet(isEarly ? key : `w${id}`, "absent", value)];
}

/** A plan holds the padded values up to this size, and names the larger ones. */
const heldBytesMax = 16_000;

function valueOn(value: string, callId: number, store: StoreFacts, isUtf8: boolean): string {
  const [bytes, bytesMax] = [sizeOfValue(value), valueBytesMaxOf(store)];
  const size = Math.max(largeBytesMin, Math.min(bytes, bytesMax));
  if (isUtf8 && size <= wideBytesMax && /^v\d+\.*$/.test(value)) return wideName("v", callId, size);
  const isNamed = bytes > bytesMax || (value.length > heldBytesMax && value.endsWith("."));
  return isNamed ? largeName("v", callId, Math.min(bytes, bytesMax, largeBytesMax)) : value;
}
